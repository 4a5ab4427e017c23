package io.sandstore.sim;

import io.sandstore.namespace.Namespace;
import io.sandstore.sim.Invariants.Replica;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileLock;
import io.sandstore.wire.GetLock;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Query;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * What must hold of the locks in the newest state, by name:
 *
 * <ul>
 *   <li><b>LocksExclude</b>: no two locks or delegations are held that exclude each other.
 *   <li><b>LocksOfTheLiving</b>: all belong to sessions that there are.
 *   <li><b>WaitersInOrder</b>: who waits gets nothing before one that waited before for something
 *       in its way, be it one that was there already or one that came then.
 *   <li><b>WaitersWake</b>: nobody waits with nothing in its way, or for itself in the end.
 * </ul>
 */
final class LockInvariants {

  private record Owner(long session, long id) {
    static Owner of(FileLock lock) {
      return new Owner(lock.getSession(), lock.getOwner());
    }
  }

  private final Simulation simulation;
  private final Map<String, List<FileLock>> waitedBefore = new HashMap<>();
  private long looked;

  LockInvariants(Simulation simulation) {
    this.simulation = simulation;
  }

  /** Looks at every state that is newer than all that were looked at. */
  void check(List<Replica> replicas) {
    for (Replica replica : replicas) {
      if (replica.applied() > looked) {
        looked = replica.applied();
        for (int file = 0; file < Locker.FILES; file++) {
          check(replica.namespace(), Locker.path(file));
        }
      }
    }
  }

  private void check(Namespace namespace, String path) {
    Lookup lookup = Lookup.newBuilder().setLocation(Location.newBuilder().setPath(path)).build();
    Answer found = namespace.ask(Query.newBuilder().setLookup(lookup).build());
    if (found.hasFault()) {
      return;
    }
    long inode = found.getAttributes().getInode();
    List<FileLock> all = ask(namespace, GetLock.newBuilder().setInode(inode)).getLocksList();
    List<FileLock> held = all.stream().filter(lock -> !lock.getWaiting()).toList();
    List<FileLock> waiting = all.stream().filter(FileLock::getWaiting).toList();
    exclude(path, held);
    all.stream()
        .map(FileLock::getSession)
        .distinct()
        .forEach(session -> ofTheLiving(namespace, path, inode, session));
    inOrder(path, held, waiting);
    wake(path, held, waiting);
  }

  /** Those that wait now for something that another one wants to wait for, too. */
  List<FileLock> ahead(int file, FileLock wanted) {
    return waitedBefore.getOrDefault(Locker.path(file), List.of()).stream()
        .filter(waiting -> excludes(waiting, wanted))
        .toList();
  }

  /** One that has waited was given its lock: those that were {@link #ahead} are not any more. */
  void passed(int file, FileLock given, List<FileLock> ahead) {
    List<FileLock> left = new ArrayList<>(ahead);
    left.retainAll(waitedBefore.getOrDefault(Locker.path(file), List.of()));
    if (!left.isEmpty()) {
      throw simulation.violation(
          "WaitersInOrder: %s came after %s, and was given it before".formatted(given, left));
    }
  }

  private static Answer ask(Namespace namespace, GetLock.Builder op) {
    return namespace.ask(Query.newBuilder().setGetLock(op).build());
  }

  private static boolean excludes(FileLock one, FileLock other) {
    if (one.getDelegated() || other.getDelegated()) {
      return one.getSession() != other.getSession() && !(one.getShared() && other.getShared());
    }
    return !Owner.of(one).equals(Owner.of(other))
        && one.getWhole() == other.getWhole()
        && !(one.getShared() && other.getShared())
        && one.getStart() < end(other)
        && other.getStart() < end(one);
  }

  private static long end(FileLock lock) {
    return lock.getLength() == 0 ? Long.MAX_VALUE : lock.getStart() + lock.getLength();
  }

  private void exclude(String path, List<FileLock> held) {
    for (FileLock lock : held) {
      if (held.stream().anyMatch(other -> excludes(lock, other))) {
        throw simulation.violation("LocksExclude: %s has %s".formatted(path, held));
      }
    }
  }

  private void ofTheLiving(Namespace namespace, String path, long inode, long session) {
    Answer answer =
        ask(namespace, GetLock.newBuilder().setInode(inode).setSession(session).setTicket(1));
    if (answer.getFault().getErrno() == Errno.SESSION_EXPIRED) {
      throw simulation.violation(
          "LocksOfTheLiving: %s is locked by session %d, which there is not"
              .formatted(path, session));
    }
  }

  private void inOrder(String path, List<FileLock> held, List<FileLock> waiting) {
    List<FileLock> before = waitedBefore.getOrDefault(path, List.of());
    for (int i = 0; i < before.size(); i++) {
      FileLock first = before.get(i);
      for (FileLock second : before.subList(i + 1, before.size())) {
        // Lockers open a file for each lock, so that what such an owner has it waited for.
        if (excludes(first, second)
            && waiting.contains(first)
            && held.contains(second.toBuilder().clearWaiting().clearTicket().build())) {
          throw simulation.violation(
              "WaitersInOrder: of %s has been given %s, before %s".formatted(path, second, first));
        }
      }
    }
    waitedBefore.put(path, waiting);
  }

  private void wake(String path, List<FileLock> held, List<FileLock> waiting) {
    Map<Owner, List<Owner>> waitsFor = new HashMap<>();
    List<FileLock> ahead = new ArrayList<>(held);
    for (FileLock lock : waiting) {
      List<Owner> inTheWay =
          ahead.stream().filter(other -> excludes(lock, other)).map(Owner::of).toList();
      if (inTheWay.isEmpty()) {
        throw simulation.violation(
            "WaitersWake: nothing is in the way of %s, which waits for %s".formatted(lock, path));
      }
      waitsFor.put(Owner.of(lock), inTheWay);
      ahead.add(lock);
    }
    waitsFor.keySet().stream()
        .filter(owner -> waitsForItself(owner, waitsFor))
        .forEach(
            owner -> {
              throw simulation.violation(
                  "WaitersWake: %s waits for itself: %s, %s".formatted(owner, held, waiting));
            });
  }

  private static boolean waitsForItself(Owner owner, Map<Owner, List<Owner>> waitsFor) {
    Set<Owner> seen = new HashSet<>();
    ArrayDeque<Owner> next = new ArrayDeque<>(waitsFor.getOrDefault(owner, List.of()));
    while (!next.isEmpty()) {
      Owner at = next.removeFirst();
      if (at.equals(owner)) {
        return true;
      }
      if (seen.add(at)) {
        next.addAll(waitsFor.getOrDefault(at, List.of()));
      }
    }
    return false;
  }
}
