package io.sandstore.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.shard.LineScanner;
import io.sandstore.client.internal.shard.ShardScanner;
import io.sandstore.client.internal.shard.ShardTables;
import io.sandstore.client.internal.shard.Table;
import io.sandstore.client.internal.shard.TarParser;
import io.sandstore.host.Deadline;
import io.sandstore.host.Logs;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Answer;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Layout;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * Stores shard indexes as files in a private directory, so that each version of a shard is scanned
 * once for all processes. A failure to read or write an index only causes a scan. Thread-safe.
 *
 * <p>An index has a hard link for each file version, and one for the blocks of the contents, which
 * copies, clones and snapshots share. The store acts with its client's permissions. A caller
 * reaches an index only through a shard that it has opened with its own.
 */
public final class ShardIndexStore {

  private static final Logger log = Logs.of(ShardIndexStore.class);

  /** The largest table of chunks. Users' quotas do not count it. */
  public static final int CHUNK_TABLE_BYTES_MAX = 1 << 20;

  private static final int FILE_BYTES_PER_CHUNK_TABLE_BYTE = 8;

  private static final String SUFFIX = "(-lines-[0-9]+|-chunks-[0-9a-f]{32}|)";
  private static final Pattern FILE_NAME =
      Pattern.compile("[0-9a-f]{16}-file-([0-9]{1,18})-[0-9]+-[0-9]+" + SUFFIX);
  private static final Pattern BLOCKS_NAME =
      Pattern.compile("[0-9a-f]{16}-blocks-[0-9a-f]{64}" + SUFFIX);

  private static final Pattern EXTERNAL_NAME = Pattern.compile("external-[0-9a-f]{64}");

  /** The store cannot tell when a file outside the cluster is deleted. */
  private static final Duration EXTERNAL_KEPT = Duration.ofDays(30);

  /** A larger table of samples is shared through the cache, which bounds its memory. */
  private static final int UNCACHED_BYTES_MAX = 1 << 20;

  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofSeconds(10);
  private static final Duration SWEEP_EVERY = Duration.ofMinutes(10);

  /** Users' quotas do not count indexes, so those of deleted shards must not pile up. */
  private static final long SWEEP_AFTER_BYTES = 256 << 20;

  private static final int ENTRIES_PER_PAGE = 1000;

  /** Receives the result for one shard of several. */
  public interface TableConsumer {
    void accept(int shard, ByteBuffer table) throws IOException;
  }

  private interface Decoder<T> {
    Optional<T> decode(TarParser.Source file, long size) throws IOException;
  }

  /** The bytes on which an index depends, and the end of its names. */
  private record Scope(long start, long end, String suffix) {
    static Scope ofTar(FileVersion shard) {
      return new Scope(0, shard.size(), "");
    }

    static Scope ofChunks(long size, String user) {
      String hash = HexFormat.of().formatHex(sha256().digest(user.getBytes(UTF_8)), 0, 16);
      return new Scope(0, size, "-chunks-" + hash);
    }

    static Scope ofLines(long start, long size) throws PosixException {
      if (start < 0 || start >= size || start % LineScanner.PART_BYTES != 0) {
        throw new PosixException(
            Errno.ERANGE,
            "start must be a multiple of %d below %d, not %d"
                .formatted(LineScanner.PART_BYTES, size, start));
      }
      return new Scope(
          LineScanner.firstByte(start), LineScanner.endByte(start, size), "-lines-" + start);
    }
  }

  private interface Liveness {
    boolean isNeeded(DirectoryEntry entry) throws IOException;
  }

  private final SandstoreClient client;
  private final String path;
  private final AtomicLong bytesSinceSweep = new AtomicLong();
  private volatile @Nullable SandDirectory verified;
  private volatile Deadline nextWrite;
  private volatile Deadline nextSweep;

  private ShardIndexStore(SandstoreClient client, String path) {
    this.client = client;
    this.path = path;
    nextWrite = client.host.clock().deadline(Duration.ZERO);
    nextSweep = client.host.clock().deadline(SWEEP_EVERY);
  }

