package io.sandstore.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.Objects.requireNonNull;

import com.google.protobuf.ByteString;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.commit.GroupCommit;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.metadata.Subtree;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Command;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Expected;
import io.sandstore.wire.KeepPermissions;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.LookupRanges;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadDirectory;
import io.sandstore.wire.Rename;
import io.sandstore.wire.Unlink;
import io.sandstore.wire.Xattr;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;

/**
 * Files as a store of objects has them: each gets its name at once with its bytes and extended
 * attributes, on condition if that is wanted, and is read together with these. Others see a file as
 * it was before or as it is afterwards.
 *
 * <p>Attributes are asked for by their names, which begin with {@code user.}: at most five. What a
 * file does not have is not in the answer.
 */
public final class WholeFiles {

  /**
   * An attribute that says something of a file's bytes: the cluster removes it when they change.
   */
  public static final String SUMS = "user.sandstore.sums";

  /** A read-only pseudo attribute for {@link #overwrites}. It does not count toward the limit. */
  public static final String OVERWRITES = "sandstore.overwrites";

  /** A read-only pseudo attribute for {@link #arrived}. It counts toward the limit. */
  public static final String ARRIVED = "sandstore.arrived";

  /**
   * As many bytes as {@link #publish(String, byte[], int, Map, Condition)} sends in a command of
   * its own.
   */
  public static final int PUBLISHED_BYTES_MAX = GroupCommit.PLAIN_BYTES;

  /** As many bytes as it takes. */
  public static final int SHARED_BYTES_MAX = CompoundPacker.WRITE_BYTES_MAX;

  private final SandstoreClient client;
  private final Optional<Subtree> subtree;
  private final Publish options;
  private final OptionalLong expectedOverwrites;

  public WholeFiles(SandstoreClient client) {
    this(client, Optional.empty(), Publish.getDefaultInstance(), OptionalLong.empty());
  }

  private WholeFiles(
      SandstoreClient client,
      Optional<Subtree> subtree,
      Publish options,
      OptionalLong expectedOverwrites) {
    this.client = client;
    this.subtree = subtree;
    this.options = options;
    this.expectedOverwrites = expectedOverwrites;
  }

  /**
   * Returns a view in which a new file takes the owner, group and mode of the regular file that it
   * replaces. A caller that may not write the old file stays the owner, and no group gains access.
   *
   * @param modeMask the permission bits that may carry over
   * @param otherName a file in the same directory that counts as replaced if the name is free; may
   *     be empty
   */
  public WholeFiles keepingPermissions(int modeMask, String otherName) {
    var keep = KeepPermissions.newBuilder().setModeMask(modeMask).setOtherName(otherName);
    return with(options.toBuilder().setKeep(keep));
  }

  /**
   * Returns a view in which finding, opening and listing never follow a symbolic link, and fail
   * with EACCES outside a directory. Use it on one thread for one task: it remembers directories.
   *
   * @param path the prefix that stands for the directory in the paths of later calls
   * @param directory its inode
   */
  public WholeFiles readingBeneath(String path, long directory) {
    return new WholeFiles(
        client,
        Optional.of(new Subtree(client.metadata(), path, directory)),
        options,
        expectedOverwrites);
  }

  /**
   * Returns a view in which publishing fails with ESTALE once a second file, such as a lock file,
   * has been removed.
   *
   * @param inode of the second file; 0 requires nothing
   */
  public WholeFiles publishingWhileLinked(long inode) {
    return with(options.toBuilder().setWhileLinked(inode));
  }

  /**
   * Returns a view in which publishing fails with EEXIST while a second path leads to a regular
   * file.
   */
  public WholeFiles publishingUnlessFileAt(String path) throws IOException {
    return with(options.toBuilder().setUnlessFile(MetadataClient.location(path)));
  }

  /**
   * Returns a view in which an unnamed file gets the time of its publication as its modification
   * time.
   */
  public WholeFiles publishingWithCurrentTime() {
    return with(options.toBuilder().setTouch(true));
  }

  private WholeFiles with(Publish.Builder changed) {
    return new WholeFiles(client, subtree, changed.build(), expectedOverwrites);
  }

