package io.sandstore.trees.copy;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;
import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.trees.write.FileBatches;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongConsumer;

/** Writes a download to this machine. */
final class LocalTarget implements CopyTarget {
  /** The permissions of a file until it is complete. */
  private static final FileAttribute<?> OWNER_ONLY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  /** From the highest bit of a mode to the lowest. */
  private static final List<PosixFilePermission> BY_BIT = List.of(PosixFilePermission.values());

  private static final Set<OpenOption> EXCLUSIVE = Set.of(WRITE, CREATE_NEW);

  private final CopyContext context;
  private final CopyPlan plan;
  private final CopyOptions options;
  private final ClusterSource source;
  private final Host host;

  LocalTarget(CopyContext context, CopyPlan plan, ClusterSource source) {
    this.context = context;
    this.plan = plan;
    this.options = context.options();
    this.source = source;
    this.host = context.client().parts().host();
  }

  @Override
  public void remove(Spool.Cursor<CopyStep> steps) throws IOException {
    steps.forEach(step -> runOrDrop(step, () -> remove(step, Path.of(step.to()))));
  }

  private void remove(CopyStep step, Path path) throws IOException {
    if (step.kind() == CopyStep.Kind.LEFTOVER) {
      LocalPartials.removeUnlessActive(path, context.listener());
    } else {
      Files.deleteIfExists(path);
    }
  }

  private void runOrDrop(CopyStep step, IoTask task) throws IOException {
    if (!context.failures().attempt(step.to(), task)) {
      plan.dropped.add(step.to());
    }
  }

  @Override
  public void create(Spool.Cursor<CopyStep> steps, Spool.Sink<CopyStep> unfinished)
      throws IOException {
    for (CopyStep next = steps.next(); next != null; next = steps.next()) {
      CopyStep step = next;
      if (step.kind() == CopyStep.Kind.LEAVE) {
        unfinished.accept(step.as(CopyStep.Kind.ATTRIBUTES, 0));
      } else {
        runOrDrop(step, () -> create(step, Path.of(step.to())));
      }
    }
  }

  private void create(CopyStep step, Path path) throws IOException {
    if (step.kind() == CopyStep.Kind.RESTRICT) {
      restrict(path, requireNonNull(step.old()), options.mode(step));
    } else if (step.stat().isSymlink()) {
      createLink(step, path);
    } else {
      if (step.isTop()) {
        Files.createDirectories(requireNonNull(path.toAbsolutePath().getParent()));
      }
      createDirectory(step, path);
    }
  }

  private static void restrict(Path path, FileStat old, int mode) throws IOException {
    if ((old.mode() & ~mode & 077) != 0) {
      Files.setAttribute(path, "unix:mode", old.mode() & (mode | ~077));
    }
  }

