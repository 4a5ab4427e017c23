package io.sandstore.client.internal.writeback;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.cache.CacheSession;
import io.sandstore.client.internal.cache.CacheStore;
import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.client.internal.cache.CachedInode;
import io.sandstore.client.internal.commit.Requester;
import io.sandstore.client.internal.session.Fence;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.client.internal.session.Session;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.ScopedLock;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.JournalEntry;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.WriteBackTerms;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Completes commands locally under exclusive leases, as {@code WriteBack} describes. Thread-safe.
 */
public final class WriteBackCache implements CacheSession.Owner {

  /** An open file or directory, which learns of each loss once. Needs no closing. Thread-safe. */
  public final class Descriptor {
    private final long inode;
    private final boolean isDirectory;
    private final @Nullable Credentials user;

    /** Guarded by the journal. */
    private long lossesSeen;

    private Descriptor(@Nullable Credentials user, long inode, boolean isDirectory) {
      this.user = user;
      this.inode = inode;
      this.isDirectory = isDirectory;
      this.lossesSeen = journal.losses();
    }

    /** Marks it as opened by a predecessor process, and so before every loss. */
    public void inherit() {
      synchronized (journal) {
        lossesSeen = 0;
      }
    }

    public void sync() throws IOException {
      journal.drain();
      synchronized (journal) {
        long earlier = lossesSeen;
        lossesSeen = journal.losses();
        journal.reports.reportToSync(user, inode, isDirectory, earlier);
      }
    }
  }

  /** What became of the attempt to complete a command locally. */
  private sealed interface Attempt {}

  private record Ready(Writer writer, LocalChange change) implements Attempt {}

  private record NeedsLease(long directory) implements Attempt {}

  private record NeedsCredit(QuotaCredits.Need need) implements Attempt {}

  private enum Obstacle implements Attempt {
    NO_RESERVATION,
    NO_ROOM,
    TOO_MANY_LEASES,
    NEEDS_CLUSTER
  }

  /** Enough for a rename's leases, and for a few turns at a full journal. */
  private static final int ATTEMPTS = 16;

  private final Host host;
  private final ClusterClient cluster;
  private final Session session;
  private final CacheSession cache;
  private final Journal journal;
  private final InodeReservation numbers;
  private final QuotaCredits credits;
  private final Tenures tenures;
  private final Requester client;
  private final ScopedLock closing = new ScopedLock();
  private final RecentPaths paths = new RecentPaths();
  private final NewFiles newFiles = new NewFiles();

  // Guarded by the journal.
  private final ExclusiveLeases leases;
  private final SequencedSet<Long> recentlyRead = new LinkedHashSet<>();

  /** The inodes that commands in flight change, with their count. The cache is stale for these. */
  private final Map<Long, Integer> changing = new HashMap<>();

  /** The commands in flight that may affect any local change. */
  private int barriers;

  private boolean closed;

  public WriteBackCache(
      Host host,
      ClusterClient cluster,
      Session session,
      CacheSession cache,
      Requester client,
      Journal journal) {
    this.client = client;
    this.host = host;
    this.cluster = cluster;
    this.session = session;
    this.cache = cache;
    this.journal = journal;
    this.numbers = new InodeReservation(host.clock(), cluster, journal);
    this.credits = new QuotaCredits(host.clock(), cluster, journal);
    this.leases = new ExclusiveLeases(host.clock());
    this.tenures = new Tenures(host, cluster, cache, journal, leases, credits, newFiles);
  }

  @Override
  public void recalled(long tenure) {
    host.threads().start("return exclusive leases", () -> tenures.endQuietly(tenure));
  }

  @Override
  public void drain() throws IOException {
    journal.drain();
  }

  /** Returns false if only the changes of new files complete before their commit. */
  public boolean defersAll() {
    return journal.deferral == Deferral.ALL;
  }

  /** Returns true if only new files are deferred, and this is one. */
  public boolean isNew(long inode) {
    return newFiles.contains(inode);
  }

  /** Returns true if a file is new, or a change of it may be pending. */
  public boolean isUnfinished(long inode) {
    if (defersAll()) {
      return false;
    }
    synchronized (journal) {
      return isNew(inode) || journal.overlay.has(inode) || journal.isReplaying();
    }
  }

