package io.sandstore.mount;

import io.sandstore.client.DeferredCreates;
import io.sandstore.client.LockFence;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.files.OpenFile;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ties the changes of a process to the locks that it holds, because a lock often protects other
 * files than its own (decision 93). After it has lost one, the process can change nothing until it
 * closes or unlocks that file. Thread-safe; the monitor is never held while waiting.
 */
final class ProcessFences {
  private static final Logger LOG = LoggerFactory.getLogger(ProcessFences.class);

  /** With more exclusive ranges, a handle's every unlock counts as that of an exclusive lock. */
  private static final int RANGES_MAX = 64;

  /** A process that has requested locks through handles that are still open. */
  private static final class Locker {
    final int process;

    /** Each handle, with the one that records the claim for a successor. */
    final Map<SandFile, SandFile> claims = new ConcurrentHashMap<>();

    /** The open files that it has written to while it held a lock. */
    final Set<OpenFile> written = ConcurrentHashMap.newKeySet();

    volatile LockFence fence;

    /** Whether it has used flock, whose locks its children inherit. */
    volatile boolean flocks;

    /** The inodes with lost locks on which a call of this process has failed. */
    final Set<Long> told = ConcurrentHashMap.newKeySet();

    volatile boolean logged;

    Locker(int process, LockFence fence) {
      this.process = process;
      this.fence = fence;
    }

    boolean mayChangeAgain(long inode) {
      return told.contains(inode) && hasLost(inode);
    }

    boolean hasIntactClaim(long inode) {
      return claims.keySet().stream().anyMatch(file -> file.inode() == inode && !file.hasFailed());
    }

    boolean hasLost(long inode) {
      return fence.isLost()
          && claims.keySet().stream().anyMatch(file -> file.inode() == inode && file.hasFailed());
    }
  }

  /** The processes that rely on a handle's locks, and the ranges that it may hold exclusively. */
  private record Holder(boolean whole, Set<Locker> lockers, Set<LockRange> exclusive) {
    boolean excludes(LockRange range) {
      for (LockRange held : exclusive) {
        if (range.overlaps(held)) {
          return true;
        }
      }
      return false;
    }
  }

  private final SandstoreClient client;
  private final Processes processes = new Processes();
  private final CreatorFences creators;
  private final Map<Integer, Locker> lockers = new ConcurrentHashMap<>();
  private final Map<SandFile, Holder> holders = new ConcurrentHashMap<>();

  ProcessFences(SandstoreClient client, Optional<DeferredCreates> creates) {
    this.client = client;
    this.creators = new CreatorFences(creates, processes);
  }

  CreatorFences creators() {
    return creators;
  }

  int processOf(FuseRequest request) {
    return processes.of(request.pid());
  }

  boolean isAncestor(int ancestor, int process) {
    return processes.ancestors(process).contains(ancestor);
  }

  // --- Locking and unlocking ---

  /** Records, before a lock is requested, that a process relies on the locks of a handle. */
  void claim(int process, SandFile holder, boolean whole) throws IOException {
    Locker known = lockers.get(process);
    if ((known == null || !known.claims.containsKey(holder)) && !(whole && isOrphaned(holder))) {
      SandFile record = holder.duplicate();
      Marks.set(record, Marks.CLAIM, process, holder.id());
      if (!add(process, holder, whole, record)) {
        record.close();
      }
    }
  }

  /** The claim of a process that has exited already covers all that have the file open. */
  private synchronized boolean isOrphaned(SandFile file) {
    Holder holder = holders.get(file);
    return holder != null
        && holder.lockers.stream().anyMatch(locker -> processes.hasExited(locker.process));
  }

  void inherit(SandFile record, SandFile holder) throws IOException {
    if (!add((int) Marks.detail(record), holder, !RangeLocks.isHolder(holder), record)) {
      record.close();
    }
    lockedExclusively(holder, LockRange.ALL);
  }

  private synchronized boolean add(int process, SandFile holder, boolean whole, SandFile record) {
    if (!holder.isOpen()) {
      return false;
    }
    Locker locker =
        lockers.computeIfAbsent(process, _ -> new Locker(process, new LockFence(client)));
    locker.fence.add(holder);
    if (whole) {
      locker.flocks = true;
    }
    holders
        .computeIfAbsent(holder, _ -> new Holder(whole, new HashSet<>(), new HashSet<>()))
        .lockers
        .add(locker);
    return locker.claims.putIfAbsent(holder, record) == null;
  }

  private boolean isFlocked(SandFile file) {
    Holder holder = holders.get(file);
    return holder != null && holder.whole;
  }

  boolean isClaimed(SandFile file) {
    return holders.containsKey(file);
  }

  synchronized void lockedExclusively(SandFile file, LockRange range) {
    Holder holder = holders.get(file);
    if (holder != null) {
      holder.exclusive.add(holder.exclusive.size() < RANGES_MAX ? range : LockRange.ALL);
    }
  }

  /**
   * Returns the files to flush before a handle unlocks or downgrades a range.
   *
   * @param certain false if it may keep the lock after all
   */
  synchronized List<OpenFile> writtenUnder(SandFile file, LockRange range, boolean certain) {
    Holder holder = holders.get(file);
    if (holder == null || !holder.excludes(range)) {
      return List.of();
    }
    if (certain) {
      holder.exclusive.removeIf(range::covers);
    }
    List<OpenFile> written = new ArrayList<>();
    holder.lockers.forEach(locker -> written.addAll(locker.written));
    return written;
  }

