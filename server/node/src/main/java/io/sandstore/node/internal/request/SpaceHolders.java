package io.sandstore.node.internal.request;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.GetHeldSpace;
import io.sandstore.wire.HeldSpace;
import io.sandstore.wire.Query;
import io.sandstore.wire.TreeRecord;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Names the snapshots that hold space in ENOSPC errors, because deleting files may not help.
 * Finding them visits every snapshot, and a full cluster rejects many requests, so the results are
 * reused. Thread-safe.
 */
final class SpaceHolders {
  static final Duration PERIOD = Duration.ofSeconds(1);

  /** The errors of further callers within a period name no snapshots. */
  static final int CALLERS_MAX = 8;

  private static final int NAMED_MAX = 3;

  private final Clock clock;
  private final Function<Ask, Answer> namespace;
  private final ReentrantLock lock = new ReentrantLock();
  private final Map<Optional<Credentials>, String> hints = new HashMap<>();
  private Deadline periodEnd;

  SpaceHolders(Clock clock, Function<Ask, Answer> namespace) {
    this.clock = clock;
    this.namespace = namespace;
    this.periodEnd = clock.deadline(PERIOD);
  }

  /** Uses the local state, and only the snapshots that the caller may list. */
  PosixException explain(PosixException error, Optional<Credentials> caller) {
    String hint = error.errno() == Errno.ENOSPC ? hint(caller) : "";
    return hint.isEmpty() ? error : new PosixException(Errno.ENOSPC, error.getMessage() + hint);
  }

  private String hint(Optional<Credentials> caller) {
    lock.lock();
    try {
      if (periodEnd.passed()) {
        hints.clear();
        periodEnd = clock.deadline(PERIOD);
      }
      return hints.size() < CALLERS_MAX
          ? hints.computeIfAbsent(caller, this::find)
          : hints.getOrDefault(caller, "");
    } finally {
      lock.unlock();
    }
  }

  private String find(Optional<Credentials> caller) {
    Ask.Builder ask =
        Ask.newBuilder()
            .setQuery(Query.newBuilder().setGetHeldSpace(GetHeldSpace.getDefaultInstance()));
    caller.ifPresent(ask::setCredentials);
    HeldSpace held = namespace.apply(ask.build()).getHeldSpace();
    if (held.getBytes() == 0) {
      return "";
    }
    String largest =
        held.getLargestList().stream()
            .limit(NAMED_MAX)
            .map(SpaceHolders::describe)
            .collect(Collectors.joining(", "));
    return "; %d snapshot(s) hold %d bytes of deleted or overwritten data, most of all %s"
        .formatted(held.getSnapshots(), held.getBytes(), largest);
  }

  private static String describe(TreeRecord snapshot) {
    return snapshot.getName() + " of " + snapshot.getSourcePath();
  }
}
