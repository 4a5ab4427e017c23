package io.sandstore.client;

import io.sandstore.client.internal.cache.CacheSession;
import io.sandstore.client.internal.cache.CacheStore;
import io.sandstore.client.internal.cache.CachedInode;
import io.sandstore.client.internal.cache.CachedQueries;
import io.sandstore.client.internal.cache.ListingPrefetcher;
import io.sandstore.client.internal.io.FilePrefetcher;
import io.sandstore.client.internal.io.ReadPieces;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.writeback.WriteBackCache;
import io.sandstore.host.Clock;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * A coherent cache for programs that address files by inode, as a mount does. Once it is enabled, a
 * client caches names, missing names, attributes, permissions, symbolic links, layouts and the
 * absence of extended attributes. Another client's change waits until this client has dropped what
 * it affects, or for at most one lease period, so every call still sees all completed changes.
 *
 * <p>Until one of its own commands returns, this client may still see the files and names that the
 * command changes as they were before.
 *
 * <p>Only queries by inode, or by one name in a directory, are served from the cache. A cluster
 * that grants no directory leases serves all. Listings and small files are prefetched for a program
 * that works through a tree. Thread-safe.
 */
public final class InodeCache {

  /**
   * Keeps a further cache, such as the kernel's, coherent. Other clients wait while a method runs,
   * and the leases are lost if it takes more than about 300 ms.
   */
  public interface Listener {

    Listener NONE = new Listener() {};

    /**
     * Another client is about to change these inodes.
     *
     * @param directories those of them that move, are removed or get other permissions
     */
    default void invalidate(List<Long> inodes, List<Long> directories)
        throws InterruptedException {}

    /** No more invalidations will arrive for these directories and their entries. */
    default void release(List<Long> directories) throws InterruptedException {}

    /** No more invalidations will arrive for anything that was leased before this call. */
    default void awaitExpiry() throws InterruptedException {}
  }

  /**
   * An inode at one moment.
   *
   * @param holeBytes the part of a file's size that no block stores
   * @param version changes whenever a file's content does; 0 if it is not known
   */
  public record Inode(FileStat stat, long holeBytes, long version) {

    private static Inode of(Answer answer, long version) {
      return new Inode(FromWire.stat(answer.getAttributes()), answer.getHoleBytes(), version);
    }
  }

  private static final int PAGE = 1000;

  private final Clock clock;
  private final MetadataClient metadata;
  private final CacheSession session;
  private final ReadPieces smallReads;

  private final ListingPrefetcher listings;
  private final FilePrefetcher files;

  private InodeCache(SandstoreClient client) {
    this.clock = client.host.clock();
    this.metadata = client.metadata();
    this.session = client.cache;
    this.smallReads = new ReadPieces(client.cluster);
    this.listings = new ListingPrefetcher(clock, session);
    this.files = new FilePrefetcher(client.host, client.cluster, session, smallReads);
  }

  /**
   * Enables caching for a client and all its identities, until the client is closed.
   *
   * @throws IllegalStateException if it is already enabled
   */
  public static InodeCache enable(SandstoreClient client, Listener listener) {
    return enable(client, listener, CacheStore.WEIGHT_MAX);
  }

  /**
   * As {@link #enable(SandstoreClient, Listener)}.
   *
   * @param capacity the most inodes, extents and names to cache; a small file has one of each
   */
  public static InodeCache enable(SandstoreClient client, Listener listener, int capacity) {
    if (capacity < 1) {
      throw new IllegalArgumentException("the capacity must be at least 1, not " + capacity);
    }
    client.cache.enable(
        new CacheSession.Listener() {
          @Override
          public void invalidate(List<Long> inodes, List<Long> directories)
              throws InterruptedException {
            listener.invalidate(inodes, directories);
          }

          @Override
          public void release(List<Long> directories) throws InterruptedException {
            listener.release(directories);
          }

          @Override
          public void awaitExpiry() throws InterruptedException {
            listener.awaitExpiry();
          }
        },
        capacity);
    return new InodeCache(client);
  }

  /**
   * Names the directory at which all lookups start, so that write-back can show whole paths. Call
   * this after enabling write-back.
   */
  public void setTop(long directory, String path) {
    WriteBackCache writeBack = metadata.writeBack();
    if (writeBack != null) {
      writeBack.setTop(directory, path);
    }
  }

  /** Looks up one name for a caller, without following a symbolic link. */
  public Inode lookup(SandstoreClient caller, long directory, String name) throws IOException {
    Location location = MetadataClient.location(directory, name);
    Inode found = lookup(caller, location);
    WriteBackCache writeBack = metadata.writeBack();
    if (writeBack != null && (writeBack.defersAll() || found.stat().isDirectory())) {
      writeBack.found(found.stat().inode(), location);
    }
    return found;
  }