  /**
   * Makes a client and all its views use a store. Sends no request.
   *
   * @param directory is created with the first index. An existing one is used only if it has mode
   *     700 and belongs to root, or to the user if the client is one
   */
  public static ShardIndexStore attach(SandstoreClient client, String directory) {
    ShardIndexStore store = new ShardIndexStore(client, directory);
    client.shardIndexes.loadWith(
        shard ->
            store.loadOrScan(shard, Scope.ofTar(shard.version()), () -> ShardIndex.scan(shard)));
    return store;
  }

  /**
   * Returns {@link ShardIndex#sampleTable}, usually without loading the rest of the index.
   *
   * @param shard just opened by {@link WholeFiles#open}
   * @param overwrites the count which that call returned
   */
  public ByteBuffer sampleTable(SandFile shard, long overwrites) throws IOException {
    PinnedFile pinned = PinnedFile.of(shard, overwrites);
    if (isWorthStoring(pinned)) {
      Optional<Table> stored = readSamples(name(pinned.version()));
      if (stored.isPresent()) {
        return stored.get().contents();
      }
      Optional<ShardIndex> cached = client.shardIndexes.find(pinned.version());
      if (cached.isPresent() && cached.get().sampleTable().remaining() <= UNCACHED_BYTES_MAX) {
        Optional<String> blocks = blocksName(pinned.version(), Scope.ofTar(pinned.version()));
        write(name(pinned.version()), blocks, cached.get()); // It failed earlier.
      }
    }
    return client.shardIndexes.get(pinned).sampleTable();
  }

  /**
   * Passes on the sample tables that are stored for these shards, in order and with few requests.
   * It skips the others, for which {@link #sampleTable} scans or reports an error.
   *
   * @param shards versions of files that the caller has opened
   */
  public void storedSampleTables(List<FileVersion> shards, TableConsumer consumer)
      throws IOException {
    SampleTableReader tables;
    try {
      tables =
          SampleTableReader.open(client, directory(), shards.stream().map(this::name).toList());
    } catch (IOException e) {
      forgetIfRemoved(e);
      log.debug("cannot read the shard indexes in {}: {}", path, e.getMessage());
      return;
    }
    try (tables) {
      tables.forEach(consumer);
    }
  }

  /**
   * As {@link ShardIndex#of(SandstoreClient, String)}, with the arguments of {@link #sampleTable}.
   */
  public ShardIndex index(SandFile shard, long overwrites) throws IOException {
    return client.shardIndexes.get(PinnedFile.of(shard, overwrites)).withMembers();
  }

  /**
   * Keeps the stored index of a copy for 30 days from its scan, also after the copy is deleted.
   *
   * @param original identifies a file outside the cluster and its contents, such as a URL with an
   *     ETag
   */
  public void keepFor(String original, FileVersion copy) {
    change(() -> Attempts.run(() -> replaceLink(name(copy), name(original)), Errno.ENOENT));
  }

  /** Returns the samples of an index from {@link #keepFor}. The caller checks permissions. */
  public Optional<ByteBuffer> sampleTableOf(String original) throws IOException {
    Optional<Table> stored = readSamples(name(original));
    return stored.isPresent() ? Optional.of(stored.get().contents()) : Optional.empty();
  }

  /**
   * Returns where the lines of one part of a text file start, in the format of
   * docs/reference/batches.md. The first two arguments are those of {@link #sampleTable}.
   *
   * @param start the part's offset
   * @throws PosixException ERANGE if no part starts there, or EINVAL if it has too many lines
   */
  public ByteBuffer lineTable(SandFile file, long overwrites, long start) throws IOException {
    PinnedFile text = PinnedFile.of(file, overwrites);
    long size = text.version().size();
    Scope scope = Scope.ofLines(start, size);
    IoCall<ShardIndex> scan =
        () -> {
          file.willRead(scope.start, scope.end);
          return new ShardIndex(LineScanner.scan(text::read, size, start));
        };
    return client
        .shardIndexes
        .get(List.of(text.version(), start), () -> loadOrScan(text, scope, scan))
        .sampleTable();
  }

