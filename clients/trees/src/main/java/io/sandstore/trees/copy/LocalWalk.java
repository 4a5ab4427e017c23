package io.sandstore.trees.copy;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.time.temporal.ChronoField;
import java.util.ArrayDeque;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Lists a tree on this machine. It leaves out entries that vanish meanwhile, and marks those that
 * it cannot read. The names of large directories are sorted on disk.
 */
public final class LocalWalk implements Entries {
  /** The heap for the names of all open directories. Each may take a quarter of what is left. */
  private static final long NAME_BYTES_MAX = 32 << 20;

  private static final long NAME_BYTES_MIN = 128 << 10;

  /** Separates a name in which the JDK has replaced bytes from its percent-encoded form. */
  private static final String UNDECODABLE = "\0";

  private record Level(
      Path directory, CopyEntry entry, SortedNames names, Spool.Cursor<String> rest) {}

  private final Path root;
  private final CopySource.Scan scan;
  private final ArrayDeque<Level> levels = new ArrayDeque<>();
  private @Nullable FileStat top;
  private @Nullable CopyEntry last;
  private long nameBytes;

  LocalWalk(Path root, FileStat top, CopySource.Scan scan) {
    this.root = root;
    this.top = top;
    this.scan = scan;
  }

  /** Follows no link, not even at the top. */
  public static LocalWalk of(Path root) throws IOException {
    return new LocalWalk(root, statAsSource(root, false), CopySource.Scan.SOURCE);
  }

  @Override
  public @Nullable CopyEntry next() throws IOException {
    if (last != null && last.stat().isDirectory()) {
      try {
        enter(last);
      } catch (IOException e) {
        last = unreadable(last.path(), last.depth(), e);
        return last;
      }
    }
    last = top == null ? null : entry("", root, top);
    top = null;
    while (last == null && !levels.isEmpty()) {
      Level level = levels.getFirst();
      String name = level.rest.next();
      if (name == null) {
        nameBytes -= level.names.heapBytes();
        levels.pop().names.close();
      } else {
        last = child(level, name);
      }
    }
    return last;
  }

  @Override
  public void skip() {
    last = null;
  }

  private void enter(CopyEntry entry) throws IOException {
    Path directory = root.resolve(entry.path());
    SortedNames names = new SortedNames(Math.max(NAME_BYTES_MIN, (NAME_BYTES_MAX - nameBytes) / 4));
    try (DirectoryStream<Path> children = Files.newDirectoryStream(directory)) {
      for (Path child : children) {
        Path name = requireNonNull(child.getFileName());
        names.add(isDecodable(name) ? name.toString() : name + UNDECODABLE + encodedName(child));
      }
      levels.push(new Level(directory, entry, names, names.sorted()));
      nameBytes += names.heapBytes();
    } catch (DirectoryIteratorException e) {
      names.close();
      throw requireNonNull(e.getCause());
    } catch (IOException e) {
      names.close();
      throw e;
    }
  }

  private @Nullable CopyEntry child(Level parent, String name) throws IOException {
    String path = ClusterPaths.join(parent.entry.path(), name);
    try {
      int split = name.indexOf(UNDECODABLE);
      if (split >= 0) {
        throw undecodable(
            parent.directory + "/" + name.substring(0, split),
            "file name " + name.substring(split + 1));
      }
      Path file = parent.directory.resolve(name);
      FileStat stat = statInTree(file, false);
      boolean follows = stat.isSymlink() && scan == CopySource.Scan.FOLLOWING_LINKS;
      return entry(path, file, follows ? follow(file, stat) : stat);
    } catch (NoSuchFileException e) {
      // If the directory itself has moved, its files must not count as deleted.
      return isInPlace(parent) ? null : unreadable(path, levels.size(), e);
    } catch (IOException e) {
      return unreadable(path, levels.size(), e);
    }
  }

  private static boolean isInPlace(Level level) {
    try {
      return stat(level.directory, true).inode() == level.entry.stat().inode();
    } catch (IOException e) {
      return false;
    }
  }

  private CopyEntry entry(String path, Path file, FileStat stat) throws IOException {
    String target = "";
    if (stat.isSymlink()) {
      Path link = Files.readSymbolicLink(file);
      if (!isDecodable(link)) {
        throw undecodable(file.toString(), "link's target");
      }
      target = link.toString();
    }
    return new CopyEntry(path, levels.size(), 0, stat, target, null);
  }