  /**
   * Returns a view in which {@link Condition.Unchanged} also requires this {@link #overwrites}
   * count, and so detects a write that kept the size and the modification time.
   */
  public WholeFiles expectingOverwrites(long count) {
    return new WholeFiles(client, subtree, options, OptionalLong.of(count));
  }

  /**
   * Returns how often bytes of a regular file were overwritten or removed. While the count stays
   * the same, the file has only been appended to.
   *
   * @param xattrs the result of a call that requested {@link #OVERWRITES}
   */
  public static long overwrites(Map<String, byte[]> xattrs) {
    byte[] count = xattrs.get(OVERWRITES);
    return count == null ? 0 : Long.parseLong(new String(count, US_ASCII));
  }

  /**
   * Returns a time since which a path has led to the same contents. Unlike the modification time,
   * it cannot be set back. It also advances when the file or a directory above it is renamed,
   * linked, cloned or restored.
   *
   * @param xattrs the result of a call that requested {@link #ARRIVED} for a path
   * @return empty if the call did not request it
   */
  public static Optional<Instant> arrived(Map<String, byte[]> xattrs) {
    return Optional.ofNullable(xattrs.get(ARRIVED))
        .map(millis -> Instant.ofEpochMilli(Long.parseLong(new String(millis, US_ASCII))));
  }

  private Location entry(String path) throws IOException {
    return subtree.isPresent() ? subtree.get().entry(path) : MetadataClient.location(path);
  }

  /** What must have a name for something to be done to it. */
  public sealed interface Condition {
    /** Whatever has it, or nothing. */
    record Anything() implements Condition {}

    /** Nothing has it. */
    record Nothing() implements Condition {}

    /** This file, and nobody wrote to it since. */
    record Unchanged(FileStat file) implements Condition {}
  }

  public static final Condition ANYTHING = new Condition.Anything();
  public static final Condition NOTHING = new Condition.Nothing();

  /** A name in a directory, empty for what a path led to. */
  public record Described(String name, FileStat stat, Map<String, byte[]> xattrs) {}

  /** A file that is open to be read, and what it was then. */
  public record Opened(SandFile file, Map<String, byte[]> xattrs) {}

  /** Some entries of a directory; see {@link DirectoryPage}. */
  public record Page(List<Described> entries, boolean more) {}

  /** What a path names, if there is anything. A link at its end is followed. */
  public Optional<Described> find(String path, String... xattrs) throws IOException {
    return find(path, false, xattrs);
  }

  /** As {@link #find}, but returns a link at the end of the path itself. */
  public Optional<Described> findNoFollow(String path, String... xattrs) throws IOException {
    return find(path, true, xattrs);
  }

  private Optional<Described> find(String path, boolean noFollow, String[] xattrs)
      throws IOException {
    Lookup.Builder op = Lookup.newBuilder().setNoFollow(noFollow || subtree.isPresent());
    return Attempts.get(
        () -> lookup(op.setLocation(entry(path)), xattrs), Errno.ENOENT, Errno.ENOTDIR);
  }

  /**
   * Returns those paths that lead to a regular file, or to something that the caller may not read,
   * all at one point in time. Follows symbolic links.
   *
   * @param paths 1 to 256
   */
  public List<String> possibleFiles(List<String> paths) throws IOException {
    LookupRanges.Builder op = LookupRanges.newBuilder();
    for (String path : paths) {
      op.addRangesBuilder().setLocation(entry(path));
    }
    Answer answer = client.metadata().query(Query.newBuilder().setLookupRanges(op));
    return IntStream.range(0, paths.size())
        .filter(
            i ->
                !answer.getFiles(i).hasFault()
                    || answer.getFiles(i).getFault().getErrno() == Errno.EACCES)
        .mapToObj(paths::get)
        .toList();
  }

  /** Returns the current committed attributes of an open file. */
  public Described describe(SandFile file, String... xattrs) throws IOException {
    return lookup(Lookup.newBuilder().setInode(file.inode()), xattrs);
  }

