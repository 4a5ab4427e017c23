package io.sandstore.cli.internal.transfer;

import static io.sandstore.cli.internal.connection.ClusterFiles.join;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;

import io.sandstore.backup.Parallel;
import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.connection.ClusterFiles.PositionalRead;
import io.sandstore.cli.internal.output.NotCopiedException;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.Attempts;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Copies files and trees between this machine and a cluster, several files at a time. A file that
 * was copied is durable in the cluster when it is counted.
 *
 * <p>A link that was named as a target is followed. One that lies in a target's tree is not: where
 * others can make links, it could lead whoever copies to files of his own.
 */
public final class TreeTransfer {

  private static final int COMPARE_BYTES = 1 << 20;

  private static final int MODE_BITS = 07777;

  /** The permissions of a local file until it is complete. */
  private static final FileAttribute<?> OWNER_ONLY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  /** Who may do what; and that in a sticky directory everybody removes only their own. */
  static final int PERMISSIONS = 01777;

  /** What becomes of a file that exists. */
  public enum Way {
    /** Its new content, or that of a new one, is beside it until it is whole. */
    REPLACE,
    /** It is written itself: keeps its identity, and is neither old nor new if that breaks off. */
    IN_PLACE,
    /**
     * As REPLACE, but what is beside it has a name that the next copy finds, which goes on with
     * what of it is right. Bytes that are there already are compared, not believed.
     */
    RESUME
  }

  private final SandstoreClient client;
  private final int parallel;
  private final Way way;
  private final boolean keep;
  private final TemporaryFiles temporaries;

  /**
   * @param keep also what only root can give away, or what gives somebody's rights to others:
   *     owners and set-id bits; and times of access
   */
  public TreeTransfer(SandstoreClient client, int parallel, Way way, boolean keep) {
    this(client, parallel, way, keep, new TemporaryFiles());
  }

  TreeTransfer(
      SandstoreClient client, int parallel, Way way, boolean keep, TemporaryFiles temporaries) {
    this.temporaries = temporaries;
    this.client = client;
    this.parallel = parallel;
    this.way = way;
    this.keep = keep;
  }

  /**
   * What is to be copied.
   *
   * @param directories each before what is in it
   * @param skipped what is neither file, directory nor link: FIFOs, sockets, devices
   */
  public record Plan(List<Item> directories, List<Item> files, List<String> skipped, long bytes) {}

  /**
   * A file, directory or symbolic link.
   *
   * @param path below the copied root; empty for the root
   * @param mode with set-id and sticky bits
   */
  public record Item(
      String path,
      long size,
      int mode,
      int uid,
      int gid,
      Instant atime,
      Instant mtime,
      String linkTarget) {

    long mtimeMs() {
      return mtime.toEpochMilli();
    }

    boolean isLink() {
      return !linkTarget.isEmpty();
    }
  }

  // --- Into the cluster ---

  /**
   * Lists a local tree.
   *
   * @throws FileSystemException if a name cannot be told from others here
   */
  public static Plan plan(Path root) throws IOException {
    List<Item> directories = new ArrayList<>();
    List<Item> files = new ArrayList<>();
    List<String> skipped = new ArrayList<>();
    try (Stream<Path> all = Files.walk(root)) {
      for (Path path : (Iterable<Path>) all.sorted()::iterator) {
        String relative = text(root.relativize(path));
        if (Files.isSymbolicLink(path)) {
          files.add(item(relative, path, text(Files.readSymbolicLink(path))));
        } else if (Files.isDirectory(path)) {
          directories.add(item(relative, path, ""));
        } else if (Files.isRegularFile(path)) {
          files.add(item(relative, path, ""));
        } else {
          skipped.add(relative);
        }
      }
    } catch (UncheckedIOException e) {
      throw e.getCause(); // of a directory that cannot be read, or lies too deep
    }
    return new Plan(directories, files, skipped, files.stream().mapToLong(Item::size).sum());
  }

  /**
   * A local path as text. Where a name is not of the locale's encoding, the JDK puts a replacement
   * for what it cannot read, and different names become one.
   */
  private static String text(Path path) throws FileSystemException {
    String text = path.toString();
    try {
      if (Path.of(text).equals(path)) {
        return text;
      }
    } catch (InvalidPathException e) {
      // The same.
    }
    throw new NotCopiedException(
        text,
        "file name cannot be decoded in this locale; use a UTF-8 locale (LC_ALL=C.UTF-8) "
            + "or rename the file");
  }

