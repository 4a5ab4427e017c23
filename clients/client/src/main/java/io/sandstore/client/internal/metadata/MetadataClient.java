package io.sandstore.client.internal.metadata;

import static io.sandstore.rpc.internal.Waits.interrupted;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.cache.CacheSession;
import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.client.internal.cache.CachedQueries;
import io.sandstore.client.internal.cache.ListingPrefetcher;
import io.sandstore.client.internal.commit.Requester;
import io.sandstore.client.internal.session.Fence;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.writeback.WriteBackCache;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Access;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Header;
import io.sandstore.wire.Layout;
import io.sandstore.wire.Link;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadDirectory;
import io.sandstore.wire.ReadLink;
import io.sandstore.wire.ReadTree;
import io.sandstore.wire.SetAttributes;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Sends namespace queries and commands on behalf of one identity. It adds the credentials, applies
 * the umask and keeps the metadata cache consistent with its own commands. Thread-safe.
 *
 * <p>{@code SandstoreClient} documents the semantics of each operation.
 */
public final class MetadataClient implements Requester, ListingPrefetcher.Source {

  /** The largest file whose contents {@link #lookupWithContents} returns. */
  private static final int CONTENTS_BYTES_MAX = 128 << 10;

  private static final int PAGE_MAX = 1000;
  private static final long TREE_HEAP_BYTES_MAX = 64 << 20;

  private final Clock clock;
  private final ClusterClient cluster;
  private final Session session;
  private final CacheSession cache;
  private final Supplier<@Nullable WriteBackCache> enabledWriteBack;
  private final Optional<Credentials> credentials;
  private final int umask;

  /**
   * @param enabledWriteBack supplies null until write-back is enabled
   */
  public MetadataClient(
      Clock clock,
      ClusterClient cluster,
      Session session,
      CacheSession cache,
      Supplier<@Nullable WriteBackCache> enabledWriteBack,
      Optional<Credentials> credentials,
      int umask) {
    this.clock = clock;
    this.cluster = cluster;
    this.session = session;
    this.cache = cache;
    this.enabledWriteBack = enabledWriteBack;
    this.credentials = credentials;
    this.umask = umask;
  }

  /** Returns a client for another identity that shares this one's session and caches. */
  public MetadataClient as(Credentials otherCredentials, int otherUmask) {
    return new MetadataClient(
        clock,
        cluster,
        session,
        cache,
        enabledWriteBack,
        Optional.of(otherCredentials),
        otherUmask);
  }

  /** Returns a client with the identity of one that belongs to another cluster. */
  public MetadataClient as(MetadataClient other) {
    return other.credentials.map(who -> as(who, other.umask)).orElse(this);
  }

  @Override
  public Optional<Credentials> credentials() {
    return credentials;
  }

  /** Returns null until write-back is enabled. */
  public @Nullable WriteBackCache writeBack() {
    return enabledWriteBack.get();
  }

  /** Returns true if a flush may return before its data is committed. */
  public boolean writesBack() {
    WriteBackCache writeBack = enabledWriteBack.get();
    return writeBack != null && writeBack.defersAll();
  }

  public int applyUmask(int mode) {
    return mode & ~umask;
  }

  public static Location location(String path) {
    return Location.newBuilder().setPath(path).build();
  }

  // --- Queries ---

  @Override
  public FileStat lookup(Lookup.Builder op) throws IOException {
    return FromWire.stat(query(Query.newBuilder().setLookup(op)).getAttributes());
  }

  /**
   * Looks up a file for reading. The payload of the response is the file's contents if it is small.
   * The caller must close the response.
   *
   * @param xattrs names of the extended attributes to return as well
   * @param lease whether to request a lease on the file
   */
  public Frame lookupWithContents(
      Location location, boolean noFollow, List<String> xattrs, boolean lease) throws IOException {
    // For 1 byte, the node returns the first extent but no contents, which may be in the cache.
    boolean hasCache = cluster.cachedReads().isPresent();
    Frame response =
        lookupWithContents(location, noFollow, xattrs, lease, hasCache ? 1 : CONTENTS_BYTES_MAX);
    return hasCache || !lease ? cluster.withContents(response, CONTENTS_BYTES_MAX) : response;
  }