  private Described lookup(Lookup.Builder op, String[] xattrs) throws IOException {
    Answer answer =
        client.metadata().query(Query.newBuilder().setLookup(op.addAllXattrs(stored(xattrs))));
    return described("", answer.getAttributes(), answer.getXattrsList(), xattrs);
  }

  /** Opens a file to read it; a small one's bytes come with the answer. */
  public Opened open(String path, String... xattrs) throws IOException {
    AtomicReference<Answer> found = new AtomicReference<>();
    EnumSet<OpenFlag> flags = EnumSet.of(OpenFlag.O_RDONLY, OpenFlag.O_AS_OPENED);
    subtree.ifPresent(_ -> flags.add(OpenFlag.O_NOFOLLOW));
    SandFile file =
        client.opener.openWithContents(
            client.metadata(), entry(path), flags, false, stored(xattrs), found::set);
    Answer answer = requireNonNull(found.get());
    return new Opened(file, map(answer.getAttributes(), answer.getXattrsList(), xattrs));
  }

  /** A page of a directory; see {@link SandstoreClient#readdir(String, String, int)}. */
  public Page list(String path, String after, int limit, String... xattrs) throws IOException {
    ReadDirectory op =
        ReadDirectory.newBuilder()
            .setLocation(
                subtree.isPresent() ? subtree.get().directory(path) : MetadataClient.location(path))
            .setAfter(after)
            .setLimit(limit)
            .addAllXattrs(stored(xattrs))
            .build();
    Answer answer = client.metadata().query(Query.newBuilder().setReadDirectory(op));
    List<Described> entries = new ArrayList<>();
    for (DirectoryEntry entry : answer.getEntriesList()) {
      entries.add(described(entry.getName(), entry.getAttributes(), entry.getXattrsList(), xattrs));
    }
    return new Page(entries, answer.getMore());
  }

  /** Returns the requested names that the cluster stores. */
  private static List<String> stored(String[] requested) {
    List<String> names = new ArrayList<>(List.of(requested));
    names.removeIf(OVERWRITES::equals);
    return names;
  }

  private static Described described(
      String name, Attributes file, List<Xattr> stored, String[] requested) {
    return new Described(name, FromWire.stat(file), map(file, stored, requested));
  }

  private static Map<String, byte[]> map(Attributes file, List<Xattr> stored, String[] requested) {
    Map<String, byte[]> xattrs = new HashMap<>();
    stored.forEach(xattr -> xattrs.put(xattr.getName(), xattr.getValue().toByteArray()));
    if (file.getOverwrites() != 0 && List.of(requested).contains(OVERWRITES)) {
      xattrs.put(OVERWRITES, Long.toString(file.getOverwrites()).getBytes(US_ASCII));
    }
    return Map.copyOf(xattrs);
  }

  /**
   * Creates a file of these bytes with one command, replacing any file of that name. Concurrent
   * calls share a block and a commit.
   *
   * @param bytes at most {@link #SHARED_BYTES_MAX}
   * @param mode permission bits
   * @throws PosixException EEXIST or ENOENT if the condition does not hold, ENOENT also without the
   *     directory, EISDIR if one has the name
   */
  public FileStat publish(
      String path, byte[] bytes, int mode, Map<String, byte[]> xattrs, Condition condition)
      throws IOException {
    return publish(MetadataClient.location(path), bytes, mode, xattrs, condition);
  }

  /** Like the method for a path, relative to any directory. Not a stable API. */
  public FileStat publish(
      Location to, byte[] bytes, int mode, Map<String, byte[]> xattrs, Condition condition)
      throws IOException {
    if (bytes.length > SHARED_BYTES_MAX) {
      throw new PosixException(
          Errno.EINVAL,
          "cannot publish %d bytes at once: the limit is %d"
              .formatted(bytes.length, SHARED_BYTES_MAX));
    }
    return publish(
        Publish.newBuilder()
            .setData(ByteString.copyFrom(bytes))
            .setMode(client.metadata().applyUmask(mode)),
        to,
        xattrs,
        condition);
  }