  private static Item item(String relative, Path path, String linkTarget) throws IOException {
    BasicFileAttributes basic =
        Files.readAttributes(path, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
    return new Item(
        relative,
        basic.isRegularFile() ? basic.size() : 0,
        unix(path, "mode") & MODE_BITS,
        unix(path, "uid"),
        unix(path, "gid"),
        basic.lastAccessTime().toInstant(),
        basic.lastModifiedTime().toInstant(),
        linkTarget);
  }

  private static int unix(Path path, String attribute) throws IOException {
    return (int) Files.getAttribute(path, "unix:" + attribute, LinkOption.NOFOLLOW_LINKS);
  }

  /** Copies what {@link #plan} found below {@code root} to {@code target} in the cluster. */
  public void put(Plan plan, Path root, String target, ProgressBar bar)
      throws IOException, InterruptedException {
    Set<String> created = makeDirectories(plan, target);
    List<Item> rest =
        keep || way == Way.RESUME
            ? plan.files
            : new PackedUpload(client, root, target, created, bar).upload(plan.files, parallel);
    Parallel.forEach(parallel, rest, item -> putFile(item, root, join(target, item.path), bar));
    Parallel.forEach(
        parallel,
        plan.directories, // whose times the files in them have changed
        item -> {
          if (created.contains(item.path)) {
            client.setattr(join(target, item.path), attributes(item));
          } else {
            Replacement.update(client, join(target, item.path), attributes(item));
          }
        });
  }

  /** Open to their owner until they are filled. Returns the relative paths of the new ones. */
  private Set<String> makeDirectories(Plan plan, String target) throws IOException {
    Set<String> created = new HashSet<>();
    for (Item directory : plan.directories) {
      String path = join(target, directory.path);
      if (Attempts.run(() -> client.mkdir(path, (directory.mode & 0777) | 0700), Errno.EEXIST)) {
        created.add(directory.path);
      } else {
        FileStat there = directory.path.isEmpty() ? client.stat(path) : client.lstat(path);
        if (!there.isDirectory()) {
          throw new PosixException(Errno.EEXIST, path + " exists and is not a directory");
        }
      }
    }
    return created;
  }

  /** What a copy of it gets. */
  AttributeChange attributes(Item item) {
    AttributeChange times = AttributeChange.NONE.withMtime(item.mtime);
    if (!keep) {
      return times.withMode(item.mode & PERMISSIONS);
    }
    AttributeChange kept = times.withAtime(item.atime).withOwner(item.uid, item.gid);
    return item.isLink() ? kept : kept.withMode(item.mode);
  }

  /** Whether a copy of one has what is kept of the other. */
  boolean sameAttributes(Item one, Item other) {
    int bits = keep ? MODE_BITS : PERMISSIONS;
    return one.mtimeMs() == other.mtimeMs()
        && (one.mode & bits) == (other.mode & bits)
        && (!keep || (one.uid == other.uid && one.gid == other.gid));
  }

  void putFile(Item item, Path root, String target, ProgressBar bar) throws IOException {
    if (item.isLink()) {
      putLink(item, target);
      bar.file();
      return;
    }
    try (FileChannel in = FileChannel.open(root.resolve(item.path), READ)) {
      if (way == Way.RESUME) {
        resumePut(item, in, target, bar);
      } else {
        replace(item, target, attributes(item), out -> copy(in, out, item, bar));
      }
    }
    bar.file();
  }

  private static void copy(FileChannel in, SandFile out, Item item, ProgressBar bar)
      throws IOException {
    SparseCopy.copy(in::read, SparseCopy.to(out), item.size, bar);
  }

  private void resumePut(Item item, FileChannel in, String target, ProgressBar bar)
      throws IOException {
    @Nullable FileStat old = ClusterFiles.find(client, target, false).orElse(null);
    if (old != null && (old.isSymlink() || old.isDirectory())) { // Nothing to resume.
      replace(item, target, attributes(item), out -> copy(in, out, item, bar));
      return;
    }
    if (old != null && old.size() == item.size) {
      try (SandFile there = ClusterFiles.openToRead(client, target)) {
        if (common(in::read, there::read) == item.size) {
          Replacement.update(client, target, attributes(item));
          bar.bytes(item.size);
          return;
        }
      }
    }
    String beside = join(ClusterFiles.parent(target), ".sandstore-put-" + begun(item, target));
    Set<OpenFlag> itself =
        EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT, OpenFlag.O_NOFOLLOW); // others know its name
    try (SandFile out = client.open(beside, itself, Replacement.PRIVATE)) {
      long same = common(in::read, out::read);
      out.truncate(same);
      out.seek(same);
      in.position(same);
      bar.bytes(same);
      copy(in, out, item, bar);
    }
    Replacement.commit(client, beside, target, old, attributes(item));
  }