  private Frame lookupWithContents(
      Location location, boolean noFollow, List<String> xattrs, boolean lease, int bytesMax)
      throws IOException {
    Lookup.Builder op =
        Lookup.newBuilder()
            .setLocation(location)
            .setNoFollow(noFollow)
            .setMask(CacheView.READ)
            .addAllXattrs(xattrs);
    Ask.Builder ask =
        Ask.newBuilder().setQuery(Query.newBuilder().setLookup(op)).setFirstBytes(bytesMax);
    WriteBackCache writeBack = enabledWriteBack.get();
    if (writeBack != null) {
      writeBack.drain();
    }
    try {
      Header.Builder request = prepare(ask);
      Frame response =
          lease
              ? cache.lease(request, cluster.deadline())
              : cluster.ask(request, cluster.deadline());
      if (response.header().getAnswer().hasFault()) {
        response.close();
      }
      Responses.check(response.header().getAnswer());
      return response;
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  /**
   * Returns the inode of a directory.
   *
   * @throws PosixException ENOTDIR for another file type, ELOOP for a symbolic link
   */
  public long lookupDirectory(Location location, boolean noFollow) throws IOException {
    FileStat stat = lookup(Lookup.newBuilder().setLocation(location).setNoFollow(noFollow));
    if (stat.isSymlink()) {
      throw new PosixException(
          Errno.ELOOP, "cannot open directory: " + location.getPath() + " is a symbolic link");
    }
    requireDirectory(location.getPath(), stat);
    return stat.inode();
  }

  public static void requireDirectory(String name, FileStat stat) throws PosixException {
    if (!stat.isDirectory()) {
      throw new PosixException(
          Errno.ENOTDIR,
          "cannot open directory: %s is not a directory (its type is %s)"
              .formatted(name, stat.type()));
    }
  }

  public FileStat access(Access.Builder op) throws IOException {
    return FromWire.stat(query(Query.newBuilder().setAccess(op)).getAttributes());
  }

  public String readlink(ReadLink.Builder op) throws IOException {
    return query(Query.newBuilder().setReadLink(op)).getTarget();
  }

  public DirectoryPage readdir(Location location, String after, int limit) throws IOException {
    return FromWire.page(query(listing(location, after, limit)));
  }

  /** Returns a page of a directory, from the metadata cache if its listing is or can be leased. */
  public DirectoryPage readdirCached(long inode, String after, int limit) throws IOException {
    int count = limit <= 0 ? PAGE_MAX : Math.min(limit, PAGE_MAX);
    if (cluster.isForReaders()) { // Such a cluster allows no local changes.
      Optional<DirectoryPage> cached =
          cache.read(
              Duration.ZERO,
              store -> CachedQueries.page(store, inode, credentials, after, count, true));
      if (cached.isPresent()) {
        return cached.get();
      }
    }
    if (cache.isEnabled() || !after.isEmpty() || !cache.policy().leasesListing(inode)) {
      return readdir(location(inode), after, limit);
    }
    DirectoryPage all = FromWire.page(queryAndLease(listing(location(inode), "", 0)));
    return all.entries().size() <= count
        ? all
        : new DirectoryPage(all.entries().subList(0, count), true);
  }

  public static Location location(long directory, String path) {
    return Location.newBuilder().setBase(directory).setPath(path).build();
  }

  /** Returns the location of an inode itself. */
  public static Location location(long inode) {
    return Location.newBuilder().setBase(inode).build();
  }

  private static Query.Builder listing(Location location, String after, int limit) {
    return Query.newBuilder()
        .setReadDirectory(
            ReadDirectory.newBuilder().setLocation(location).setAfter(after).setLimit(limit));
  }

  /** Returns the layout of a file, or its first part if the response has {@code more} set. */
  public Answer wholeLayout(long inode) throws IOException {
    return query(wholeLayoutQuery(inode));
  }

  public static Query.Builder wholeLayoutQuery(long inode) {
    return Query.newBuilder()
        .setLayout(Layout.newBuilder().setInode(inode).setLength(Long.MAX_VALUE));
  }

  /** Sends a query for a whole layout or listing, and caches the answer if it gets a lease. */
  public Answer queryAndLease(Query.Builder query) throws IOException {
    if (cache.isEnabled()) {
      return query(query);
    }
    try (Frame response =
        cache.lease(prepare(Ask.newBuilder().setQuery(query)), cluster.deadline())) {
      return Responses.check(response.header().getAnswer());
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  public Answer query(Query.Builder query) throws IOException {
    return Waits.interruptibly(() -> queryInterruptibly(query));
  }

  public Answer queryInterruptibly(Query.Builder query) throws IOException, InterruptedException {
    Query built = query.build();
    Optional<Answer> cached = cache.isEnabled() ? cached(built) : Optional.empty();
    if (cached.isPresent()) {
      return cached.get();
    }
    WriteBackCache writeBack = enabledWriteBack.get();
    if (writeBack == null) {
      return Responses.check(ask(built));
    }
    return Responses.check(writeBack.query(built, () -> Waits.interruptibly(() -> ask(built))));
  }

  /** Waits for no local change: the page is used only through the cache, which those overlay. */
  @Override
  public Answer prefetch(ReadTree query) throws IOException {
    Ask.Builder ask =
        Ask.newBuilder()
            .setQuery(Query.newBuilder().setReadTree(query))
            .setCache(CacheRequest.newBuilder().setPrefetch(true));
    return Waits.interruptibly(() -> cache.call(prepare(ask), cluster.deadline())).getAnswer();
  }

  /** Adds the credentials, and waits for commands whose outcome the query must reflect. */
  private Header.Builder prepare(Ask.Builder ask) throws IOException, InterruptedException {
    session.settle(cluster.deadline());
    credentials.ifPresent(ask::setCredentials);
    return Header.newBuilder().setAsk(ask);
  }

  private Answer ask(Query built) throws IOException, InterruptedException {
    Header.Builder request = prepare(Ask.newBuilder().setQuery(built));
    Header response =
        built.hasWatch()
            ? cluster.call(request, cluster.deadline())
            : cache.call(request, cluster.deadline());
    return response.getAnswer();
  }

  /** Returns a query's cached answer. Narrow leases cover only attributes and layouts by inode. */
  public Optional<Answer> cached(Query query) throws PosixException {
    return cached(query, PosixException::of);
  }

  /** Like {@link #cached(Query)}, with the function that creates a fault's exception. */
  public Optional<Answer> cached(Query query, Function<Fault, PosixException> failure)
      throws PosixException {
    Optional<Answer> answer =
        readCache(
            Duration.ZERO, view -> CachedQueries.answer(view, query, credentials, clock.nanos()));
    if (answer.isPresent() && answer.get().hasFault()) {
      throw failure.apply(answer.get().getFault());
    }
    return answer;
  }

  /** As {@link CacheSession#read}, with local changes applied. */
  public <T> Optional<T> readCache(Duration margin, Function<CacheView, @Nullable T> reader) {
    WriteBackCache writeBack = enabledWriteBack.get();
    if (writeBack != null) {
      return writeBack.read(margin, reader);
    }
    return cache.read(margin, reader::apply);
  }

  // --- Commands ---

  /** See {@link CacheSession#acceptsCompounds}. */
  public boolean acceptsCompounds() {
    return cache.acceptsCompounds();
  }

  /** Returns true if durable commands may be combined. With write-back, the journal does that. */
  public boolean combinesCommands() {
    return acceptsCompounds() && !writesBack();
  }

  /** Returns the fences of the calling thread. */
  public List<Fence> fences() {
    return session.fences();
  }

  /** Returns a file's fence and those of the calling thread. */
  public List<Fence> fences(Fence file) {
    return Stream.concat(Stream.of(file), fences().stream()).toList();
  }

  public FileStat setattr(SetAttributes.Builder op, AttributeChange change) throws IOException {
    return setattr(op, change, fences());
  }

  public FileStat setattr(SetAttributes.Builder op, AttributeChange change, List<Fence> fences)
      throws IOException {
    Command.Builder command = Command.newBuilder().setSetAttributes(withChange(op, change));
    return FromWire.stat(mutate(command, fences, null, 0).getAttributes());
  }

  /** Empties a file, locally if possible. The new handle must fail if that change is lost. */
  public FileStat truncateOnOpen(long inode) throws IOException {
    Command.Builder command =
        Command.newBuilder()
            .setSetAttributes(SetAttributes.newBuilder().setInode(inode).setSize(0));
    WriteBackCache writeBack = enabledWriteBack.get();
    Optional<Outcome> local =
        writeBack == null ? Optional.empty() : writeBack.complete(this, command.build(), fences());
    return FromWire.stat((local.isPresent() ? local.get() : mutate(command)).getAttributes());
  }

  public SetAttributes.Builder withChange(SetAttributes.Builder op, AttributeChange change) {
    change.mode().ifPresent(op::setMode);
    change.uid().ifPresent(op::setUid);
    change.gid().ifPresent(op::setGid);
    change.atimeMs().ifPresent(op::setAtimeMs);
    change.mtimeMs().ifPresent(op::setMtimeMs);
    change.atimeNs().ifPresent(op::setAtimeNs);
    change.mtimeNs().ifPresent(op::setMtimeNs);
    if (change.timesNow()) {
      // A cluster below feature level 3 supports only explicit timestamps.
      long now = clock.millis();
      op.setNowAtime(true).setNowMtime(true).setAtimeMs(now).setMtimeMs(now);
    }
    return op;
  }

  public void link(Location existing, Location name, boolean follow) throws IOException {
    mutate(
        Command.newBuilder()
            .setLink(Link.newBuilder().setFrom(existing).setTo(name).setFollow(follow)));
  }

  public FileStat link(long inode, Location name) throws IOException {
    return create(Command.newBuilder().setLink(Link.newBuilder().setInode(inode).setTo(name)));
  }

  /** Applies a command that creates an inode or a name, and returns the inode's attributes. */
  public FileStat create(Command.Builder command) throws IOException {
    return FromWire.stat(mutate(command).getAttributes());
  }

  /** Applies a command that copies a tree. The primary reserves its limit, so that starts small. */
  public Outcome copyTree(Command.Builder command) throws IOException {
    for (long bytes = TREE_HEAP_BYTES_MAX / 4; ; bytes = TREE_HEAP_BYTES_MAX) {
      try {
        return mutate(command.setHeapBytesMax(bytes));
      } catch (PosixException e) {
        if (e.errno() != Errno.E2BIG || bytes == TREE_HEAP_BYTES_MAX) {
          throw e;
        }
      }
    }
  }

  @Override
  public Outcome mutate(Command.Builder command) throws IOException {
    return mutate(command, fences(), null, 0);
  }

  /** Applies a command only while locks are held. If they were reclaimed, it is sent again. */
  public Outcome mutate(
      Command.Builder command, List<Fence> fences, HandoverState.@Nullable Open file, long bytes)
      throws IOException {
    WriteBackCache writeBack = enabledWriteBack.get();
    if (writeBack != null) {
      // A change of contents is local only through a handle, which fails if it is lost.
      boolean mustCommit =
          command.hasWrite() || command.hasAllocate() || command.getSetAttributes().hasSize();
      Optional<Outcome> local =
          mustCommit ? Optional.empty() : writeBack.complete(this, command.build(), fences);
      if (local.isPresent()) {
        return local.get();
      }
      if (fences.stream().anyMatch(Fence::isActive)) {
        writeBack.drain(); // A rejected change fails its fences.
      }
    }
    Deadline deadline = cluster.deadline();
    while (true) {
      long required = Session.ANY;
      for (Fence fence : fences) {
        long holder = fence.session(deadline);
        required = required == Session.ANY ? holder : required; // The first is the oldest.
      }
      try {
        return mutate(command, required, file, bytes, deadline);
      } catch (PosixException e) {
        if (required == Session.ANY || !Session.wasFencedOff(e) || deadline.passed()) {
          throw e;
        }
      }
    }
  }

  public Outcome mutate(Command.Builder command, long requiredSession, Deadline deadline)
      throws IOException {
    return mutate(command, requiredSession, null, 0, deadline);
  }

  /**
   * Applies a command exactly once.
   *
   * @param requiredSession the command fails unless it runs in this session; {@link Session#ANY}
   *     accepts any session
   * @param file the handover record of the file whose data the command commits, or null
   * @param bytes the number of that file's bytes that the command commits
   */
  public Outcome mutate(
      Command.Builder command,
      long requiredSession,
      HandoverState.@Nullable Open file,
      long bytes,
      Deadline deadline)
      throws IOException {
    WriteBackCache writeBack = enabledWriteBack.get();
    if (writeBack == null) {
      return commit(command, requiredSession, file, bytes, deadline);
    }
    return writeBack.send(
        this, command.build(), () -> commit(command, requiredSession, file, bytes, deadline));
  }

  @Override
  public Outcome commit(Command.Builder command, Deadline deadline) throws IOException {
    return commit(command, Session.ANY, null, 0, deadline);
  }

  private Outcome commit(
      Command.Builder command,
      long requiredSession,
      HandoverState.@Nullable Open file,
      long bytes,
      Deadline deadline)
      throws IOException {
    try {
      Mutate.Builder request = Mutate.newBuilder().setCommand(command);
      credentials.ifPresent(request::setCredentials);
      return session.apply(request, requiredSession, file, bytes, deadline);
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }
}