  private FileStat follow(Path link, FileStat itself) throws IOException {
    try {
      FileStat target = statInTree(link, true);
      for (Level above : levels) {
        if (above.entry.stat().inode() == target.inode()
            && Files.isSameFile(above.directory, link)) {
          return itself;
        }
      }
      return target;
    } catch (FileSystemException e) {
      return itself;
    }
  }

  private static CopyEntry unreadable(String path, int depth, IOException cause)
      throws IOException {
    if (!EntryFailures.affectsOnePath(cause)) {
      throw cause;
    }
    return CopyEntry.unreadable(path, depth, cause);
  }

  /** The JDK replaces bytes that it cannot decode, which would give different files one name. */
  private static boolean isDecodable(Path name) {
    String text = name.toString();
    try {
      return (text.indexOf(0xfffd) < 0 && text.indexOf('?') < 0) || Path.of(text).equals(name);
    } catch (InvalidPathException e) {
      return false; // The replacement character itself cannot be encoded.
    }
  }

  private static String encodedName(Path file) {
    return ClusterPaths.name(file.toUri().getRawPath().replaceFirst("/\\z", ""));
  }

  private static NotCopiedException undecodable(String file, String what) {
    return new NotCopiedException(
        file,
        System.getProperty("sun.jnu.encoding", "").equals("UTF-8")
            ? "the %s is not valid UTF-8; rename it, for example with convmv".formatted(what)
            : "the %s cannot be decoded in this locale; use a UTF-8 locale (LC_ALL=C.UTF-8)"
                .formatted(what));
  }

  private FileStat statInTree(Path file, boolean followLink) throws IOException {
    return stat(file, followLink, scan != CopySource.Scan.TARGET);
  }

  /** Like {@link #stat(Path, boolean)}, with the mode that a copy without its ACL may have. */
  static FileStat statAsSource(Path file, boolean followLink) throws IOException {
    return stat(file, followLink, true);
  }

  /** Reports every kind of special file as a FIFO. */
  static FileStat stat(Path file, boolean followLink) throws IOException {
    return stat(file, followLink, false);
  }

  private static FileStat stat(Path file, boolean followLink, boolean dropsAcl) throws IOException {
    String wanted = "unix:ino,mode,uid,gid,size,lastAccessTime,lastModifiedTime,ctime";
    Map<String, Object> values =
        followLink
            ? Files.readAttributes(file, wanted)
            : Files.readAttributes(file, wanted, NOFOLLOW_LINKS);
    int mode = (int) number(values, "mode");
    FileStat.Type type =
        switch (mode & 0170000) {
          case 0100000 -> FileStat.Type.FILE;
          case 0040000 -> FileStat.Type.DIRECTORY;
          case 0120000 -> FileStat.Type.SYMLINK;
          default -> FileStat.Type.FIFO;
        };
    Instant atime = time(values, "lastAccessTime");
    Instant mtime = time(values, "lastModifiedTime");
    Instant ctime = time(values, "ctime");
    return new FileStat(
        number(values, "ino"),
        type,
        dropsAcl && type != FileStat.Type.SYMLINK
            ? LocalAcl.modeWithout(file, mode & 07777)
            : mode & 07777,
        (int) number(values, "uid"),
        (int) number(values, "gid"),
        type == FileStat.Type.FILE ? number(values, "size") : 0,
        /* links= */ 1,
        atime.toEpochMilli(),
        mtime.toEpochMilli(),
        ctime.toEpochMilli(),
        subMillis(atime),
        subMillis(mtime),
        subMillis(ctime),
        /* device= */ 0);
  }

  private static long number(Map<String, Object> values, String name) {
    return ((Number) requireNonNull(values.get(name))).longValue();
  }

  private static Instant time(Map<String, Object> values, String name) {
    return ((FileTime) requireNonNull(values.get(name))).toInstant();
  }

  private static int subMillis(Instant time) {
    return time.get(ChronoField.NANO_OF_SECOND) % 1_000_000;
  }

  @Override
  public void close() throws IOException {
    while (!levels.isEmpty()) {
      levels.pop().names.close();
    }
  }
}
