package io.sandstore.client.nio;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.Placement;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.Uninterrupted;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.CopyOption;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.StandardCopyOption;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * Copies and moves, so that a failure leaves the target unchanged. A regular file is written as an
 * {@link AtomicFile}. Other types, and a file that replaces a directory, use a temporary name if
 * they need several commands.
 */
final class Transfer {

  private Transfer() {}

  private static Set<CopyOption> checked(
      String operation, CopyOption[] options, CopyOption unsupported) {
    for (CopyOption option : options) {
      if (!(option instanceof StandardCopyOption) && option != LinkOption.NOFOLLOW_LINKS) {
        throw new UnsupportedOperationException(
            "unsupported option " + Objects.requireNonNull(option, "option"));
      }
    }
    Set<CopyOption> all = Set.copyOf(List.of(options));
    if (all.contains(unsupported)) {
      throw new UnsupportedOperationException(operation + " does not support " + unsupported);
    }
    return all;
  }

  static void copy(SandPath from, SandPath to, CopyOption... given) throws IOException {
    Set<CopyOption> options = checked("copy", given, ATOMIC_MOVE);
    boolean follow = !options.contains(LinkOption.NOFOLLOW_LINKS);
    SandAttributes source = ProviderOperations.attributes(from, follow);
    Optional<SandAttributes> old = existing(to);
    if (old.isPresent()) {
      if (from.equals(to) || sameFile(from, source, to, old.get())) {
        return; // onto itself: there is nothing to do, and above all nothing to remove
      }
      checkReplaceable(to, old.get(), options);
    }
    checkHasName(to);
    boolean withAttributes = options.contains(COPY_ATTRIBUTES);
    int mode = withAttributes ? source.stat().mode() : modeOfCopy(from, source, to, old);
    if (source.isRegularFile() && old.filter(SandAttributes::isDirectory).isEmpty()) {
      copyFile(from, source.stat(), mode, to, old.isPresent(), withAttributes);
      return;
    }
    if (old.isEmpty() && !withAttributes) {
      make(from, source.stat(), mode, to, to);
      return;
    }
    SandPath made = beside(to);
    boolean placed = false;
    try {
      make(from, source.stat(), mode, made, to);
      if (withAttributes) {
        to.run(() -> copyAttributes(from, source.stat(), made, follow));
      }
      place(made, source.isDirectory(), to, old);
      placed = true;
    } finally {
      if (!placed) {
        discard(made);
      }
    }
  }

  private static int modeOfCopy(
      SandPath from, SandAttributes source, SandPath to, Optional<SandAttributes> old)
      throws IOException {
    if (!from.sand().sameCluster(to.sand())) {
      return DefaultMode.atMost(source.stat().mode());
    }
    FileStat replaced = old.map(SandAttributes::stat).orElse(null);
    return to.call(
        () ->
            Placement.modeOfCopy(
                to.client(), from.inCluster(), source.stat(), to.inCluster(), replaced));
  }

  static void move(SandPath from, SandPath to, CopyOption[] given) throws IOException {
    Set<CopyOption> options = checked("move", given, COPY_ATTRIBUTES);
    SandAttributes source = ProviderOperations.attributes(from, false); // before the target
    checkHasName(from);
    if (options.contains(ATOMIC_MOVE)) {
      // Asks something of the other cluster, too: which one it is, is known after an answer.
      existing(to);
      if (!from.sand().sameCluster(to.sand())) {
        throw new AtomicMoveNotSupportedException(
            from.toString(), to.toString(), "EXDEV: cannot move across clusters");
      }
      rename(from, to, false);
      return;
    }
    Optional<SandAttributes> old = existing(to);
    if (old.isPresent()) {
      if (sameFile(from, source, to, old.get())) {
        return;
      }
      checkReplaceable(to, old.get(), options);
    }
    if (from.sand().sameCluster(to.sand())) {
      place(from, source.isDirectory(), to, old);
      return;
    }
    if (source.isDirectory()) {
      checkEmpty(from, from);
    }
    copy(from, to, REPLACE_EXISTING, COPY_ATTRIBUTES, LinkOption.NOFOLLOW_LINKS);
    ProviderOperations.delete(from);
  }