  /** What a copy that goes on later is known by: where it goes, and which state of the source. */
  public static String begun(Item item, String target) {
    String known = target + '\0' + item.size + '\0' + item.mtimeMs();
    return UUID.nameUUIDFromBytes(known.getBytes(StandardCharsets.UTF_8)).toString();
  }

  /** How many bytes two have in common, from their begin. */
  private static long common(PositionalRead one, PositionalRead other) throws IOException {
    ByteBuffer left = ByteBuffer.allocateDirect(COMPARE_BYTES);
    ByteBuffer right = ByteBuffer.allocateDirect(COMPARE_BYTES);
    long at = 0;
    while (true) {
      ClusterFiles.fill(one, left.clear(), at);
      ClusterFiles.fill(other, right.clear(), at);
      int differ = left.mismatch(right);
      if (differ >= 0 || !left.hasRemaining()) {
        return at + Math.max(0, differ);
      }
      at += left.remaining();
    }
  }

  /**
   * Returns the first offset at which two files differ, or -1 if both have the same {@code size}
   * bytes.
   */
  public long mismatch(Path local, String path, long size) throws IOException {
    try (FileChannel here = FileChannel.open(local, READ);
        SandFile there = ClusterFiles.openToRead(client, path)) {
      long same = common(here::read, there::read);
      return same == size && here.size() == size ? -1 : same;
    }
  }

  /** Copies what comes, to its end, into a file of the cluster. */
  public void put(InputStream in, String target) throws IOException {
    replace(
        new Item("", 0, 0644, 0, 0, Instant.EPOCH, Instant.EPOCH, ""),
        target,
        AttributeChange.NONE,
        out -> {
          byte[] bytes = new byte[1 << 20];
          int count;
          while ((count = in.read(bytes)) >= 0) {
            out.write(ByteBuffer.wrap(bytes, 0, count));
          }
        });
  }

  private interface Content {
    void writeTo(SandFile file) throws IOException;
  }