  /**
   * Starts the contents of a new file. Not a stable API.
   *
   * @param memory the draft uses its remaining bytes until it is closed
   * @return empty if the cluster is below feature level 13
   */
  public Optional<FileDraft> draft(ByteBuffer memory) throws IOException {
    return client.level.includes(ClusterLevel.RELEASE_0_6)
        ? Optional.of(
            new FileDraft(client.host, client.cluster, client.config.blockBytes(), memory))
        : Optional.empty();
  }

  /**
   * Like the method for an array, with a commit of its own. After a rejection other than EDQUOT,
   * the draft can be published again. Not a stable API.
   */
  public FileStat publish(
      String path, FileDraft draft, int mode, Map<String, byte[]> xattrs, Condition condition)
      throws IOException {
    Publish.Builder op =
        Publish.newBuilder()
            .addAllExtents(draft.finish())
            .setMode(client.metadata().applyUmask(mode));
    return publish(op, MetadataClient.location(path), xattrs, condition);
  }

  /**
   * Gives an open file a name, as {@link #publish(String, byte[], int, Map, Condition)} does; what
   * was written to the handle is durable first. One that has attributes already gets no others.
   */
  public FileStat publish(
      SandFile file, String path, Map<String, byte[]> xattrs, Condition condition)
      throws IOException {
    return publish(file, MetadataClient.location(path), xattrs, condition);
  }

  /** Like the method for a path, relative to any directory. Not a stable API. */
  public FileStat publish(
      SandFile file, Location to, Map<String, byte[]> xattrs, Condition condition)
      throws IOException {
    file.fsync();
    FileStat published =
        publish(Publish.newBuilder().setInode(file.inode()), to, xattrs, condition);
    file.writer.setNameless(false);
    return published;
  }

  private FileStat publish(
      Publish.Builder op, Location to, Map<String, byte[]> xattrs, Condition condition)
      throws IOException {
    op.setTo(to).mergeFrom(options);
    xattrs.forEach(
        (name, value) ->
            op.addXattrs(Xattr.newBuilder().setName(name).setValue(ByteString.copyFrom(value))));
    expected(condition).ifPresent(op::setExpected);
    return FromWire.stat(send(op).getAttributes());
  }

  private Outcome send(Publish.Builder op) throws IOException {
    return op.getInode() == 0 && op.getExtentsCount() == 0
        ? client.groupCommit.publish(client.metadata(), op.build())
        : client.metadata().mutate(Command.newBuilder().setPublish(op));
  }

  /**
   * Takes a name from a file.
   *
   * @throws PosixException as of {@link #publish(String, byte[], int, Map, Condition)}
   */
  public void unlink(String path, Condition condition) throws IOException {
    Unlink.Builder op = Unlink.newBuilder().setLocation(MetadataClient.location(path));
    expected(condition).ifPresent(op::setExpected);
    client.metadata().mutate(Command.newBuilder().setUnlink(op));
  }

  /**
   * Renames a regular file. Unlike rename(2), it also removes the old name if the new one is a hard
   * link to the same file.
   *
   * @throws PosixException as {@link SandstoreClient#rename}; EEXIST if the source is no regular
   *     file, or if the target exists and must not be replaced
   */
  public void move(String from, String to, boolean replace) throws IOException {
    Rename.Builder op =
        Rename.newBuilder()
            .setFrom(MetadataClient.location(from))
            .setTo(MetadataClient.location(to))
            .setNoReplace(!replace)
            .setOnlyFile(true);
    client.metadata().mutate(Command.newBuilder().setRename(op));
  }

  private Optional<Expected> expected(Condition condition) {
    return switch (condition) {
      case Condition.Anything() -> Optional.empty();
      case Condition.Nothing() -> Optional.of(Expected.getDefaultInstance());
      case Condition.Unchanged(FileStat file) -> {
        Expected.Builder expected =
            Expected.newBuilder()
                .setInode(file.inode())
                .setSize(file.size())
                .setMtimeMs(file.mtimeMs())
                .setMtimeNs(file.mtimeNs());
        expectedOverwrites.ifPresent(expected::setOverwrites);
        yield Optional.of(expected.build());
      }
    };
  }
}
