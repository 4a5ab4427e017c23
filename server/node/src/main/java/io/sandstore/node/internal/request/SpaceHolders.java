package io.sandstore.node.internal.request;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.namespace.Cost;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.internal.ShellSyntax;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.GetHeldSpace;
import io.sandstore.wire.HeldSpace;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.SpaceHolder;
import io.sandstore.wire.TreeRecord;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Adds the remedy to ENOSPC and EDQUOT errors, because deleting files may not help. Finding the
 * holders of space visits every snapshot, and a full cluster rejects many requests, so the results
 * are reused. Thread-safe.
 */
final class SpaceHolders {
  static final Duration PERIOD = Duration.ofSeconds(1);

  /** The errors of further callers within a period name no snapshots. */
  static final int CALLERS_MAX = 8;

  private static final int NAMED_MAX = 3;
  private static final String LISTING = "'sandstore df' lists what holds space";
  private static final Pattern QUOTA_EXCEEDED =
      Pattern.compile("( for snapshots)? used, [0-9]+ more needed$");

  private final Clock clock;
  private final Function<Ask, Answer> namespace;
  private final ReentrantLock lock = new ReentrantLock();
  private final Map<Optional<Credentials>, HeldSpace> hints = new HashMap<>();
  private Deadline periodEnd;

  SpaceHolders(Clock clock, Function<Ask, Answer> namespace) {
    this.clock = clock;
    this.namespace = namespace;
    this.periodEnd = clock.deadline(PERIOD);
  }

  /** Explains a rejected upload, from the local state and the holders that the caller may list. */
  PosixException explain(PosixException error, Optional<Credentials> caller) {
    return error.errno() == Errno.ENOSPC ? advise(error, held(caller), false) : error;
  }

  /** Explains a rejected command. */
  PosixException explain(PosixException error, Optional<Credentials> caller, Command command) {
    if (error.errno() != Errno.ENOSPC) {
      return error;
    }
    // The largest holder is often the snapshot that the caller is trying to recover from.
    if (command.hasRestoreSnapshot() || command.hasCloneTree() || command.hasContinueClone()) {
      return new PosixException(
          Errno.ENOSPC,
          error.getMessage() + "; keep the source, and delete other data; " + LISTING);
    }
    return advise(error, held(caller), Cost.of(command).kind() == Cost.Kind.FREES);
  }

  /** Adds the remedy to an exceeded quota, whose stored wording must not change. */
  static Outcome explainQuota(Outcome outcome) {
    if (outcome.getFault().getErrno() == Errno.EDQUOT) {
      return outcome.toBuilder().setFault(withQuotaRemedy(outcome.getFault())).build();
    }
    return outcome.getStepFault().getErrno() == Errno.EDQUOT
        ? outcome.toBuilder().setStepFault(withQuotaRemedy(outcome.getStepFault())).build()
        : outcome;
  }

  private static Fault withQuotaRemedy(Fault fault) {
    Matcher exceeded = QUOTA_EXCEEDED.matcher(fault.getMessage());
    if (!exceeded.find()) {
      return fault;
    }
    String remedy =
        exceeded.group(1) == null
            ? "; delete files or clones under this quota, or raise it; "
            : "; delete users' snapshots or clones under this quota, or raise it; ";
    // A command sees only its own part of a large write, and the earlier parts as used.
    String figures =
        fault
            .getMessage()
            .replace(" bytes used, ", " bytes used, counting unfinished uploads; at least ");
    return fault.toBuilder().setMessage(figures + remedy + LISTING).build();
  }

  private static PosixException advise(PosixException error, HeldSpace held, boolean deleting) {
    String message = error.fault().getMessage();
    boolean heap = message.contains("not enough memory");
    ToLongFunction<SpaceHolder> size = heap ? SpaceHolder::getHeldFiles : SpaceHolder::getHeldBytes;
    // Any snapshot or clone makes a delete save rows, even one that holds nothing yet.
    boolean blocked = heap && deleting;
    Optional<SpaceHolder> first =
        held.getHoldersList().stream()
            .filter(holder -> !holder.getCommand().isEmpty())
            .filter(holder -> blocked || (isSnapshot(holder) && size.applyAsLong(holder) > 0))
            .max(Comparator.comparing(SpaceHolders::isSnapshot).thenComparingLong(size));
    String remedy =
        blocked && first.isPresent()
            ? "deleting files takes memory while a snapshot or clone tracks them"
            : "to free space, delete files or clones";
    return new PosixException(
        Errno.ENOSPC,
        "%s%s; %s; %s%s"
            .formatted(
                message,
                summary(held),
                remedy,
                LISTING,
                first.map(SpaceHolders::deletion).orElse("")));
  }

  private static boolean isSnapshot(SpaceHolder holder) {
    return !holder.getKind().equals("clone");
  }

  private static String deletion(SpaceHolder holder) {
    return "; if this %s is no longer needed, %s: %s"
        .formatted(
            holder.getKind().replace('_', ' '),
            holder.getForeign() ? "have its creator or an admin run" : "run",
            holder.getCommand());
  }

  private HeldSpace held(Optional<Credentials> caller) {
    lock.lock();
    try {
      if (periodEnd.passed()) {
        hints.clear();
        periodEnd = clock.deadline(PERIOD);
      }
      return hints.size() < CALLERS_MAX
          ? hints.computeIfAbsent(caller, this::find)
          : hints.getOrDefault(caller, HeldSpace.getDefaultInstance());
    } finally {
      lock.unlock();
    }
  }

  private HeldSpace find(Optional<Credentials> caller) {
    // Several, because the largest has no command if its current path is not found.
    var op = GetHeldSpace.newBuilder().setRanked(NAMED_MAX);
    Ask.Builder ask = Ask.newBuilder().setQuery(Query.newBuilder().setGetHeldSpace(op));
    caller.ifPresent(ask::setCredentials);
    return namespace.apply(ask.build()).getHeldSpace();
  }

  private static String summary(HeldSpace held) {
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
    return (snapshot.getName().isEmpty()
            ? "the base"
            : ShellSyntax.printableWord(snapshot.getName()))
        + " of "
        + ShellSyntax.printableWord(snapshot.getSourcePath());
  }
}