  /** Makes a new file durable with all earlier changes. Its later changes are not deferred. */
  public void finish(long inode) throws IOException {
    boolean unfinished;
    synchronized (journal) {
      unfinished = isUnfinished(inode);
      newFiles.remove(inode);
    }
    if (unfinished) {
      journal.drain();
    }
  }

  /** See {@link Journal#hurry}. */
  public void hurry() {
    journal.hurry();
  }

  public NameClaims newClaims() {
    return new NameClaims(journal);
  }

  public void sync(long inode, boolean isDirectory) throws IOException {
    new Descriptor(null, inode, isDirectory).sync();
  }

  /** Returns the descriptor for a directory that a caller opens. A {@code SandFile} has its own. */
  public Descriptor openDirectory(Requester caller, long inode) {
    return new Descriptor(caller.credentials().orElse(null), inode, true);
  }

  public Descriptor open(Requester caller, FileStat file, boolean readable) {
    if (readable && defersAll()) {
      synchronized (journal) {
        recentlyRead.addLast(file.inode());
        if (recentlyRead.size() > LossRecord.CHANGES_MAX) {
          recentlyRead.removeFirst();
        }
      }
    }
    return new Descriptor(caller.credentials().orElse(null), file.inode(), file.isDirectory());
  }

  /** Records the path of the directory below which all changes are made. */
  public void setTop(long inode, String path) {
    paths.setTop(inode, path);
  }

  /** Records the name under which a caller has found or created an inode. */
  public void found(long inode, Location name) {
    paths.put(inode, name);
  }

  public void close() throws IOException {
    try (var _ = closing.hold()) {
      synchronized (journal) {
        if (closed) {
          return;
        }
        closed = true;
      }
      try {
        journal.drain();
        credits.release();
        numbers.release(client);
      } finally {
        journal.stop();
      }
    }
    synchronized (journal) {
      journal.reports.reportToClose();
    }
  }

  // --- Queries ---

  /** As {@link CacheSession#read}, with the local changes applied. */
  public <T> Optional<T> read(Duration margin, Function<CacheView, @Nullable T> reader) {
    synchronized (journal) {
      if (journal.isReplaying()) {
        return Optional.empty();
      }
      return journal.overlay.isEmpty()
          ? cache.read(margin, reader::apply)
          : cache.readUnder(
              leases.grant(),
              margin,
              store -> reader.apply(journal.overlay.over(store, leases.writers)));
    }
  }

  /** Sends a query that the cache cannot answer, after the changes on which it depends. */
  public Answer query(Query query, IoCall<Answer> remote) throws IOException {
    for (int i = 0; i < 2; i++) { // A batch that is committed meanwhile may outdate the answer.
      boolean clean;
      long settled;
      synchronized (journal) {
        clean = journal.overlay.isEmpty();
        settled = journal.settled();
        if (journal.isReplaying() || (!clean && journal.overlay.affects(query))) {
          break;
        }
      }
      Answer answer = remote.run();
      synchronized (journal) {
        if (!clean && journal.overlay.outdates(answer)) {
          break;
        }
        if (clean || settled == journal.settled()) {
          return answer;
        }
      }
    }
    journal.drain();
    return remote.run();
  }

  public Journal journal() {
    return journal;
  }

  /** Commits the pending changes if any of them is about this inode. */
  private void settle(long inode) throws IOException {
    synchronized (journal) {
      if (!journal.overlay.has(inode) && !journal.isReplaying()) {
        return;
      }
    }
    journal.drain();
  }

  // --- Commands ---