  /** Ends the claims on a handle that is closed, or whose lost locks were given up. */
  void release(SandFile holder) throws IOException {
    if (isClaimed(holder)) {
      for (SandFile record : remove(holder)) {
        record.close();
      }
    }
  }

  private synchronized List<SandFile> remove(SandFile file) {
    Holder holder = holders.remove(file);
    List<SandFile> records = new ArrayList<>();
    for (Locker locker : holder == null ? Set.<Locker>of() : holder.lockers) {
      records.add(locker.claims.remove(file));
      if (locker.claims.isEmpty()) {
        lockers.remove(locker.process);
      } else if (locker.fence.isLost()) {
        locker.told.remove(file.inode());
        renewFence(locker);
      }
    }
    return records;
  }

  /** Replaces a lost fence with one of the current claims. Writes buffered under it still fail. */
  private synchronized void renewFence(Locker locker) {
    LockFence rest = new LockFence(client);
    locker.claims.keySet().forEach(rest::add);
    locker.fence = rest;
  }

  /** Ends the lost claims of a process on a file that it has opened and locked again. */
  void relocked(int process, long inode) throws IOException {
    Locker locker = lockers.get(process);
    if (locker != null && locker.fence.isLost()) {
      for (SandFile file : locker.claims.keySet()) {
        if (file.inode() == inode && file.hasFailed()) {
          release(file);
        }
      }
    }
  }

  void closed(OpenFile file) {
    lockers.values().forEach(locker -> locker.written.remove(file));
    creators.closedBy(file.process(), file);
  }

  /** Returns the handles with the fcntl locks of a request's process. */
  List<SandFile> rangeHolders(FuseRequest request) {
    Locker locker = lockers.isEmpty() ? null : lockers.get(processOf(request));
    return locker == null || !locker.fence.isActive()
        ? List.of()
        : locker.claims.keySet().stream().filter(file -> !isFlocked(file)).toList();
  }

  /** Returns the open files that a request's process has written to while it held a lock. */
  Set<OpenFile> writtenBy(FuseRequest request) {
    Locker locker = lockers.get(processOf(request));
    return locker == null ? Set.of() : locker.written;
  }

  // --- Fencing ---

  /** Returns the process, and the ancestors or exited processes whose flocked files it has open. */
  private List<Locker> lockersOf(int thread) {
    if (lockers.isEmpty()) {
      return List.of();
    }
    int process = processes.of(thread);
    List<Locker> found = new ArrayList<>();
    Locker own = lockers.get(process);
    if (own != null && own.fence.isActive()) {
      found.add(own);
    }
    for (Locker locker : lockers.values()) {
      if (locker != own
          && locker.flocks
          && locker.fence.isActive()
          && (isAncestor(locker.process, process) || processes.hasExited(locker.process))) {
        Set<Long> open = processes.openInodes(process);
        if (locker.claims.keySet().stream()
            .filter(this::isFlocked)
            .map(SandFile::inode)
            .anyMatch(
                inode -> open.contains(inode) && (own == null || !own.hasIntactClaim(inode)))) {
          found.add(locker);
        }
      }
    }
    return found;
  }

  /**
   * Fails with ESTALE if the process has lost a lock, unless that was on the request's own file.
   */
  void check(FuseRequest request) throws IOException {
    for (Locker locker : lockersOf(request.pid())) {
      try {
        locker.fence.check();
      } catch (PosixException e) {
        if (!locker.hasLost(request.node())) {
          throw e;
        }
      }
    }
  }

  /**
   * Records that a process gets an error. If it lost that file's lock, it may now reopen and change
   * it.
   */
  void failed(FuseRequest request, boolean throughFailedDescriptor) {
    creators.failed(request);
    Locker locker = lockers.isEmpty() ? null : lockers.get(processOf(request));
    if (locker == null || !locker.fence.isLost()) {
      return;
    }
    renewFence(locker); // The lost lock may be one that it closed during the outage.
    if (throughFailedDescriptor && locker.hasLost(request.node())) {
      locker.told.add(request.node());
    }
    if (!locker.logged) {
      locker.logged = true;
      LOG.warn(
          "process {} lost a lock while this mount was out of contact: its changes fail until it closes the locked file",
          locker.process);
    }
  }

  /**
   * Runs a change under the locks and pending creates of the requesting process.
   *
   * @param target the file that buffers the change, if any
   */
  <T> T change(FuseRequest request, @Nullable OpenFile target, LockFence.Action<T> action)
      throws IOException {
    LockFence.Action<T> fenced = action;
    for (Locker locker : lockersOf(request.pid())) {
      if (!locker.mayChangeAgain(request.node())) {
        locker.fence.check();
        fenced = under(locker, target, fenced);
      }
    }
    return creators.change(request, fenced);
  }

  /** Writes mapped pages under the locks of the file's opener, or of all if that is unknown. */
  <T> T writePages(OpenFile target, LockFence.Action<T> action) throws IOException {
    LockFence.Action<T> fenced = action;
    boolean unknown = target.process() == OpenFile.UNKNOWN_PROCESS;
    for (Locker locker : unknown ? lockers.values() : lockersOf(target.process())) {
      if (!locker.mayChangeAgain(target.inode())) {
        fenced = under(locker, target, fenced);
      }
    }
    return fenced.run();
  }

  private static <T> LockFence.Action<T> under(
      Locker locker, @Nullable OpenFile target, LockFence.Action<T> action) {
    if (target != null) {
      locker.written.add(target);
    }
    LockFence fence = locker.fence;
    return () -> fence.call(action);
  }
}