  /**
   * As {@link #lineTable(SandFile, long, long)}, for a file outside the cluster. Its index is
   * stored for 30 days. The caller checks permissions.
   *
   * @param original as in {@link #keepFor}
   */
  public ByteBuffer lineTable(String original, TarReader.Source file, long size, long start)
      throws IOException {
    String name = name(original + "\n" + Scope.ofLines(start, size).suffix);
    IoCall<ShardIndex> loadOrScan =
        () -> {
          Optional<ShardIndex> stored = readIndex(name);
          if (stored.isPresent()) {
            return stored.get();
          }
          ShardIndex scanned = new ShardIndex(LineScanner.scan(file::read, size, start));
          write(name, Optional.empty(), scanned);
          return scanned;
        };
    return client.shardIndexes.get(name, loadOrScan).sampleTable();
  }

  /**
   * Returns the table that a user has stored for a file, or for one with the same blocks.
   *
   * @param file a version that the caller has opened
   */
  public Optional<ByteBuffer> chunkTable(FileVersion file, String user) throws IOException {
    Scope scope = Scope.ofChunks(file.size(), user);
    String name = name(file) + scope.suffix;
    Optional<ShardIndex> stored = readIndex(name);
    if (stored.isEmpty()) {
      stored = blocksName(file, scope).flatMap(blocks -> readShared(blocks, name));
    }
    return stored.isPresent() ? Optional.of(stored.get().sampleTable()) : Optional.empty();
  }

  /** The same for a file outside the cluster, which is identified as in {@link #keepFor}. */
  public Optional<ByteBuffer> chunkTable(String original, String user) throws IOException {
    return sampleTableOf(original + "\n" + Scope.ofChunks(0, user).suffix);
  }

  /**
   * Stores a table that a user's client has computed from a file. The store cannot verify it, so no
   * other user gets it.
   *
   * @throws PosixException EINVAL if the file is too small for this table
   */
  public void storeChunkTable(FileVersion file, String user, byte[] table) throws IOException {
    if (file.size() <= ShardScanner.BUFFER_BYTES
        || table.length > file.size() / FILE_BYTES_PER_CHUNK_TABLE_BYTE) {
      throw new PosixException(
          Errno.EINVAL,
          "a file needs over %d bytes, and %d times as many as its table, to have an index"
              .formatted(ShardScanner.BUFFER_BYTES, FILE_BYTES_PER_CHUNK_TABLE_BYTE));
    }
    Scope scope = Scope.ofChunks(file.size(), user);
    write(
        name(file) + scope.suffix, blocksName(file, scope), new ShardIndex(ShardTables.of(table)));
  }

  /** The same for a file outside the cluster. Its table is stored for 30 days. */
  public void storeChunkTable(String original, String user, byte[] table) {
    String name = name(original + "\n" + Scope.ofChunks(0, user).suffix);
    write(name, Optional.empty(), new ShardIndex(ShardTables.of(table)));
  }

  /** Reads the index of some blocks, and gives it the name of a file that has them. */
  private Optional<ShardIndex> readShared(String blocks, String name) {
    Optional<ShardIndex> shared = readIndex(blocks);
    if (shared.isPresent()) {
      change(() -> replaceLink(blocks, name));
    }
    return shared;
  }

  private Optional<ShardIndex> readIndex(String name) {
    return read(name, (file, size) -> Optional.of(new ShardIndex(ShardTables.decode(file, size))));
  }

  private Optional<Table> readSamples(String name) {
    return read(name, (file, size) -> ShardTables.decodeSamples(file, size, UNCACHED_BYTES_MAX));
  }

  /** A small shard takes one read. */
  private boolean isWorthStoring(PinnedFile shard) throws IOException {
    return shard.version().size() > ShardScanner.BUFFER_BYTES;
  }

