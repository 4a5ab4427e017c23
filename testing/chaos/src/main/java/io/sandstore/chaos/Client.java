package io.sandstore.chaos;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** Does one operation after the other, and says what came back. */
final class Client {

  private static final Set<OpenFlag> NEW =
      EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_EXCL);
  private static final long ROOT = 1;
  private static final String ATTRIBUTE = "user.chaos";
  private static final int RECORD_BYTES = Integer.BYTES + Long.BYTES;

  private final int number;
  private final SandstoreClient store;
  private final @Nullable CachedReads cached;

  Client(int number, SandstoreClient store) {
    this.number = number;
    this.store = store;
    this.cached = null;
  }

  /** Creates a client that reads contents, and the top level of a tree, through a cache. */
  Client(int number, CachedReads cached) {
    this.number = number;
    this.store = cached.store();
    this.cached = cached;
  }

  boolean caches() {
    return cached != null;
  }

  /**
   * Asks.
   *
   * @param base the partition's directory, or the file itself
   * @param fileBytes size of a register
   */
  Operation run(
      String base, Operation.Kind kind, String path, String other, int value, int fileBytes) {
    String full = path.isEmpty() ? base : base + "/" + path;
    long called = System.nanoTime();
    Optional<String> result;
    try {
      result =
          Optional.of(
              switch (kind) {
                case CREATE -> {
                  store.open(full, NEW, value).close();
                  yield Operation.OK;
                }
                case MKDIR -> {
                  store.mkdir(full, value);
                  yield Operation.OK;
                }
                case UNLINK -> {
                  store.unlink(full);
                  yield Operation.OK;
                }
                case RMDIR -> {
                  store.rmdir(full);
                  yield Operation.OK;
                }
                case RENAME -> {
                  // The mode identifies a file, and SandstoreClient.rename may make that private.
                  SandDirectory root = store.directory(ROOT);
                  root.rename(full, root, base + "/" + other, false);
                  yield Operation.OK;
                }
                case LINK -> {
                  store.link(full, base + "/" + other);
                  yield Operation.OK;
                }
                case EXCHANGE -> {
                  store.exchange(full, base + "/" + other);
                  yield Operation.OK;
                }
                case SET_ATTRIBUTE -> {
                  byte[] text = Integer.toString(value).getBytes(StandardCharsets.US_ASCII);
                  store.xattrs(full).set(ATTRIBUTE, text);
                  yield Operation.OK;
                }
                case GET_ATTRIBUTE ->
                    Operation.saw(
                        new String(store.xattrs(full).get(ATTRIBUTE), StandardCharsets.US_ASCII));
                case STAT -> Operation.saw(node(stat(base, path)));
                case NAMES -> Operation.saw(names(base));
                case LIST -> Operation.saw(list(full));
                case SET -> set(full, value, fileBytes);
                case PUNCH -> punch(full, fileBytes);
                case APPEND -> append(full, value);
                case GET -> Operation.saw(fileBytes > 0 ? get(full, fileBytes) : records(full));
                case LOCK, UNLOCK -> throw new IllegalArgumentException("see hold()");
              });
    } catch (PosixException e) {
      result = definite(e);
    } catch (IOException e) {
      result = Optional.empty();
    }
    return new Operation(number, kind, path, other, value, result, called, System.nanoTime());
  }

  /** A refusal for want of space or an answer may follow an attempt that was carried out. */
  private static Optional<String> definite(PosixException e) {
    return switch (e.errno()) {
      case ENOENT, EEXIST, ENOTDIR, EISDIR, EINVAL, ENOTEMPTY, EPERM, ENODATA ->
          Optional.of(e.errno().name());
      default -> Optional.empty();
    };
  }

  private static String node(FileStat stat) {
    return TreeModel.text(stat.isDirectory(), stat.mode(), stat.links());
  }

  /** A path of two names takes two lookups in a cache, between which the first name may move. */
  private FileStat stat(String base, String path) throws IOException {
    return cached == null || path.contains("/")
        ? store.stat(base + "/" + path)
        : cached.stat(base, path);
  }

  private String names(String path) throws IOException {
    StringBuilder names = new StringBuilder();
    for (DirectoryPage.Entry entry : cached == null ? store.readdir(path) : cached.list(path)) {
      names.append(TreeModel.name(entry.name(), entry.stat().isDirectory()));
    }
    return names.toString();
  }

  private String list(String path) throws IOException {
    StringBuilder names = new StringBuilder();
    for (DirectoryPage.Entry entry : store.readdir(path)) {
      names.append(entry.name()).append('=').append(node(entry.stat())).append(' ');
    }
    return names.toString();
  }

  // --- Locks ---

  /**
   * Locks a file as such, for a moment, through a handle of its own: what came of the steps. If one
   * got no answer, the lock goes with the handle, some time after that was closed.
   *
   * @param handle its number
   * @param patience how long to wait for others
   */
  List<Operation> hold(String path, int handle, Duration patience, Duration moment) {
    List<Operation> steps = new ArrayList<>();
    try (SandFile file = store.open(path, EnumSet.of(OpenFlag.O_RDWR), 0)) {
      boolean[] granted = new boolean[1];
      steps.add(
          step(
              Operation.Kind.LOCK,
              handle,
              () -> {
                granted[0] = file.flock(false, patience);
                return granted[0] ? Operation.OK : LockModel.BUSY;
              }));
      if (granted[0]) {
        LockSupport.parkNanos(moment.toNanos());
        steps.add(
            step(
                Operation.Kind.UNLOCK,
                handle,
                () -> {
                  file.funlock();
                  return Operation.OK;
                }));
      } else if (steps.getFirst().result().isEmpty()) {
        steps.add(
            step(
                Operation.Kind.UNLOCK,
                handle,
                () -> {
                  throw new IOException("left to the end of the handle");
                }));
      }
    } catch (IOException e) {
      // Not opened: nothing was asked. Not closed in time: the client says so again later.
    }
    return steps;
  }

  private Operation step(Operation.Kind kind, int handle, IoCall<String> step) {
    long called = System.nanoTime();
    Optional<String> result;
    try {
      result = Optional.of(step.run());
    } catch (IOException e) {
      result = Optional.empty();
    }
    return new Operation(number, kind, "", "", handle, result, called, System.nanoTime());
  }

  // --- Content ---

  static byte[] content(int value, int bytes) {
    byte[] content = new byte[bytes];
    new Random(31L * value + bytes).nextBytes(content);
    ByteBuffer.wrap(content).putInt(0, value);
    return content;
  }

  private String set(String path, int value, int bytes) throws IOException {
    try (SandFile file = store.open(path, EnumSet.of(OpenFlag.O_WRONLY), 0)) {
      file.write(ByteBuffer.wrap(content(value, bytes)));
      file.fsync();
    }
    return Operation.OK;
  }

  private String punch(String path, int bytes) throws IOException {
    try (SandFile file = store.open(path, EnumSet.of(OpenFlag.O_WRONLY), 0)) {
      file.punchHole(0, bytes);
    }
    return Operation.OK;
  }

  /** A register's value; said in words if its bytes are not those of one write. */
  private String get(String path, int bytes) throws IOException {
    byte[] found = read(path);
    if (found.length != bytes) {
      return "WRONG: %d bytes instead of %d".formatted(found.length, bytes);
    }
    if (Arrays.equals(found, new byte[bytes])) {
      return Integer.toString(RegisterModel.HOLE);
    }
    int value = ByteBuffer.wrap(found).getInt(0);
    int at = Arrays.mismatch(found, content(value, bytes));
    return at < 0 ? Integer.toString(value) : "WRONG: value %d, differs at %d".formatted(value, at);
  }

  private String append(String path, int value) throws IOException {
    Set<OpenFlag> flags = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_APPEND);
    try (SandFile file = store.open(path, flags, 0)) {
      file.write(ByteBuffer.allocate(RECORD_BYTES).putInt(value).putLong(~(long) value).flip());
      file.fsync();
    }
    return Operation.OK;
  }

  private String records(String path) throws IOException {
    ByteBuffer found = ByteBuffer.wrap(read(path));
    StringBuilder records = new StringBuilder();
    while (found.remaining() >= RECORD_BYTES) {
      int value = found.getInt();
      records.append(found.getLong() == ~(long) value ? "" : "WRONG:").append(value).append(' ');
    }
    return found.hasRemaining() ? "WRONG: torn after " + records : records.toString();
  }

  private byte[] read(String path) throws IOException {
    if (cached != null) {
      return cached.read(path);
    }
    try (SandFile file = store.open(path, EnumSet.of(OpenFlag.O_RDONLY), 0)) {
      return readAll(file);
    }
  }

  static byte[] readAll(SandFile file) throws IOException {
    ByteBuffer all = ByteBuffer.allocate(Math.toIntExact(file.stat().size()));
    while (all.hasRemaining() && file.read(all) > 0) {
      // Until all is there.
    }
    return all.array();
  }
}
