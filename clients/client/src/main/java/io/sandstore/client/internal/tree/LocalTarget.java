package io.sandstore.client.internal.tree;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;
import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.Attempts;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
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
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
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

  private static final FileAttribute<?> PRIVATE_DIRECTORY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------"));

  private static final Set<OpenOption> EXCLUSIVE = Set.of(WRITE, CREATE_NEW);

  private final CopyContext context;
  private final CopyOptions options;
  private final ClusterSource source;
  private final Host host;
  private boolean severalTops;

  LocalTarget(CopyContext context, ClusterSource source) {
    this.context = context;
    this.options = context.options();
    this.source = source;
    this.host = context.client().parts().host();
  }

  @Override
  public void prepare(CopyPlan plan) {
    severalTops = plan.tops.size() > 1;
  }

  @Override
  public void remove(Spool.Cursor<CopyStep> steps) throws IOException {
    for (CopyStep step = steps.next(); step != null; step = steps.next()) {
      if (step.kind() == CopyStep.Kind.LEFTOVER) {
        LocalPartials.removeUnlessActive(Path.of(step.to()), context.listener());
      } else {
        Files.deleteIfExists(Path.of(step.to()));
      }
    }
  }

  @Override
  public void create(Spool.Cursor<CopyStep> steps, Spool.Sink<CopyStep> unfinished)
      throws IOException {
    for (CopyStep step = steps.next(); step != null; step = steps.next()) {
      if (step.kind() == CopyStep.Kind.LEAVE) {
        unfinished.accept(step.as(CopyStep.Kind.ATTRIBUTES, 0));
      } else if (step.stat().isSymlink()) {
        createLink(step, Path.of(step.to()));
      } else if (step.isTop()) {
        Files.createDirectories(requireNonNull(Path.of(step.to()).toAbsolutePath().getParent()));
        createDirectory(Path.of(step.to()));
      } else {
        createDirectory(Path.of(step.to()));
      }
    }
  }

  private static void createDirectory(Path path) throws IOException {
    try {
      Files.createDirectory(path, PRIVATE_DIRECTORY);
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
      setAttributes(path, step.stat());
    }
    context.listener().file();
  }

  @Override
  public boolean batches(CopyStep file) {
    FileStat old = file.old();
    return file.isTop()
        ? severalTops && !Files.exists(Path.of(file.to()), NOFOLLOW_LINKS)
        : old == null || (old.isFile() && options.way != CopyOptions.Way.IN_PLACE);
  }

  @Override
  public List<CopyStep> writeBatch(List<CopyStep> files, Attempts.Task directories)
      throws IOException {
    List<Optional<byte[]>> contents =
        source.read(files.stream().map(CopySource.SmallFile::sourceOf).toList());
    directories.run();
    List<CopyStep> remaining = new ArrayList<>();
    for (int i = 0; i < files.size(); i++) {
      byte[] bytes = contents.get(i).orElse(null);
      if (bytes == null || !tryWrite(files.get(i), bytes)) {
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
    Spool.Sink<FileChannel> content = out -> FileBytes.write(bytes, FileBytes.to(out, true));
    try {
      if (file.old() == null) {
        fill(path, EXCLUSIVE, content);
        setAttributes(path, file.stat());
      } else {
        replace(path, file.stat(), content);
      }
      return true;
    } catch (FileSystemException e) {
      return false;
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
          out -> context.transfer(source, file.from(), in, FileBytes.to(out, regular), 0, reached);
      if (options.resumes() && (isFile || !Files.exists(path))) {
        resume(file, in, reached);
      } else if (isLinkInTree || (isFile && options.way != CopyOptions.Way.IN_PLACE)) {
        replace(path, file.stat(in.version()), content);
      } else {
        fill(path, Set.of(WRITE, CREATE, TRUNCATE_EXISTING), content);
        if (regular) {
          setAttributes(path, file.stat(in.version()));
        }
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
    Attempts.Task onSignal =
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
      context.transfer(source, file.from(), in, FileBytes.to(out, true), kept, reached);
    }
    setAttributes(partial, file.stat(in.version()));
    Files.move(partial, Path.of(file.to()), StandardCopyOption.ATOMIC_MOVE);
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

  private void replace(Path path, FileStat stat, Spool.Sink<FileChannel> content)
      throws IOException {
    Path temporary = PartialFiles.temporary(host, path);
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
      setAttributes(temporary, stat);
      Files.move(temporary, path, StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException | RuntimeException e) {
      Files.deleteIfExists(temporary);
      throw e;
    } finally {
      context.temporaries().forget(key);
    }
  }

  private static void fill(Path path, Set<OpenOption> flags, Spool.Sink<FileChannel> content)
      throws IOException {
    try (FileChannel out = FileChannel.open(path, flags, OWNER_ONLY)) {
      content.accept(out);
    }
  }

  @Override
  public void setAttributes(Spool.Cursor<CopyStep> steps) throws IOException {
    steps.forEach(step -> setAttributes(Path.of(step.to()), step.stat()));
  }

  private void setAttributes(Path path, FileStat stat) throws IOException {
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
      Files.setAttribute(path, "unix:mode", options.mode(stat));
    }
  }
}