  private Inode lookup(SandstoreClient caller, Location location) throws IOException {
    long directory = location.getBase();
    Query query =
        Query.newBuilder()
            .setLookup(Lookup.newBuilder().setLocation(location).setNoFollow(true))
            .build();
    MetadataClient source = caller.metadata();
    Answer found =
        listings.get(
            source,
            directory,
            location.getPath(),
            () -> source.cached(query, PosixException::withoutTrace),
            () -> lookupMissed(caller, directory, query));
    return Inode.of(found, 0);
  }

  private Answer lookupMissed(SandstoreClient caller, long directory, Query query)
      throws IOException {
    Optional<String> after =
        session.read(Duration.ZERO, store -> store.countMiss(directory).orElse(null));
    if (after.isPresent()) {
      // A caller that may not list the directory may still be allowed to search it.
      Attempts.run(
          () -> caller.metadata().readdir(MetadataClient.location(directory), after.get(), PAGE),
          Errno.EACCES);
    }
    return caller.metadata().query(query.toBuilder());
  }

  /**
   * Serves a file's repeated reads of less than 64 KiB from memory, without a request while its
   * layout is leased. All files share a sixteenth of the heap, between 8 and 64 MiB. A small file
   * that is written through this handle enters it too. Reading several small files prefetches their
   * neighbors, into at most 48 MiB more. Call this before the first read or write.
   */
  public void cacheSmallReads(SandFile file) {
    file.useSmallReadCache(smallReads);
    file.reader.usePrefetcher(files);
  }

  /** Returns the clock by which leases are measured. */
  public Clock clock() {
    return clock;
  }

  public Inode stat(long inode) throws IOException {
    return Inode.of(
        metadata.query(Query.newBuilder().setLookup(Lookup.newBuilder().setInode(inode))), 0);
  }

  /** As {@link #stat}, for a regular file and with its version. */
  public Inode statWithVersion(long inode) throws IOException {
    Optional<Inode> cached = leased(inode, Duration.ZERO).filter(found -> found.version != 0);
    if (cached.isPresent()) {
      session.reportRead(inode);
      return cached.get();
    }
    Answer layout = metadata.wholeLayout(inode);
    return Inode.of(layout, CachedInode.versionOf(layout));
  }

  /**
   * Returns a page of a directory. The entries' attributes may have only the inode and the type.
   */
  public DirectoryPage list(SandstoreClient caller, long directory, String after)
      throws IOException {
    return page(caller.metadata(), directory, after, PAGE, false);
  }

  /** As {@link #list}, with all attributes. The limit is clamped to between 1 and 1,000 entries. */
  public DirectoryPage listWithAttributes(
      SandstoreClient caller, long directory, String after, int limit) throws IOException {
    return page(caller.metadata(), directory, after, Math.clamp(limit, 1, PAGE), true);
  }

  private DirectoryPage page(
      MetadataClient caller, long directory, String after, int limit, boolean withAttributes)
      throws IOException {
    IoCall<Optional<DirectoryPage>> cached =
        () ->
            caller.readCache(
                Duration.ZERO,
                view ->
                    CachedQueries.page(
                        view, directory, caller.credentials(), after, limit, withAttributes));
    IoCall<DirectoryPage> remote =
        () -> caller.readdir(MetadataClient.location(directory), after, limit);
    if (after.isEmpty()) {
      return listings.get(caller, directory, "", cached, remote);
    }
    Optional<DirectoryPage> page = cached.run();
    return page.isPresent() ? page.get() : remote.run();
  }

  /**
   * Returns an inode if it is cached and its lease lasts at least this long. Within that time the
   * {@link Listener} is called before another client changes it.
   */
  public Optional<Inode> leased(long inode, Duration atLeast) {
    return metadata.readCache(
        atLeast,
        store -> {
          CachedInode cached = store.inode(inode);
          return cached == null ? null : Inode.of(cached.answer(), cached.version());
        });
  }

  /**
   * Returns true if a name is cached with this inode, under a lease that lasts at least this long.
   */
  public boolean isLeased(long directory, String name, long inode, Duration atLeast) {
    return metadata
        .readCache(
            atLeast,
            view ->
                view.inode(directory) == null || view.inode(inode) == null
                    ? null
                    : view.find(directory, name))
        .filter(target -> target.inode() == inode)
        .isPresent();
  }
}
