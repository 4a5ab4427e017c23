package io.sandstore.mount;

import io.sandstore.client.DeferredCreates;
import io.sandstore.client.LockFence;
import io.sandstore.mount.internal.files.OpenFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Ties the changes of a process to the files that it has created, because any of them may be a lock
 * file (decision 132). After a rejected create, the process and its children can change nothing
 * until it has closed that file and one of their calls has failed. Thread-safe.
 */
final class CreatorFences {

  /** A process with a create that is pending or rejected, or whose file is still open. */
  private static final class Creator {
    final int process;
    final DeferredCreates.Fence fence;

    /** The files that it has created and not closed. */
    final Set<OpenFile> open = ConcurrentHashMap.newKeySet();

    /** Its creates in progress. Used only in a computation of the map. */
    int creating;

    /** Whether a call other than close has failed since the rejection. */
    volatile boolean told;

    Creator(int process, DeferredCreates.Fence fence) {
      this.process = process;
      this.fence = fence;
    }

    boolean isIdle() {
      return creating == 0 && open.isEmpty() && !fence.isActive();
    }
  }

  private final Optional<DeferredCreates> creates;
  private final Processes processes;
  private final Map<Integer, Creator> creators = new ConcurrentHashMap<>();

  /** Those who may make changes again, but still take the name that they have lost for theirs. */
  private final List<Creator> released = new CopyOnWriteArrayList<>();

  CreatorFences(Optional<DeferredCreates> creates, Processes processes) {
    this.creates = creates;
    this.processes = processes;
  }

  /** Runs an action that creates a name in the request's directory, and opens its file. */
  OpenFile create(FuseRequest request, String name, LockFence.Action<OpenFile> action)
      throws IOException {
    if (creates.isEmpty()) {
      return action.run();
    }
    Creator creator =
        creators.compute(
            processes.of(request.pid()),
            (process, known) -> {
              Creator next = known == null ? new Creator(process, creates.get().newFence()) : known;
              next.creating++;
              return next;
            });
    try {
      OpenFile file = creator.fence.call(action);
      creator.open.add(file);
      var _ = takeLostName(request, name);
      return file;
    } finally {
      creators.computeIfPresent(
          creator.process,
          (_, known) -> {
            creator.creating--;
            return known.isIdle() ? null : known;
          });
    }
  }

  /** Records that a process has closed a descriptor of a file. */
  void closedBy(int process, OpenFile file) {
    creators.computeIfPresent(
        process,
        (_, creator) -> {
          creator.open.remove(file);
          return creator.isIdle() ? null : creator;
        });
  }

  /** Runs a change that must not be committed unless the creates of its process are. */
  <T> T change(FuseRequest request, LockFence.Action<T> action) throws IOException {
    check(request);
    Creator own = creators.isEmpty() ? null : creators.get(processes.of(request.pid()));
    return own != null && own.fence.isActive() ? own.fence.call(action) : action.run();
  }

  /** Fails if a request's process is fenced off. */
  void check(FuseRequest request) throws IOException {
    for (Creator creator : creators.values()) {
      if (creator.fence.isLost()) {
        check(creator, processes.of(request.pid()));
      }
    }
  }

  private void check(Creator loser, int process) throws IOException {
    boolean closed = loser.open.stream().noneMatch(OpenFile::hasFailed);
    if (closed && processes.hasExited(loser.process)) {
      creators.remove(loser.process, loser);
    } else if (actsFor(loser, process) && !closed) {
      loser.told = true;
      loser.fence.check();
    } else if (actsFor(loser, process) && creators.remove(loser.process, loser)) {
      released.add(loser);
      if (!loser.told) { // Not ESTALE, after which the kernel would repeat the call.
        throw new PosixException(Errno.EIO, "a file that this process has created was rejected");
      }
    }
  }

  /** Records that a call other than close has failed. */
  void failed(FuseRequest request) {
    Creator own = creators.isEmpty() ? null : creators.get(processes.of(request.pid()));
    if (own != null && own.fence.isLost()) {
      own.told = true;
    }
  }

  /** Keeps a process that cleans up from removing or moving the file of the name's winner. */
  void checkRemoval(FuseRequest request, String name) throws IOException {
    if (takeLostName(request, name)) {
      throw new PosixException(Errno.ENOENT, "the create of " + name + " was rejected");
    }
  }

  private boolean takeLostName(FuseRequest request, String name) {
    if (released.isEmpty()) {
      return false;
    }
    released.removeIf(loser -> processes.hasExited(loser.process));
    return released.stream()
        .filter(loser -> actsFor(loser, processes.of(request.pid())))
        .anyMatch(loser -> loser.fence.takeLostName(request.node(), name));
  }

  private boolean actsFor(Creator creator, int process) {
    return process == creator.process || processes.ancestors(process).contains(creator.process);
  }
}
