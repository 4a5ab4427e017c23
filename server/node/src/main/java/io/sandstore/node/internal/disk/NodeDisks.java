package io.sandstore.node.internal.disk;

import io.sandstore.config.DiskSetting;
import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskMissingException;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.node.DiskSource;
import io.sandstore.node.internal.membership.Founding;
import io.sandstore.node.internal.membership.IdentityFile;
import io.sandstore.replication.BlockDisks;
import io.sandstore.replication.BlockDisks.Attached;
import io.sandstore.wire.DiskRecord;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.DiskStatus.State;
import io.sandstore.wire.Identity;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds a node's disks by their labels, attaches them to the block plane, and records what becomes
 * of them. Each path is examined on its own thread, since any of them may hang. Thread-safe.
 */
public final class NodeDisks {

  private static final Logger log = LoggerFactory.getLogger(NodeDisks.class);
  private static final Duration STEP = Duration.ofMillis(500);
  private static final Duration SEARCH_PAUSE = Duration.ofSeconds(2);
  private static final Duration POLL = Duration.ofMillis(5);

  /** How long a start waits for a directory to show its label. */
  private static final Duration RESPONSE_LIMIT = Duration.ofSeconds(10);

  /** How long it then waits for the size of a directory that has a limit. */
  private static final Duration MEASURE_LIMIT = Duration.ofMinutes(10);

  /** Applies the node's space limits to a disk. */
  @FunctionalInterface
  public interface Limits {
    Disk apply(Disk disk, long capacityBytes) throws IOException;
  }

  private record Problem(State state, String detail) {}

  final DiskRegistry registry;

  /**
   * Guards the registry and the maps. Held while the identity is saved, but not for other disks.
   */
  final ReentrantLock lock = new ReentrantLock();

  private final Host host;
  private final DiskSource source;
  private final Founding founding;
  private final BlockDisks plane;
  private final Limits limits;
  private final Map<String, Attached> attached = new LinkedHashMap<>();

  /** The paths that a thread examines, each with the time until which a start waits for it. */
  private final Map<String, Deadline> examining = new LinkedHashMap<>();

  /** The ids of the disks that are recorded, and about to be attached. */
  private final Set<String> admitting = new HashSet<>();

  private final Map<String, Problem> problems = new LinkedHashMap<>();
  private volatile Optional<Attached> data = Optional.empty();

  /** The rows of the status, so that reading it needs no lock. */
  private volatile List<Supplier<DiskStatus>> rows = List.of();

  private final AtomicBoolean watching = new AtomicBoolean();
  private volatile boolean closed;
  private Runnable afterStep = () -> {};

  public NodeDisks(
      Host host,
      DiskSource source,
      String dataPath,
      Founding founding,
      BlockDisks plane,
      Limits limits) {
    this.host = host;
    this.source = source;
    this.founding = founding;
    this.plane = plane;
    this.limits = limits;
    this.registry = new DiskRegistry(dataPath, source.listed(), founding.identity().getDisks());
  }

  /**
   * Returns the label of a listed disk that belongs to a node of this name.
   *
   * @param dataPath is skipped
   */
  public static Optional<DiskLabel> anyLabel(DiskSource source, String dataPath, String name) {
    for (DiskSetting setting : source.listed()) {
      try {
        Optional<DiskLabel> label =
            setting.path().equals(dataPath)
                ? Optional.empty()
                : DiskLabel.find(source.open(setting.path()), "");
        if (label.filter(found -> found.node().equals(name)).isPresent()) {
          return label;
        }
      } catch (IOException _) {
        // The node reports it once it runs.
      }
    }
    return Optional.empty();
  }

  /**
   * Attaches the disks that respond, and keeps looking for the others.
   *
   * @param onStep runs twice a second while the node has several disks
   */
  public void start(Runnable onStep) throws IOException, InterruptedException {
    afterStep = onStep;
    if (registry.isPlain()) {
      trySave();
      return;
    }
    prepare();
    // An empty directory can be judged only after the known disks were found.
    search(false);
    awaitSearch();
    search(true);
    awaitSearch();
    step();
    watch();
  }