  /** Sends a command to the cluster, after all pending changes. */
  public Outcome send(Requester caller, Command command, IoCall<Outcome> remote)
      throws IOException {
    Footprint footprint;
    boolean isBarrier;
    synchronized (journal) {
      footprint =
          read(Duration.ZERO, view -> new Footprint(command, view))
              .orElseGet(() -> new Footprint(command, CacheView.EMPTY));
      footprint.inodes.forEach(inode -> changing.merge(inode, 1, Integer::sum));
      isBarrier = footprint.outdatesLeases || footprint.hasUnknownName;
      barriers += isBarrier ? 1 : 0;
    }
    try {
      journal.drain();
      if (!footprint.inodes.isEmpty() && !session.numbers().isRepeating()) {
        reportLoss(caller, command);
        if (journal.isPaused()) {
          long source = source(caller, command);
          synchronized (journal) {
            journal.reports.requireIntact(source); // It must not replace a good file.
          }
        }
      }
      Outcome outcome = remote.run();
      if (command.hasCreate() || command.hasMkdir()) {
        found(
            outcome.getAttributes().getInode(),
            command.hasCreate()
                ? command.getCreate().getLocation()
                : command.getMkdir().getLocation());
      }
      return outcome;
    } finally {
      synchronized (journal) {
        barriers -= isBarrier ? 1 : 0;
        if (footprint.outdatesLeases) {
          leases.requireNewGrants();
          credits.forget();
        }
        footprint.inodes.forEach(
            inode -> changing.computeIfPresent(inode, (_, count) -> count == 1 ? null : count - 1));
      }
    }
  }

  /** Returns the file that a rename or link gives a new name; otherwise 0. */
  private static long source(Requester caller, Command command) throws IOException {
    if (!command.hasRename()) {
      return command.getLink().getInode();
    }
    return caller
        .lookup(Lookup.newBuilder().setLocation(command.getRename().getFrom()).setNoFollow(true))
        .inode();
  }

  /** A write is spared, because failing it would lose the buffered data of an unrelated file. */
  private void reportLoss(Requester caller, Command command) throws PosixException {
    if (!command.hasWrite() && caller.credentials().isPresent()) {
      synchronized (journal) {
        journal.reports.reportToChange(caller.credentials().get());
      }
    }
  }

  /** Completes a command locally. Returns empty if it must be sent to the cluster instead. */
  public Optional<Outcome> complete(Requester caller, Command command, List<Fence> fences)
      throws IOException {
    long earlier = LocalCommands.mayHandle(command) ? session.numbers().completedLocally() : 0;
    if (earlier != 0) {
      try {
        return Optional.of(repeatOutcome(caller, command, earlier));
      } catch (PosixException e) {
        if (defersAll() || e.errno() != Errno.ESTALE) {
          throw e;
        }
        session.numbers().forgetLocal(); // It ended with the predecessor.
      }
    }
    return defersAll() || newFiles.defers(command)
        ? complete(caller, command, fences, null, 0)
        : commitUnderLease(caller, command, fences);
  }

  /**
   * Commits a mkdir, or a new mode or owner of a leased directory, as a step of the journal. The
   * new directory then inherits the lease, and the changed one keeps it.
   *
   * @return empty if the command must be sent by itself, to get its exact error
   */
  private Optional<Outcome> commitUnderLease(Requester caller, Command command, List<Fence> fences)
      throws IOException {
    long losses = journal.losses();
    Optional<Outcome> outcome =
        command.hasMkdir() || changesLeasedDirectory(caller, command)
            ? append(caller, command, fences, null, 0)
            : Optional.empty();
    if (outcome.isEmpty()) {
      return outcome;
    }
    journal.drain();
    if (journal.lossSince(outcome.get().getAttributes().getInode(), losses) == null) {
      return outcome;
    }
    session.numbers().forgetLocal();
    return Optional.empty();
  }

  private boolean changesLeasedDirectory(Requester caller, Command command) {
    SetAttributes op = command.getSetAttributes();
    synchronized (journal) {
      Writer writer = leases.writers.get(caller.credentials());
      return (op.hasMode() || op.hasUid() || op.hasGid())
          && writer != null
          && writer.directories.containsKey(op.getInode());
    }
  }

