package io.sandstore.client;

import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Lets small files that one identity publishes at the same time share a block and a commit. Each
 * still succeeds or fails alone. The callers wait, so their number bounds the queues. Thread-safe.
 */
final class GroupPublish {

  /** Commands in flight for one identity. Files that arrive meanwhile form the next command. */
  private static final int SENDERS = 2;

  /** A second command starts only for this much data: a commit costs far more than a small file. */
  private static final int OVERLAP_BYTES = 2 << 20;

  /** After this long a file is sent anyway: the commands ahead may be waiting for a lease. */
  static final Duration QUEUED_MAX = Duration.ofMillis(100);

  /** How long files are sent alone after the cluster has refused a shared command. */
  static final Duration PAUSE = Duration.ofSeconds(10);

  /** The most data that a plain command can carry. */
  private static final int ALONE_BYTES_MAX = 64 << 10;

  /** Refusals before any step is applied: the cluster is too old, or one file is invalid. */
  private static final Set<Errno> MALFORMED =
      EnumSet.of(Errno.EPROTO, Errno.EINVAL, Errno.ENAMETOOLONG, Errno.ERANGE, Errno.E2BIG);

  /** A queued file. Its outcome is empty if the caller must send it alone. */
  private static final class Waiting {
    final CompoundSender.Item item;
    final CompletableFuture<Optional<Outcome>> outcome = new CompletableFuture<>();

    Waiting(MetadataClient caller, Publish op) {
      item = new CompoundSender.Item(caller, Compound.Step.newBuilder().setPublish(op).build());
    }
  }

  /** The files of one identity. It exists while it has senders. */
  private static final class Lane {
    final List<Waiting> queue = new ArrayList<>();
    int senders;

    /** Returns whether to send the queue while {@code others} commands are in flight. */
    boolean shouldSend(int others) {
      if (others == 0) {
        return !queue.isEmpty();
      }
      long bytes = 0;
      for (Waiting file : queue) {
        bytes += file.item.data().size();
      }
      return others < SENDERS && bytes >= OVERLAP_BYTES;
    }
  }

  private final ClientContext context;
  private final CompoundSender sender;

  /** Guarded by this, as are the lanes' fields. */
  private final Map<Optional<Credentials>, Lane> lanes = new HashMap<>();

  private volatile @Nullable Deadline pausedUntil;

  GroupPublish(ClientContext context) {
    this.context = context;
    this.sender = new CompoundSender(context);
  }

  /** Publishes a new file whose data is inline, however long that is. */
  Outcome publish(MetadataClient caller, Publish op) throws IOException {
    Deadline paused = pausedUntil;
    if (paused != null && !paused.passed()) {
      return sendAlone(caller, op);
    }
    Optional<Outcome> shared = await(new Waiting(caller, op));
    if (shared.isEmpty()) {
      return sendAlone(caller, op);
    }
    if (shared.get().hasFault()) {
      throw PosixException.of(shared.get().getFault());
    }
    return shared.get();
  }

  private static Outcome sendAlone(MetadataClient caller, Publish op) throws IOException {
    if (op.getData().size() > ALONE_BYTES_MAX) {
      throw new PosixException(
          Errno.EPROTO,
          "the cluster refused to publish %d bytes with one command, which needs feature level 10"
              .formatted(op.getData().size()));
    }
    return caller.mutate(Command.newBuilder().setPublish(op));
  }

  private Optional<Outcome> await(Waiting file) throws IOException {
    Lane lane;
    synchronized (this) {
      lane = lanes.computeIfAbsent(file.item.caller().credentials(), _ -> new Lane());
      lane.queue.add(file);
      if (lane.shouldSend(lane.senders)) {
        startSender(lane, take(lane));
      }
    }
    try {
      while (true) { // A sender completes its files within the deadlines of its requests.
        try {
          return context.clock().await(file.outcome, QUEUED_MAX);
        } catch (TimeoutException e) {
          synchronized (this) {
            while (lane.queue.contains(file)) {
              // The first overdue file goes alone, since it probably needs the same lease.
              startSender(
                  lane, lane.senders < SENDERS ? List.of(lane.queue.removeFirst()) : take(lane));
            }
          }
        }
      }
    } catch (ExecutionException e) {
      if (e.getCause() instanceof PosixException refused) {
        throw PosixException.of(refused.fault());
      }
      throw new IOException("cannot publish a file: " + Failures.describe(e), e);
    } catch (InterruptedException e) {
      synchronized (this) {
        lane.queue.remove(file);
      }
      throw ClientContext.interrupted(e);
    }
  }

  private void startSender(Lane lane, List<Waiting> first) {
    Optional<Credentials> identity = first.getFirst().item.caller().credentials();
    lane.senders++;
    context
        .host()
        .threads()
        .start(
            "publish",
            () -> {
              for (List<Waiting> files = first; !files.isEmpty(); files = next(lane, identity)) {
                send(files);
              }
            });
  }

  /** Returns the sender's next files. If there are none, the sender must end. */
  private synchronized List<Waiting> next(Lane lane, Optional<Credentials> identity) {
    if (lane.shouldSend(lane.senders - 1)) {
      return take(lane);
    }
    if (--lane.senders == 0) {
      lanes.remove(identity);
    }
    return List.of();
  }

  private static List<Waiting> take(Lane lane) {
    int count = Math.max(1, CompoundSender.prefix(items(lane.queue)).size());
    List<Waiting> head = lane.queue.subList(0, count);
    List<Waiting> taken = List.copyOf(head);
    head.clear();
    return taken;
  }

  private static List<CompoundSender.Item> items(List<Waiting> files) {
    return files.stream().map(file -> file.item).toList();
  }

  private void send(List<Waiting> files) {
    try {
      List<Outcome> outcomes = commit(items(files));
      for (int i = 0; i < files.size(); i++) {
        files.get(i).outcome.complete(Optional.of(outcomes.get(i)));
      }
    } catch (IOException | RuntimeException | Error e) {
      boolean resend =
          !isPlain(items(files)) && e instanceof PosixException p && MALFORMED.contains(p.errno());
      if (resend) {
        pausedUntil = context.clock().deadline(PAUSE);
        files.forEach(file -> file.outcome.complete(Optional.empty()));
      } else {
        files.forEach(file -> file.outcome.completeExceptionally(e));
      }
    }
  }

  private List<Outcome> commit(List<CompoundSender.Item> items) throws IOException {
    CompoundSender.Item first = items.getFirst();
    if (isPlain(items)) {
      return List.of(sendAlone(first.caller(), first.step().getPublish()));
    }
    return first
        .caller()
        .mutate(Command.newBuilder().setCompound(sender.upload(items)))
        .getStepsList();
  }

  private static boolean isPlain(List<CompoundSender.Item> items) {
    return items.size() == 1 && items.getFirst().data().size() <= WholeFiles.PUBLISHED_BYTES_MAX;
  }
}