  /** Lets the plane have several disks. */
  void prepare() throws IOException {
    Attached directory = plane.dataDirectory();
    lock.lock();
    try {
      directory.assign(registry.data().getDiskClass(), registry.data().getDraining());
      if (data.isEmpty()) {
        data = Optional.of(directory);
        publish();
      }
    } finally {
      lock.unlock();
    }
  }

  /** Starts the thread that follows the disks, unless it runs. */
  void watch() {
    if (watching.compareAndSet(false, true)) {
      host.threads().start("disks", this::run);
    }
  }

  public void close() {
    closed = true;
  }

  private void run() {
    Deadline nextSearch = host.clock().deadline(SEARCH_PAUSE);
    try {
      for (host.clock().sleep(STEP); !closed; host.clock().sleep(STEP)) {
        try {
          step();
          if (nextSearch.passed()) {
            nextSearch = host.clock().deadline(SEARCH_PAUSE);
            search(true);
          }
        } catch (RuntimeException | Error e) {
          log.warn("checking the disks failed and will be repeated: {}", Failures.describe(e));
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void awaitSearch() throws InterruptedException {
    while (!closed && isSearching()) {
      host.clock().sleep(POLL);
    }
  }

  private boolean isSearching() {
    lock.lock();
    try {
      return examining.values().stream().anyMatch(limit -> !limit.passed())
          || attached.values().stream().anyMatch(Attached::isOpening);
    } finally {
      lock.unlock();
    }
  }

  /** Records what has happened to the attached disks. */
  void step() {
    lock.lock();
    try {
      List.copyOf(attached.keySet()).forEach(this::follow);
      examining.forEach(
          (path, limit) -> {
            if (limit.passed()) {
              report(path, new Problem(State.MISSING, "it does not respond"));
            }
          });
      trySave();
      publish();
    } finally {
      lock.unlock();
    }
    afterStep.run();
  }

  private void follow(String id) {
    Attached disk = Objects.requireNonNull(attached.get(id));
    boolean busy = disk.isBusy(); // First: a call that is still in flight may yet fail the disk.
    DiskStatus status = disk.status();
    DiskRecord record = registry.byId(id).orElse(null);
    if (isUsable(disk)) {
      if (record != null && !disk.isOpening()) {
        if (problems.remove(record.getPath()) != null) {
          log.info("disk {} is in use", record.getPath());
        }
        if (!disk.isStale()) {
          registry.put(record.toBuilder().setMemberId(founding.identity().getMemberId()).build());
        }
      }
      return;
    }
    if (record != null && DiskRegistry.isWanted(record)) {
      switch (status.getState()) {
        case FAILED -> {
          log.error("disk {} has failed: {}", record.getPath(), status.getDetail());
          registry.put(record.toBuilder().setFailure(status.getDetail()).build());
        }
        case DRAINED -> {
          if (record
              .getDraining()) { // Otherwise it was just canceled, and a search finds the disk.
            log.info("disk {} is drained", record.getPath());
            registry.put(record.toBuilder().setDrained(true).build());
          }
        }
        case MISSING -> report(record.getPath(), new Problem(State.MISSING, status.getDetail()));
        default -> {
          return; // It has left since the status was read.
        }
      }
    }
    if (!busy) {
      attached.remove(id);
    }
  }

  private static boolean isUsable(Attached disk) {
    return disk.isOpening()
        || List.of(State.ACTIVE, State.DRAINING).contains(disk.status().getState());
  }

  /** Returns the disk of this id if it is open, or being opened. Needs the lock. */
  Optional<Attached> usable(String id) {
    return id.equals(BlockDisks.DATA)
        ? data
        : Optional.ofNullable(attached.get(id)).filter(NodeDisks::isUsable);
  }

  private List<DiskRecord> missing() {
    return registry.disks().stream()
        .filter(disk -> DiskRegistry.isWanted(disk) && usable(disk.getId()).isEmpty())
        .toList();
  }

  private void report(String path, Problem problem) {
    if (!problem.equals(problems.put(path, problem))) {
      log.error("not using disk {}: {}", path, problem.detail);
    }
  }

  void save() throws IOException {
    if (!closed) {
      founding.recordDisks(registry::savedIn);
    }
  }

  private void trySave() {
    try {
      save();
    } catch (IOException e) {
      log.debug("cannot record the disks yet: {}", e.toString());
    }
  }

  // --- Finding disks ---

  /**
   * Examines the paths at which no disk is in use.
   *
   * @param includesEmpty false to ignore the directories without a label
   */
  private void search(boolean includesEmpty) {
    lock.lock();
    try {
      boolean anyMissing = !missing().isEmpty();
      for (String path : registry.paths()) {
        Optional<DiskRecord> known = registry.byPath(path);
        boolean settled =
            known
                .filter(
                    disk ->
                        attached.containsKey(disk.getId())
                            || (!DiskRegistry.isWanted(disk) && !anyMissing))
                .isPresent();
        if (!settled
            && examining.putIfAbsent(path, host.clock().deadline(RESPONSE_LIMIT)) == null) {
          host.threads().startDedicated("examine " + path, () -> examine(path, includesEmpty));
        }
      }
    } finally {
      lock.unlock();
    }
  }

  private void examine(String path, boolean includesEmpty) {
    Optional<Problem> problem = Optional.empty();
    try {
      Disk disk = source.open(path);
      Optional<DiskLabel> label = DiskLabel.find(disk, "");
      if (label.isPresent()) {
        admit(disk, label.get(), path, UnaryOperator.identity());
      } else if (includesEmpty) {
        requireBlank(disk);
        requireNew(path);
        requireMounted(path);
        admit(disk, label(disk), path, UnaryOperator.identity());
      }
    } catch (IOException | RuntimeException e) {
      State state = e instanceof ForeignDiskException ? State.REFUSED : State.MISSING;
      problem = Optional.of(new Problem(state, Failures.describe(e)));
    } finally {
      lock.lock();
      try {
        examining.remove(path);
        if (registry.byPath(path).map(DiskRegistry::isWanted).orElse(true)) {
          problem.ifPresent(found -> report(path, found));
        }
        publish();
      } finally {
        lock.unlock();
      }
    }
  }

  Disk open(String path) throws IOException {
    return source.open(path);
  }

  void requireMounted(String path) throws IOException {
    source.requireMounted(path);
  }

  Identity owner() {
    return founding.identity();
  }

  DiskLabel label(Disk blank) throws IOException {
    return DiskLabel.create(blank, "", founding.identity(), host.random());
  }

  static void requireBlank(Disk disk) throws IOException {
    if (!IdentityFile.isBlank(disk, "")) {
      throw new ForeignDiskException("it has no label and is not empty: use an empty directory");
    }
  }

  /** An empty directory may be where a known disk should be mounted, even at a new path. */
  private void requireNew(String path) throws DiskMissingException {
    lock.lock();
    try {
      if (!registry.isUnused(path)) {
        throw new DiskMissingException("the directory is empty, so its disk is not mounted");
      }
      Optional<DiskRecord> lost =
          missing().stream().filter(disk -> !admitting.contains(disk.getId())).findFirst();
      if (lost.isPresent()) {
        throw new DiskMissingException(
            "the directory is empty, and may be meant for the missing disk "
                + lost.get().getPath());
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * Records a disk, durably, and attaches it if it is wanted.
   *
   * @param change what a command does to the record
   */
  void admit(Disk disk, DiskLabel label, String path, UnaryOperator<DiskRecord> change)
      throws IOException {
    label.requireOwner(founding.identity());
    DiskRecord wanted = record(label.id(), path, change);
    if (!DiskRegistry.isWanted(wanted)) {
      return;
    }
    Optional<Disk> limited = Optional.empty();
    try {
      limited =
          Optional.of(
              limits.apply(new LabeledDisk(disk, label.file("")), wanted.getCapacityBytes()));
    } finally {
      attach(label.id(), limited);
    }
  }

  private void attach(String id, Optional<Disk> disk) {
    lock.lock();
    try {
      admitting.remove(id);
      DiskRecord now = registry.byId(id).filter(DiskRegistry::isWanted).orElse(null);
      if (disk.isPresent() && now != null && !attached.containsKey(id) && !closed) {
        boolean stale = now.getMemberId() != founding.identity().getMemberId();
        attached.put(
            id, plane.attach(id, disk.get(), now.getDiskClass(), now.getDraining(), stale));
      }
      publish();
    } finally {
      lock.unlock();
    }
  }

  private DiskRecord record(String id, String path, UnaryOperator<DiskRecord> change)
      throws IOException {
    lock.lock();
    try {
      Optional<DiskRecord> known = registry.byId(id);
      if (attached.containsKey(id) && usable(id).isEmpty()) {
        throw new DiskMissingException("a call of this disk has not returned yet");
      }
      if ((attached.containsKey(id) || admitting.contains(id))
          && known.filter(disk -> disk.getPath().equals(path)).isEmpty()) {
        throw new ForeignDiskException(
            "it has the same label as " + known.map(DiskRecord::getPath).orElse("another disk"));
      }
      Optional<DiskRecord> displaced = known.isPresent() ? Optional.empty() : registry.byPath(path);
      DiskRecord disk = change.apply(registry.foundAt(id, path));
      displaced
          .filter(old -> !DiskRegistry.isWanted(old))
          .ifPresent(old -> registry.forget(old.getId()));
      registry.put(disk);
      registry.markUsed(path);
      if (known
          .filter(old -> DiskRegistry.isWanted(old) == DiskRegistry.isWanted(disk))
          .isEmpty()) {
        // Before it gets a block: otherwise a start after a crash would not look for it.
        try {
          save();
        } catch (IOException e) {
          known.ifPresentOrElse(registry::put, () -> registry.forget(id));
          throw e;
        }
        log.info("added disk {} with id {}", path, id);
      } else {
        trySave();
      }
      if (DiskRegistry.isWanted(disk)) {
        admitting.add(id);
      }
      examining.computeIfPresent(path, (_, _) -> host.clock().deadline(MEASURE_LIMIT));
      usable(id).ifPresent(open -> open.assign(disk.getDiskClass(), disk.getDraining()));
      return disk;
    } finally {
      lock.unlock();
    }
  }

  // --- Status ---

  /** Makes the present state visible to {@link #status} and to the plane. Needs the lock. */
  void publish() {
    List<Supplier<DiskStatus>> all = new ArrayList<>();
    data.ifPresent(directory -> all.add(live(directory, registry.dataPath())));
    for (String path : registry.paths()) {
      List<DiskRecord> records =
          registry.disks().stream().filter(disk -> disk.getPath().equals(path)).toList();
      for (DiskRecord record :
          records.isEmpty() ? List.of(DiskRecord.getDefaultInstance()) : records) {
        DiskStatus absent = absent(record, path);
        all.add(usable(record.getId()).map(disk -> live(disk, path)).orElse(() -> absent));
      }
    }
    rows = List.copyOf(all);
    plane.awaitDisk(
        !missing().isEmpty() || attached.values().stream().anyMatch(Attached::isOpening));
  }

  private static Supplier<DiskStatus> live(Attached disk, String path) {
    return () -> disk.status().toBuilder().setPath(path).build();
  }

  private DiskStatus absent(DiskRecord record, String path) {
    Problem problem =
        record.getDrained()
            ? new Problem(State.DRAINED, "")
            : !record.getFailure().isEmpty()
                ? new Problem(State.FAILED, record.getFailure())
                : problems.getOrDefault(path, new Problem(State.MISSING, "it was not found"));
    return DiskStatus.newBuilder()
        .setId(record.getId())
        .setPath(path)
        .setDiskClass(record.getDiskClass())
        .setState(problem.state)
        .setDetail(problem.detail)
        .build();
  }

  /** Returns the disks without waiting for any; none if the node has only its data directory. */
  public List<DiskStatus> status() {
    return rows.stream().map(Supplier::get).toList();
  }
}