  /**
   * Others can read it from the start, because the copy that follows an interruption would not
   * widen it. They cannot place a link in it before it is filled.
   */
  private void createDirectory(CopyStep step, Path path) throws IOException {
    int mode = options.preserve ? 0700 : (options.mode(step) & 0755) | 0700;
    Set<PosixFilePermission> permissions = EnumSet.allOf(PosixFilePermission.class);
    permissions.removeIf(permission -> (mode & (0400 >> BY_BIT.indexOf(permission))) == 0);
    try {
      Files.createDirectory(path, PosixFilePermissions.asFileAttribute(permissions));
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(path, NOFOLLOW_LINKS)) {
        throw new FileAlreadyExistsException(
            path.toString(), null, "exists and is not a directory");
      }
    }
  }

  private void createLink(CopyStep step, Path path) throws IOException {
    Path target = LocalSource.path(step.entry().linkTarget());
    try {
      Files.createSymbolicLink(path, target);
    } catch (FileAlreadyExistsException e) {
      Files.delete(path);
      Files.createSymbolicLink(path, target);
    }
    if (options.preserve) {
      setAttributes(path, step.stat(), 0);
    }
    context.listener().file();
  }

  @Override
  public boolean batches(CopyStep file) {
    FileStat old = file.old();
    return file.isTop()
        ? plan.tops.size() > 1 && !Files.exists(Path.of(file.to()), NOFOLLOW_LINKS)
        : old == null || (old.isFile() && options.way != CopyOptions.Way.IN_PLACE);
  }

  @Override
  public List<CopyStep> writeBatch(List<CopyStep> files, IoTask directories) throws IOException {
    List<Optional<byte[]>> contents =
        source.read(files.stream().map(CopySource.SmallFile::sourceOf).toList());
    directories.run();
    List<CopyStep> remaining = new ArrayList<>();
    for (int i = 0; i < files.size(); i++) {
      byte[] bytes = contents.get(i).orElse(null);
      if (bytes == null || plan.isDropped(files.get(i).to()) || !tryWrite(files.get(i), bytes)) {
        remaining.add(files.get(i));
      } else {
        context.listener().bytes(bytes.length);
        context.listener().file();
      }
    }
    return remaining;
  }

  private boolean tryWrite(CopyStep file, byte[] bytes) throws IOException {
    Path path = Path.of(file.to());
    Spool.Sink<FileChannel> content = out -> SparseCopy.write(bytes, SparseCopy.to(out, true));
    try {
      if (file.old() == null) {
        createSmall(path, content);
        setAttributes(path, file.stat(), options.mode(file));
      } else {
        replace(file, file.stat(), content);
      }
      return true;
    } catch (FileSystemException e) {
      return false;
    }
  }

  /** Leaves no partial file if the disk is full. */
  private static void createSmall(Path path, Spool.Sink<FileChannel> content) throws IOException {
    FileChannel out = FileChannel.open(path, EXCLUSIVE, OWNER_ONLY);
    try (out) {
      content.accept(out);
    } catch (IOException e) {
      Files.deleteIfExists(path);
      throw e;
    }
  }

  @Override
  public void write(CopyStep file, LongConsumer reached) throws IOException {
    Path path = Path.of(file.to());
    boolean isFile = Files.isRegularFile(path, NOFOLLOW_LINKS);
    boolean isLinkInTree = !file.isTop() && Files.isSymbolicLink(path);
    boolean regular = isLinkInTree || !Files.exists(path) || Files.isRegularFile(path);
    try (CopySource.Reader in = source.open(file.from())) {
      Spool.Sink<FileChannel> content =
          out -> context.transfer(source, file.from(), in, SparseCopy.to(out, regular), 0, reached);
      if (options.resumes() && (isFile || !Files.exists(path))) {
        resume(file, in, reached);
      } else if (isLinkInTree
          || (options.way != CopyOptions.Way.IN_PLACE
              && (isFile || !Files.exists(path, NOFOLLOW_LINKS)))) {
        replace(file, file.stat(in.version()), content);
      } else if (regular) {
        writeInPlace(file, file.stat(in.version()), content);
      } else {
        fill(path, content);
      }
    } catch (NoSuchFileException e) {
      if (PartialFiles.hasPartialName(String.valueOf(e.getFile()))
          && Files.isDirectory(path.resolveSibling("."))) {
        throw new PosixException(Errno.ESTALE, "the unfinished " + e.getFile() + " was removed");
      }
      throw e;
    } catch (PosixException e) {
      // Another attempt would write the start of the file into the pipe again.
      throw regular || !Outages.isStale(e)
          ? e
          : new PosixException(Errno.EIO, file.from() + ": " + Failures.describe(e));
    }
  }

  private void resume(CopyStep file, CopySource.Reader in, LongConsumer reached)
      throws IOException {
    FileStat version = in.version();
    Path older = Path.of(PartialFiles.ofResume("get", file.to(), version));
    Path partial =
        Files.exists(older, NOFOLLOW_LINKS)
            ? older
            : Path.of(PartialFiles.ofDownload(file.to(), version));
    String key = partial.toString();
    IoTask onSignal =
        () -> {
          if (!isLarge(version)) {
            Files.deleteIfExists(partial);
          }
        };
    try (FileChannel out =
        context.temporaries().create(key, () -> openPartial(partial), onSignal)) {
      LocalPartials.markActive(out);
      long size = out.size();
      long kept =
          PartialFiles.verifiedLength(
              context.client().parts(), version.inode(), out::read, Math.min(size, version.size()));
      if (kept < size) {
        out.truncate(kept);
      }
      context.transfer(source, file.from(), in, SparseCopy.to(out, true), kept, reached);
    }
    publish(partial, file, file.stat(in.version()));
    context.temporaries().forget(key);
  }

  private static boolean isLarge(FileStat file) {
    return file.size() > FileBatches.BYTES_MAX;
  }

  /** Other users can predict the name, so only the caller's own file is continued. */
  private FileChannel openPartial(Path partial) throws IOException {
    if (Files.isRegularFile(partial, NOFOLLOW_LINKS)) {
      // The disk decides who owns the caller's files.
      Path probe = Files.createFile(PartialFiles.temporary(host, partial));
      Map<String, Object> own = Files.readAttributes(probe, "unix:uid,nlink");
      Files.delete(probe);
      if (Files.readAttributes(partial, "unix:uid,nlink", NOFOLLOW_LINKS).equals(own)
          && Files.isWritable(partial)) {
        return FileChannel.open(partial, READ, WRITE, NOFOLLOW_LINKS);
      }
      Files.delete(partial);
    }
    return FileChannel.open(partial, Set.of(READ, WRITE, CREATE_NEW), OWNER_ONLY);
  }

  private void replace(CopyStep file, FileStat stat, Spool.Sink<FileChannel> content)
      throws IOException {
    Path temporary = PartialFiles.temporary(host, Path.of(file.to()));
    String key = temporary.toString();
    try {
      try (FileChannel out =
          context
              .temporaries()
              .create(
                  key,
                  () -> FileChannel.open(temporary, EXCLUSIVE, OWNER_ONLY),
                  () -> Files.deleteIfExists(temporary))) {
        if (isLarge(stat)) {
          LocalPartials.markActive(out);
        }
        content.accept(out);
      }
      publish(temporary, file, stat);
    } catch (IOException | RuntimeException e) {
      Files.deleteIfExists(temporary);
      throw e;
    } finally {
      context.temporaries().forget(key);
    }
  }

  /** Gives a complete file its attributes and name. It keeps the group of one that it replaces. */
  private void publish(Path temporary, CopyStep file, FileStat stat) throws IOException {
    Path path = Path.of(file.to());
    FileStat old =
        Files.isRegularFile(path, NOFOLLOW_LINKS) ? LocalWalk.statAsSource(path, false) : null;
    int mode = options.mode(file, stat, old);
    if (old != null && !options.preserve && !setGroup(temporary, old.gid())) {
      mode = ModeLimit.forAnyGroup(mode);
    }
    setAttributes(temporary, stat, mode);
    Files.move(temporary, path, StandardCopyOption.ATOMIC_MOVE);
  }

  private static boolean setGroup(Path path, int gid) throws IOException {
    try {
      Files.setAttribute(path, "unix:gid", gid);
      return true;
    } catch (FileSystemException e) {
      return false;
    }
  }

  private void writeInPlace(CopyStep file, FileStat stat, Spool.Sink<FileChannel> content)
      throws IOException {
    Path path = Path.of(file.to());
    FileStat old = Files.exists(path) ? LocalWalk.stat(path, true) : null;
    int mode = options.mode(file, stat, old);
    if (old != null) {
      restrict(path, old, mode);
    }
    fill(path, content);
    setAttributes(path, stat, mode);
  }

  private static void fill(Path path, Spool.Sink<FileChannel> content) throws IOException {
    try (FileChannel out =
        FileChannel.open(path, Set.of(WRITE, CREATE, TRUNCATE_EXISTING), OWNER_ONLY)) {
      content.accept(out);
    }
  }

  @Override
  public void setAttributes(Spool.Cursor<CopyStep> steps) throws IOException {
    steps.forEach(
        step ->
            context
                .failures()
                .attempt(
                    step.to(),
                    () -> setAttributes(Path.of(step.to()), step.stat(), options.mode(step))));
  }

  private void setAttributes(Path path, FileStat stat, int mode) throws IOException {
    LinkOption[] itself = stat.isSymlink() ? new LinkOption[] {NOFOLLOW_LINKS} : new LinkOption[0];
    if (options.preserve) { // Before the mode, because a change of owner clears set-ID bits.
      Files.setAttribute(path, "unix:uid", stat.uid(), itself);
      Files.setAttribute(path, "unix:gid", stat.gid(), itself);
    }
    // Without an access time, the JDK would read the current one first.
    FileTime atime =
        options.preserve ? FileTime.from(stat.atime()) : FileTime.fromMillis(host.clock().millis());
    Files.getFileAttributeView(path, BasicFileAttributeView.class, itself)
        .setTimes(FileTime.from(stat.mtime()), atime, null);
    if (!stat.isSymlink()) {
      Files.setAttribute(path, "unix:mode", mode);
    }
  }
}