  /**
   * Writes a file's content beside it, until it is durable as a whole: whoever is killed half-way
   * leaves the old one, or none. Through a link that was named what it names is written in place.
   */
  private void replace(Item item, String target, AttributeChange attributes, Content content)
      throws IOException {
    int mode = item.mode & 0777;
    @Nullable FileStat old = ClusterFiles.find(client, target, false).orElse(null);
    if (old != null && old.isSymlink() && !item.path.isEmpty()) {
      replaceAsAWhole(null, target, mode, attributes, content);
      return;
    }
    boolean inPlace = way == Way.IN_PLACE && (old == null || old.isFile());
    if (inPlace || (old != null && old.isSymlink())) {
      Set<OpenFlag> through = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_TRUNC);
      try (SandFile file = client.open(target, through, mode)) {
        content.writeTo(file);
      }
      if (old == null) {
        client.setattr(target, attributes);
      } else {
        Replacement.update(client, target, attributes);
      }
      return;
    }
    replaceAsAWhole(old, target, mode, attributes, content);
  }

  private void replaceAsAWhole(
      @Nullable FileStat old, String target, int mode, AttributeChange attributes, Content content)
      throws IOException {
    if (old != null && old.isDirectory()) {
      throw new PosixException(Errno.EISDIR, target + " is a directory");
    }
    String beside = join(ClusterFiles.parent(target), TemporaryFiles.name("put"));
    Set<OpenFlag> create = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_EXCL);
    try {
      try (SandFile file =
          temporaries.create(
              beside,
              () -> client.open(beside, create, old == null ? mode : Replacement.PRIVATE),
              () -> ClusterFiles.unlinkIfExists(client, beside))) {
        content.writeTo(file);
      }
      Replacement.commit(client, beside, target, old, attributes);
    } catch (IOException e) {
      try {
        client.unlink(beside);
      } catch (IOException nothingToRemove) {
        e.addSuppressed(nothingToRemove);
      }
      throw e;
    } finally {
      temporaries.forget(beside);
    }
  }

  private void putLink(Item item, String target) throws IOException {
    if (!Attempts.run(() -> client.symlink(item.linkTarget, target), Errno.EEXIST)) {
      client.unlink(target);
      client.symlink(item.linkTarget, target);
    }
    if (keep) {
      client.lsetattr(target, attributes(item));
    }
  }

  // --- Out of the cluster ---

  /** Lists a tree in the cluster. */
  public Plan plan(String root) throws IOException {
    List<Item> directories = new ArrayList<>();
    List<Item> files = new ArrayList<>();
    ArrayDeque<String> rest = new ArrayDeque<>();
    List<String> skipped = new ArrayList<>();
    FileStat top = client.stat(root);
    long bytes = 0;
    if (!top.isDirectory() && !top.isFile()) {
      return new Plan(List.of(), List.of(), List.of(root), 0);
    }
    if (!top.isDirectory()) {
      return new Plan(List.of(), List.of(item("", top, "")), List.of(), top.size());
    }
    directories.add(item("", top, ""));
    rest.add("");
    while (!rest.isEmpty()) {
      String directory = rest.pollFirst();
      for (DirectoryPage.Entry entry : client.readdir(join(root, directory))) {
        String path = directory.isEmpty() ? entry.name() : directory + "/" + entry.name();
        FileStat stat = entry.stat();
        switch (stat.type()) {
          case DIRECTORY -> {
            directories.add(item(path, stat, ""));
            rest.addLast(path);
          }
          case SYMLINK -> files.add(item(path, stat, client.readlink(join(root, path))));
          case FILE -> {
            files.add(item(path, stat, ""));
            bytes += stat.size();
          }
          case FIFO, SOCKET, CHARACTER_DEVICE, BLOCK_DEVICE -> skipped.add(path);
        }
      }
    }
    return new Plan(directories, files, skipped, bytes);
  }

  private static Item item(String path, FileStat stat, String target) {
    return new Item(
        path, stat.size(), stat.mode(), stat.uid(), stat.gid(), stat.atime(), stat.mtime(), target);
  }

  /** Copies what {@link #plan} found below {@code root} to a local path. */
  public void get(Plan plan, String root, Path target, ProgressBar bar)
      throws IOException, InterruptedException {
    for (Item item : plan.files) {
      local(target, item); // all names are looked at before anything is written
    }
    for (Item directory : plan.directories) {
      Path path = local(target, directory);
      if (!directory.path.isEmpty() && Files.isSymbolicLink(path)) {
        throw new FileAlreadyExistsException(
            path.toString(), null, "exists and is not a directory");
      }
      Files.createDirectories(path);
    }
    Parallel.forEach(
        parallel,
        plan.files,
        item -> getFile(item, join(root, item.path), local(target, item), bar));
    for (Item directory : plan.directories.reversed()) {
      keepAttributes(directory, local(target, directory));
    }
  }

  /** Where an item goes. No name from the cluster may lead out of the target directory. */
  static Path local(Path target, Item item) throws IOException {
    if (item.path.isEmpty()) {
      return target;
    }
    Path root = target.toAbsolutePath().normalize();
    Path local = root.resolve(localPath(item.path)).normalize();
    if (!local.startsWith(root)) {
      throw new IOException("refusing to write outside " + target + ": " + item.path);
    }
    return local;
  }

  private static Path localPath(String text) throws FileSystemException {
    try {
      return Path.of(text);
    } catch (InvalidPathException e) {
      throw new NotCopiedException(
          text, "file name cannot be encoded in this locale; use a UTF-8 locale (LC_ALL=C.UTF-8)");
    }
  }

  private void getFile(Item item, String source, Path target, ProgressBar bar) throws IOException {
    if (item.isLink()) {
      Path names = localPath(item.linkTarget);
      try {
        Files.createSymbolicLink(target, names);
      } catch (FileAlreadyExistsException e) {
        Files.delete(target);
        Files.createSymbolicLink(target, names);
      }
      if (keep) {
        keepAttributes(item, target);
      }
    } else if (way == Way.RESUME
        && (!Files.exists(target) || Files.isRegularFile(target, LinkOption.NOFOLLOW_LINKS))) {
      resumeGet(item, source, target, bar);
    } else if ((way != Way.IN_PLACE && Files.isRegularFile(target, LinkOption.NOFOLLOW_LINKS))
        || (!item.path.isEmpty() && Files.isSymbolicLink(target))) {
      // As into the cluster: the old file stays until the new one is whole.
      Path beside = target.resolveSibling(TemporaryFiles.name("get"));
      try {
        temporaries.create(
            beside.toString(),
            () -> Files.createFile(beside, OWNER_ONLY),
            () -> Files.deleteIfExists(beside));
        read(item, source, beside, bar, Set.of(WRITE));
        Files.move(beside, target, StandardCopyOption.ATOMIC_MOVE);
      } finally {
        Files.deleteIfExists(beside);
        temporaries.forget(beside.toString());
      }
    } else {
      read(item, source, target, bar, Set.of(WRITE, CREATE, TRUNCATE_EXISTING));
    }
    bar.file();
  }

  private void resumeGet(Item item, String source, Path target, ProgressBar bar)
      throws IOException {
    if (Files.exists(target)
        && Files.size(target) == item.size
        && mismatch(target, source, item.size) < 0) {
      keepAttributes(item, target);
      bar.bytes(item.size);
      return;
    }
    Path beside = target.resolveSibling(".sandstore-get-" + begun(item, target.toString()));
    read(item, source, beside, bar, Set.of(READ, WRITE, CREATE, LinkOption.NOFOLLOW_LINKS));
    Files.move(beside, target, StandardCopyOption.ATOMIC_MOVE);
  }

  /** Downloads a file. If the options include READ, the matching start of the target is kept. */
  private void read(Item item, String source, Path target, ProgressBar bar, Set<OpenOption> options)
      throws IOException {
    boolean regular = !Files.exists(target) || Files.isRegularFile(target); // no device or pipe
    try (SandFile in = ClusterFiles.openToRead(client, source);
        FileChannel out = FileChannel.open(target, options, OWNER_ONLY)) {
      if (options.contains(READ)) {
        long same = common(in::read, out::read);
        out.truncate(same).position(same);
        in.seek(same);
        bar.bytes(same);
      }
      SparseCopy.copy(SparseCopy.from(in), SparseCopy.to(out, regular), item.size, bar);
    }
    if (regular) {
      keepAttributes(item, target);
    }
  }

  void keepAttributes(Item item, Path target) throws IOException {
    LinkOption[] itself =
        item.isLink() ? new LinkOption[] {LinkOption.NOFOLLOW_LINKS} : new LinkOption[0];
    if (keep) { // before the mode, whose set-id bits go with the owner
      Files.setAttribute(target, "unix:uid", item.uid, itself);
      Files.setAttribute(target, "unix:gid", item.gid, itself);
    }
    if (!item.isLink()) {
      Files.setAttribute(target, "unix:mode", item.mode & (keep ? MODE_BITS : PERMISSIONS));
    }
    Files.getFileAttributeView(target, BasicFileAttributeView.class, itself)
        .setTimes(FileTime.from(item.mtime), keep ? FileTime.from(item.atime) : null, null);
  }

  // --- Within the cluster ---

  /**
   * Copies what {@link #plan} found below {@code root} to another path of the cluster.
   *
   * @param noReplace leave out what exists
   */
  public void copy(Plan plan, String root, String target, boolean noReplace, ProgressBar bar)
      throws IOException, InterruptedException {
    Set<String> created = makeDirectories(plan, target);
    Parallel.forEach(
        parallel,
        plan.files,
        item -> {
          String to = join(target, item.path);
          if (!noReplace || ClusterFiles.find(client, to, false).isEmpty()) {
            copyFile(item, join(root, item.path), to, bar);
          }
          bar.file();
        });
    for (Item directory : plan.directories.reversed()) {
      if (created.contains(directory.path)) {
        client.setattr(join(target, directory.path), copied(directory));
      } else if (keep) {
        Replacement.update(client, join(target, directory.path), copied(directory));
      }
    }
  }

  private void copyFile(Item item, String source, String target, ProgressBar bar)
      throws IOException {
    if (item.isLink()) {
      putLink(item, target);
      return;
    }
    try (SandFile in = ClusterFiles.openToRead(client, source)) {
      AttributeChange attributes = keep ? copied(item) : AttributeChange.NONE;
      replace(item, target, attributes, out -> out.copyFrom(in));
      bar.bytes(item.size);
    }
  }

  /** A copy without more words has times of its own. */
  private AttributeChange copied(Item item) {
    return keep ? attributes(item) : AttributeChange.NONE.withMode(item.mode & PERMISSIONS);
  }
}
