package io.sandstore.chaos.mixed;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import io.sandstore.devcluster.LocalServer;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.stream.Stream;

/** A FUSE mount with one actor's certificate. The one with write-back has only the tree. */
final class MountClient implements Client.Xattrs {

  /** The JDK reports these only as text. {@code bin/mixed} fixes the locale. */
  private static final Map<String, Errno> ERRORS =
      Map.of(
          "Permission denied",
          Errno.EACCES,
          "Operation not permitted",
          Errno.EPERM,
          "No space left",
          Errno.ENOSPC,
          "quota exceeded",
          Errno.EDQUOT,
          "cross-device",
          Errno.EXDEV,
          "Read-only",
          Errno.EROFS,
          "Stale file",
          Errno.ESTALE);

  private final Actor actor;
  private final Deployment deployment;
  private final boolean writeBack;
  private final Path point;
  private final LocalServer server;
  private Process process;

  MountClient(Actor actor, Deployment deployment, boolean writeBack) throws IOException {
    this.actor = actor;
    this.deployment = deployment;
    this.writeBack = writeBack;
    this.point = deployment.mountPoint(deployment.directory.resolve(kind()));
    this.server = LocalServer.mount(deployment.directory, deployment.program(actor), point);
    this.process = start();
  }

  private Process start() throws IOException {
    List<String> options = new ArrayList<>(deployment.serverOptions);
    options.add(Deployment.TIMEOUT_OPTION);
    if (writeBack) {
      options.addAll(List.of("--writeback", "--root", Tree.ROOT));
    }
    return deployment.start(server, options);
  }

  Path point() {
    return point;
  }

  void awaitReady() throws Exception {
    deployment.journal.await(
        kind() + " is ready", () -> server.isReady() && Files.exists(local(Tree.ROOT)));
  }

  void killAndRestart() throws Exception {
    process.destroyForcibly();
    Libc.unmount(point);
    process.waitFor();
    process = start();
    awaitReady();
  }

  ProcessHandle process() {
    return process.toHandle();
  }

  Path local(String path) {
    return Path.of(point + (writeBack ? path.substring(Tree.ROOT.length()) : path));
  }

  /** Makes all earlier operations durable. */
  void sync() throws Exception {
    open(Tree.ROOT, file -> file.force(true), StandardOpenOption.READ);
  }

  private static <T> T call(Callable<T> call) throws Exception {
    try {
      return call.call();
    } catch (AccessDeniedException e) {
      throw new PosixException(Errno.EACCES, e.toString());
    } catch (NoSuchFileException e) {
      throw new PosixException(Errno.ENOENT, e.toString());
    } catch (IOException e) {
      Errno errno =
          ERRORS.keySet().stream()
              .filter(e.toString()::contains)
              .findFirst()
              .map(ERRORS::get)
              .orElse(Errno.EIO);
      throw new PosixException(errno, e.toString());
    }
  }

  private interface FileAction {
    void run(FileChannel file) throws IOException;
  }

  private void open(String path, FileAction action, OpenOption... options) throws Exception {
    call(
        () -> {
          try (FileChannel file = FileChannel.open(local(path), options)) {
            action.run(file);
          }
          return path;
        });
  }

  static void writeFully(FileChannel file, ByteBuffer bytes) throws IOException {
    while (bytes.hasRemaining()) {
      file.write(bytes);
    }
  }

  @Override
  public Actor actor() {
    return actor;
  }

  @Override
  public String kind() {
    return writeBack ? "writeback" : "mount";
  }

  @Override
  public ByteString read(String path) throws Exception {
    return ByteString.copyFrom(call(() -> Files.readAllBytes(local(path))));
  }

  @Override
  public List<String> list(String directory) throws Exception {
    return call(
        () -> {
          try (Stream<Path> entries = Files.list(local(directory))) {
            return entries.map(entry -> entry.getFileName().toString()).toList();
          }
        });
  }

  @Override
  public void put(String path, ByteString contents) throws Exception {
    open(
        path,
        file -> writeFully(file, contents.asReadOnlyByteBuffer()),
        StandardOpenOption.WRITE,
        StandardOpenOption.CREATE,
        StandardOpenOption.TRUNCATE_EXISTING);
  }

  @Override
  public void write(String path, List<Write> writes) throws Exception {
    open(
        path,
        file -> {
          for (Write write : writes) {
            writeFully(file.position(write.offset()), write.bytes().asReadOnlyByteBuffer());
          }
        },
        StandardOpenOption.WRITE);
  }

  @Override
  public void truncate(String path, int size) throws Exception {
    open(path, file -> file.truncate(size), StandardOpenOption.WRITE);
  }

  @Override
  public void unlink(String path) throws Exception {
    call(
        () -> {
          Files.delete(local(path));
          return path;
        });
  }

  @Override
  public void mkdir(String path) throws Exception {
    call(() -> Files.createDirectory(local(path)));
  }

  @Override
  public void rmdir(String path) throws Exception {
    unlink(path);
  }

  @Override
  public void rename(String from, String to) throws Exception {
    call(() -> Files.move(local(from), local(to), StandardCopyOption.ATOMIC_MOVE));
  }

  @Override
  public void chmod(String path, int mode) throws Exception {
    set(path, "unix:mode", mode);
  }

  @Override
  public void chown(String path, int uid, int gid) throws Exception {
    set(path, "unix:uid", uid);
    set(path, "unix:gid", gid);
  }

  @Override
  public void touch(String path, Instant mtime) throws Exception {
    set(path, "lastModifiedTime", FileTime.from(mtime));
  }

  @Override
  public void setXattr(String path, String name, String value) throws Exception {
    set(path, name.replaceFirst("\\.", ":"), value.getBytes(UTF_8));
  }

  private void set(String path, String attribute, Object value) throws Exception {
    call(() -> Files.setAttribute(local(path), attribute, value));
  }

  @Override
  public void link(String existing, String name) throws Exception {
    call(() -> Files.createLink(local(name), local(existing)));
  }

  @Override
  public List<String> stat(String path) throws Exception {
    Map<String, Object> stat = call(() -> Files.readAttributes(local(path), "unix:mode,uid,gid"));
    return List.of(
        Integer.toOctalString((int) requireNonNull(stat.get("mode")) & 07777),
        "" + stat.get("uid"),
        "" + stat.get("gid"));
  }
}