  /** Returns the outcome of a request that a predecessor process completed but did not answer. */
  private Outcome repeatOutcome(Requester caller, Command command, long inode) throws IOException {
    journal.drain();
    reportLoss(caller, command);
    if (!command.hasCreate()
        && !command.hasMkdir()
        && !command.hasSymlink()
        && !command.hasLink()) {
      return Outcome.getDefaultInstance();
    }
    Query.Builder stat = Query.newBuilder().setLookup(Lookup.newBuilder().setInode(inode));
    Header response = cluster.call(Header.newBuilder().setAsk(Ask.newBuilder().setQuery(stat)));
    return Outcome.newBuilder()
        .setAttributes(Responses.check(response.getAnswer()).getAttributes())
        .build();
  }

  /**
   * As {@link #complete(Requester, Command, List)}, for a write.
   *
   * @param file the handover record in which to count {@code bytes} as stored, or null
   */
  public Optional<Outcome> complete(
      Requester caller,
      Command command,
      List<Fence> fences,
      HandoverState.@Nullable Open file,
      long bytes)
      throws IOException {
    return defersAll() || newFiles.defers(command)
        ? append(caller, command, fences, file, bytes)
        : Optional.empty();
  }

  /** Removes the obstacles to a local change, and adds it to the journal. */
  private Optional<Outcome> append(
      Requester caller,
      Command command,
      List<Fence> fences,
      HandoverState.@Nullable Open file,
      long bytes)
      throws IOException {
    if (caller.credentials().isEmpty()
        || !LocalCommands.mayHandle(command)
        || session.numbers().isRepeating()) {
      return Optional.empty();
    }
    for (int i = 0; i < ATTEMPTS; i++) {
      long tenure;
      Attempt attempt;
      Compound.Fence fence = Fence.describe(fences);
      if (fence == null) {
        break;
      }
      synchronized (journal) {
        reportLoss(caller, command);
        tenure = leases.tenure();
        List<NameClaims> claims = NameClaims.among(fences);
        boolean fencedOff = claims.stream().anyMatch(NameClaims::isLost);
        attempt = fencedOff ? Obstacle.NEEDS_CLUSTER : attempt(caller, command);
        if (attempt instanceof Ready(Writer writer, LocalChange change)) {
          return fence.getFilesCount() == 0 || journal.acceptsFences()
              ? record(caller, writer, change, fence, claims, file, bytes)
              : Optional.empty();
        }
      }
      if (attempt == Obstacle.NEEDS_CLUSTER) {
        break;
      }
      if (command.hasWrite()) { // An interrupt would lose its data. Most writes never wait here.
        Uninterrupted.finish(host, () -> remove(attempt, caller, tenure));
      } else {
        remove(attempt, caller, tenure);
      }
    }
    return Optional.empty();
  }

  private void remove(Attempt obstacle, Requester caller, long tenure) throws IOException {
    switch (obstacle) {
      case NeedsLease(long directory) -> {
        settle(directory);
        tenures.acquire(caller, directory, tenure);
      }
      case NeedsCredit(QuotaCredits.Need need) ->
          credits.renew(
              caller, need, () -> !closed && leases.tenure() == tenure && !leases.isReturning());
      case Obstacle.NO_RESERVATION -> numbers.renew(caller);
      case Obstacle.NO_ROOM -> journal.awaitRoom();
      case Obstacle.TOO_MANY_LEASES -> tenures.end(tenure);
      default -> throw new IllegalArgumentException("cannot remove " + obstacle);
    }
  }

  private Attempt attempt(Requester caller, Command command) {
    if (closed
        || barriers > 0
        || leases.isReturning()
        || journal.isPaused()
        || cluster.isForReaders()
        || !cache.acceptsCompounds()) {
      return Obstacle.NEEDS_CLUSTER;
    }
    Function<CacheStore, @Nullable Attempt> attempt =
        store -> attempt(caller, command, journal.overlay.over(store, leases.writers));
    return (leases.grant() == 0
            ? cache.read(Duration.ZERO, attempt)
            : cache.readUnder(leases.grant(), Duration.ZERO, attempt))
        .orElse(Obstacle.NEEDS_CLUSTER);
  }