  private ShardIndex loadOrScan(PinnedFile shard, Scope scope, IoCall<ShardIndex> scan)
      throws IOException {
    if (!isWorthStoring(shard)) {
      return scan.run();
    }
    String name = name(shard.version()) + scope.suffix;
    Optional<ShardIndex> stored = readIndex(name);
    if (stored.isPresent()) {
      return stored.get();
    }
    Optional<String> blocks = blocksName(shard.version(), scope);
    Optional<ShardIndex> shared = blocks.flatMap(each -> readShared(each, name));
    if (shared.isPresent()) {
      return shared.get();
    }
    ShardIndex scanned = scan.run();
    write(name, blocks, scanned);
    return scanned;
  }

  private <T> Optional<T> read(String name, Decoder<T> decoder) {
    var flags = EnumSet.of(OpenFlag.O_RDONLY, OpenFlag.O_NOFOLLOW);
    try (SandFile file = directory().open(name, flags, 0)) {
      PinnedFile index = PinnedFile.of(file, 0);
      return decoder.decode(index::read, index.version().size());
    } catch (IOException e) {
      forgetIfRemoved(e);
      log.debug("cannot read the shard index {}/{}: {}", path, name, e.getMessage());
      return Optional.empty();
    }
  }

  private void write(String name, Optional<String> blocks, ShardIndex index) {
    change(
        () -> {
          if (verified == null) {
            Attempts.run(() -> client.mkdir(path, 0700), Errno.EEXIST);
          }
          try (SandFile file = directory().createUnnamed(0600)) {
            for (ByteBuffer part : index.tables.encode()) {
              while (part.hasRemaining()) {
                file.write(part);
              }
            }
            directory().publish(name, file, WholeFiles.ANYTHING);
          }
          bytesSinceSweep.addAndGet(index.tables.storedBytes());
          if (blocks.isPresent()) {
            replaceLink(name, blocks.get());
          }
        });
  }

  /** The name may have a corrupt index, or get the same one from another process. */
  private void replaceLink(String existing, String name) throws IOException {
    SandDirectory directory = directory();
    IoTask link = () -> directory.link(existing, directory, name);
    if (!Attempts.run(link, Errno.EEXIST)) {
      Attempts.run(() -> directory.unlink(name), Errno.ENOENT);
      Attempts.run(link, Errno.EEXIST, Errno.ENOENT);
    }
  }

  private void change(IoTask task) {
    try {
      if (nextWrite.passed()) {
        task.run();
      }
    } catch (IOException e) {
      forgetIfRemoved(e);
      nextWrite = client.host.clock().deadline(PAUSE_AFTER_FAILURE);
      log.warn("cannot store shard indexes in {}; shards are scanned: {}", path, e.getMessage());
    }
  }

  private void forgetIfRemoved(IOException e) {
    if (e instanceof PosixException posix && posix.errno() == Errno.ESTALE) {
      verified = null;
    }
  }

  /** Later calls address the directory by its inode, so nothing can take its place. */
  private SandDirectory directory() throws IOException {
    SandDirectory known = verified;
    if (known != null) {
      return known;
    }
    FileStat found = client.lstat(path);
    // A user can enter a directory of this mode only if it is its own.
    if (!found.isDirectory()
        || (found.mode() & 077) != 0
        || (found.uid() != 0 && client.mayActForOthers())) {
      throw new PosixException(Errno.EPERM, "it must be a directory of root with mode 700");
    }
    SandDirectory directory = client.directory(found.inode());
    verified = directory;
    return directory;
  }

  private String name(FileVersion file) {
    return prefix() + "file-" + file.inode() + "-" + file.size() + "-" + file.overwrites();
  }

  private static String name(String original) {
    return "external-" + HexFormat.of().formatHex(sha256().digest(original.getBytes(UTF_8)));
  }

  /** A backup can bring the directory into a cluster where the numbers mean other files. */
  private String prefix() {
    return HexFormat.of().formatHex(sha256().digest(client.clusterId().getBytes(UTF_8)), 0, 8)
        + "-";
  }