  /** What is at a path itself, not behind a link. */
  private static Optional<SandAttributes> existing(SandPath path) throws IOException {
    try {
      return Optional.of(ProviderOperations.attributes(path, false));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  private static boolean sameFile(
      SandPath from, SandAttributes source, SandPath to, SandAttributes target) {
    return source.fileKey().equals(target.fileKey()) && from.sand().sameCluster(to.sand());
  }

  private static void checkReplaceable(SandPath to, SandAttributes old, Set<CopyOption> options)
      throws IOException {
    if (!options.contains(REPLACE_EXISTING)) {
      throw new FileAlreadyExistsException(to.toString());
    }
    if (old.isDirectory()) {
      checkEmpty(to, to);
    }
  }

  private static void checkEmpty(SandPath directory, SandPath called) throws IOException {
    String path = directory.inCluster();
    if (!called.call(() -> directory.client().readdir(path, "", 1)).entries().isEmpty()) {
      throw new DirectoryNotEmptyException(called.toString());
    }
  }

  private static void checkHasName(SandPath path) throws FileSystemException {
    if (path.getFileName() == null || path.endsInDots()) {
      throw new FileSystemException(
          path.toString(), null, "the path must not be the root or end in '.' or '..'");
    }
  }

  /** A name in the same directory that nobody uses. */
  private static SandPath beside(SandPath path) throws FileSystemException {
    checkHasName(path);
    long random = path.sand().access().host().random().nextLong();
    return SandPath.cast(path.resolveSibling(".sandstore-copy-%016x".formatted(random)));
  }

  /** Makes a copy, whole and durable. */
  private static void make(SandPath from, FileStat source, int mode, SandPath made, SandPath to)
      throws IOException {
    SandstoreClient client = made.client();
    String path = to.call(made::inCluster);
    switch (source.type()) {
      case DIRECTORY -> to.run(() -> client.mkdir(path, mode));
      case SYMLINK -> {
        String target = ProviderOperations.target(from);
        to.run(() -> client.symlink(target, path));
      }
      case FILE -> copyFile(from, source, mode, made, false, false);
      case FIFO, SOCKET, CHARACTER_DEVICE, BLOCK_DEVICE ->
          to.run(() -> client.makeNode(path, source.type(), mode & 07777, source.device()));
    }
  }

  private static void copyFile(
      SandPath from,
      FileStat source,
      int mode,
      SandPath to,
      boolean replace,
      boolean withAttributes)
      throws IOException {
    AtomicFile copy = new AtomicFile(to.client(), to.call(to::inCluster)).mode(mode);
    if (!replace) {
      copy.exclusive();
    }
    Set<OpenFlag> read = EnumSet.of(OpenFlag.O_RDONLY);
    try (SandFile in = from.call(() -> from.client().open(from.inCluster(), read, 0))) {
      if (withAttributes) {
        copy.attributes(ownerAndTimes(source).withMode(source.mode()));
        UserAttributes xattrs = new UserAttributes(view(from, true));
        for (String name : xattrs.list()) {
          copy.xattrs(Map.of("user." + name, xattrs.get(name)));
        }
      }
      to.run(() -> copy.write(out -> out.copyFrom(in)));
    }
  }

  private static AttributeChange ownerAndTimes(FileStat stat) {
    return AttributeChange.NONE
        .withOwner(stat.uid(), stat.gid())
        .withMtime(stat.mtime())
        .withAtime(stat.atime());
  }

  /** Copies the owner, the mode, the extended attributes of users, and last the times. */
  private static void copyAttributes(SandPath from, FileStat stat, SandPath made, boolean follow)
      throws IOException {
    AttributeChange change = ownerAndTimes(stat);
    if (stat.isSymlink()) {
      made.place().setattr(change, false);
      return;
    }
    UserAttributes old = new UserAttributes(view(from, follow));
    UserAttributes copied = new UserAttributes(view(made, false));
    for (String name : old.list()) {
      copied.write(name, ByteBuffer.wrap(old.get(name)));
    }
    made.place().setattr(change.withMode(stat.mode()), false);
  }

  private static SandAttributes.View view(SandPath path, boolean follow) {
    return new SandAttributes.View("user", path, path::place, follow);
  }

  /** Gives a file the place of another, or an empty one that must still be empty. */
  private static void place(
      SandPath made, boolean directory, SandPath to, Optional<SandAttributes> old)
      throws IOException {
    if (old.isEmpty() || old.get().isDirectory() == directory) {
      rename(made, to, old.isEmpty());
      return;
    }
    // POSIX refuses to replace a directory by something else, and the other way round.
    SandPath aside = beside(to);
    rename(to, aside, true);
    boolean placed = false;
    try {
      if (old.get().isDirectory()) {
        checkEmpty(aside, to);
      }
      rename(made, to, true);
      placed = true;
    } finally {
      if (!placed) {
        Uninterrupted.finish(to.sand().access().host(), () -> rename(aside, to, true));
      }
    }
    discard(aside);
  }

  private static void rename(SandPath from, SandPath to, boolean noReplace) throws IOException {
    try {
      from.client().rename(from.inCluster(), to.inCluster(), noReplace);
    } catch (PosixException e) {
      throw NioErrors.translate(from.toString(), to.toString(), e);
    }
  }

  /** Removes what nobody has seen; what cannot be removed now is no reason to fail. */
  private static void discard(SandPath path) {
    try {
      Uninterrupted.finish(path.sand().access().host(), () -> ProviderOperations.delete(path));
    } catch (IOException e) {
      // It was never made, or stays under a name that says what it is.
    }
  }
}