  private Attempt attempt(Requester caller, Command command, Overlay.View view) {
    Footprint footprint = new Footprint(command, view);
    if (!footprint.complete || footprint.inodes.stream().anyMatch(changing::containsKey)) {
      return Obstacle.NEEDS_CLUSTER;
    }
    if (leases.isFull()) {
      return Obstacle.TOO_MANY_LEASES;
    }
    Writer writer = leases.writers.get(caller.credentials());
    for (long directory : footprint.directories) {
      if (writer == null || !writer.directories.containsKey(directory)) {
        return leases.wasRefused(directory) ? Obstacle.NEEDS_CLUSTER : new NeedsLease(directory);
      }
    }
    long number = numbers.peek();
    LocalChange change =
        writer == null
            ? null
            : new LocalCommands(view, writer, leases.useNowMs(), number).apply(command);
    if (writer == null || change == null) {
      return Obstacle.NEEDS_CLUSTER;
    }
    if (number == 0) {
      return numbers.mayRenew() ? Obstacle.NO_RESERVATION : Obstacle.NEEDS_CLUSTER;
    }
    if (journal.isFull()) {
      return Obstacle.NO_ROOM;
    }
    QuotaCredits.Need need = need(writer, view, change);
    if (need != null && !credits.spend(need)) {
      return credits.mayRenew(need) ? new NeedsCredit(need) : Obstacle.NEEDS_CLUSTER;
    }
    return new Ready(writer, change);
  }

  /** Returns empty if the local disk cannot take the change. */
  private Optional<Outcome> record(
      Requester caller,
      Writer writer,
      LocalChange change,
      Compound.Fence fence,
      List<NameClaims> claims,
      HandoverState.@Nullable Open file,
      long bytes) {
    Compound.Step step = change.step();
    change.names().forEach((name, target) -> paths.put(target.inode(), name));
    JournalEntry.Builder entry =
        JournalEntry.newBuilder()
            .setCaller(caller.credentials().orElseThrow())
            .addAllAffected(change.affected())
            .setDirectory(change.inodes().getFirst().scope)
            .setPath(paths.of(change.subject()))
            .setRemovesSource(recentlyRead.contains(change.removed()))
            .setRequest(change.names().isEmpty() ? 0 : session.numbers().unrecordedRequest());
    if (file != null) {
      entry.setHandle(file.id()).setStored(file.stored() + bytes);
    }
    if (!journal.append(
        caller,
        change,
        fence,
        claims,
        entry,
        stored -> session.numbers().recordLocal(stored, file))) {
      numbers.backOff();
      return Optional.empty();
    }
    if (step.hasCreate() || step.hasMkdir() || step.hasSymlink()) {
      numbers.advance();
    }
    if (step.hasCreate() && !defersAll()) {
      newFiles.add(change.subject());
    }
    if (step.hasMkdir()) {
      WriteBackTerms inherited = writer.terms(step.getMkdir().getLocation().getBase());
      writer.directories.put(change.subject(), inherited.toBuilder().clearHasSnapshots().build());
    }
    Attributes subject = change.inodes().getFirst().attributes();
    long appendedAt = subject.getSize() - step.getWrite().getInlineData().size();
    return Optional.of(
        Outcome.newBuilder()
            .setAttributes(subject)
            .setValue(step.getWrite().getAppend() ? appendedAt : 0)
            .build());
  }

  /** Returns what a change adds to quotas, or null if it adds nothing. */
  private static QuotaCredits.@Nullable Need need(
      Writer writer, Overlay.View view, LocalChange change) {
    boolean resizes = change.step().hasWrite() || change.step().getSetAttributes().hasSize();
    if (!resizes && !LocalChange.addsContent(change.step())) {
      return null;
    }
    CachedInode subject = change.inodes().getFirst();
    CachedInode before = resizes ? view.inode(subject.id()) : null;
    long directory = before == null ? change.inodes().getLast().id() : subject.scope;
    long bytes =
        before == null ? 0 : subject.attributes().getSize() - before.attributes().getSize();
    WriteBackTerms terms = writer.terms(directory);
    if (!terms.getLimited() || (before != null && bytes <= 0)) {
      return null;
    }
    QuotaCredits.Account account = new QuotaCredits.Account(terms.getProject(), writer.uid());
    return new QuotaCredits.Need(account, directory, bytes, before == null ? 1 : 0);
  }
}