  /** Returns a name from a version's extents, or empty if the version is gone. */
  private Optional<String> blocksName(FileVersion version, Scope scope) throws IOException {
    MessageDigest digest = sha256();
    ByteBuffer numbers = ByteBuffer.allocate(3 * Long.BYTES);
    digest.update(numbers.putLong(version.size()).flip());
    for (long offset = scope.start; ; ) {
      Layout op =
          Layout.newBuilder()
              .setInode(version.inode())
              .setOffset(offset)
              .setLength(scope.end - offset)
              .build();
      Optional<Answer> page = query(Query.newBuilder().setLayout(op));
      if (page.isEmpty() || !FileVersion.of(page.get().getAttributes()).equals(version)) {
        return Optional.empty();
      }
      for (Extent extent : page.get().getExtentsList()) {
        numbers.clear().putLong(extent.getOffset()).putLong(extent.getBlock());
        digest.update(numbers.putInt(extent.getBlockOffset()).putInt(extent.getLength()).flip());
        offset = extent.getOffset() + extent.getLength();
      }
      if (!page.get().getMore()) {
        String hash = HexFormat.of().formatHex(digest.digest());
        return Optional.of(prefix() + "blocks-" + hash + scope.suffix);
      }
    }
  }

  /** Returns empty if the file is gone. */
  private Optional<Answer> query(Query.Builder query) throws IOException {
    return Attempts.get(() -> client.metadata().query(query), Errno.ENOENT, Errno.ESTALE);
  }

  private static MessageDigest sha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }

  /**
   * Removes the indexes of shards that were changed or deleted, if 10 minutes have passed or 256
   * MiB were stored since the last time. Call it periodically.
   */
  public void sweepIfDue() throws IOException {
    if (!nextSweep.passed() && bytesSinceSweep.get() < SWEEP_AFTER_BYTES) {
      return;
    }
    nextSweep = client.host.clock().deadline(SWEEP_EVERY);
    bytesSinceSweep.set(0);
    verified = null;
    Attempts.run(
        () -> {
          sweep(FILE_NAME, this::isCurrent);
          long oldestMs = client.host.clock().millis() - EXTERNAL_KEPT.toMillis();
          sweep(EXTERNAL_NAME, entry -> entry.getAttributes().getMtimeMs() > oldestMs);
          sweep(BLOCKS_NAME, entry -> entry.getAttributes().getLinks() > 1);
        },
        Errno.ENOENT,
        Errno.EPERM,
        Errno.EACCES);
  }

  private boolean isCurrent(DirectoryEntry entry) throws IOException {
    Matcher name = FILE_NAME.matcher(entry.getName());
    Lookup.Builder op = Lookup.newBuilder();
    return name.matches()
        && query(Query.newBuilder().setLookup(op.setInode(Long.parseLong(name.group(1)))))
            .map(file -> name(FileVersion.of(file.getAttributes())) + name.group(2))
            .filter(entry.getName()::equals)
            .isPresent();
  }

  private void sweep(Pattern names, Liveness liveness) throws IOException {
    SandDirectory directory = directory();
    ReadDirectory.Builder op =
        ReadDirectory.newBuilder()
            .setLocation(MetadataClient.location(directory.inode(), ""))
            .setLimit(ENTRIES_PER_PAGE);
    Answer page;
    do {
      page = client.metadata().query(Query.newBuilder().setReadDirectory(op));
      for (DirectoryEntry entry : page.getEntriesList()) {
        // A user's client is denied the shards that it may no longer read.
        if (names.matcher(entry.getName()).matches()
            && !Attempts.get(() -> liveness.isNeeded(entry), Errno.EACCES).orElse(false)) {
          Attempts.run(() -> directory.unlink(entry.getName()), Errno.ENOENT);
        }
        op.setAfter(entry.getName());
      }
    } while (page.getMore());
  }
}
