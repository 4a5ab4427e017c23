package io.sandstore.node.internal.auth;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.sandstore.host.Subject.Role;
import io.sandstore.namespace.CommandCheck;
import io.sandstore.namespace.Steps;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.command.Trait;
import io.sandstore.rpc.Caller;
import io.sandstore.tree.internal.TreeListings;
import io.sandstore.wire.Account;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.ChangeDisk;
import io.sandstore.wire.ChangeMembers;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.SetAccount;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.spi.LoggingEventBuilder;

/**
 * Tells who changed what, and who was refused: an event for each, of pairs of keys and values.
 * Names of files are among them, what is in files is not. Nothing is done unless somebody takes
 * them.
 */
public final class AuditLog {

  /** By which logger; off unless somebody who keeps the events turns it on. */
  public static final String LOGGER = "audit";

  private static final Logger log = LoggerFactory.getLogger(LOGGER);

  /** The fields of each operation that name a file. Reflection over all fields is slow. */
  private static final Map<FieldDescriptor, List<FieldDescriptor>> FILE_FIELDS =
      new ConcurrentHashMap<>();

  private static final int CHANGE_CHARS_MAX = 4096;

  private AuditLog() {}

  /** Somebody was not let in. */
  public static void stranger(String from, String why) {
    log.atInfo()
        .addKeyValue("from", address(from))
        .addKeyValue("what", "connect")
        .addKeyValue("outcome", Errno.EACCES.name())
        .addKeyValue("why", why)
        .log();
  }

  /**
   * A client's request was answered.
   *
   * @param from the other end of its link
   * @param outcome {@code ok} or the name of the refusal
   */
  public static void answered(Caller caller, String from, Header request, String outcome) {
    if (!log.isInfoEnabled()) {
      return;
    }
    boolean refused =
        outcome.equals(Errno.EACCES.name())
            || outcome.equals(Errno.EPERM.name())
            || outcome.equals(Errno.EPROTO.name());
    if (!refused && !isChange(request)) {
      return;
    }
    Message asked =
        request.hasMutate() ? request.getMutate().getCommand() : request.getAsk().getQuery();
    logRequest(caller, from, request, RequestLabels.operation(request), asked, outcome);
  }

  private static void logRequest(
      Caller caller, String from, Header request, String what, Message asked, String outcome) {
    Mutate mutate = request.getMutate();
    Ask ask = request.getAsk();
    LoggingEventBuilder event = event(caller, from, what);
    if (caller.role() == Role.ADMIN && (mutate.hasCredentials() || ask.hasCredentials())) {
      Credentials said = mutate.hasCredentials() ? mutate.getCredentials() : ask.getCredentials();
      event =
          said.getUser().isEmpty()
              ? event.addKeyValue("uid", Integer.toUnsignedLong(said.getUid()))
              : event.addKeyValue("for", said.getUser());
    }
    if (outcome.equals("ok") && mutate.getCommand().hasSetAccount()) {
      event = event.addKeyValue("account", change(mutate.getCommand().getSetAccount()));
    }
    if (request.hasChangeMembers()) {
      event = event.addKeyValue("members", change(request.getChangeMembers()));
    }
    if (request.hasChangeDisk()) {
      event = event.addKeyValue("disk", change(request.getChangeDisk()));
    }
    event
        .addKeyValue("files", files(asked))
        .addKeyValue("outcome", outcome)
        .addKeyValue("request", number(request))
        .log();
  }

  /**
   * Logs the steps of a compound command, up to the one that was refused. If the command failed as
   * a whole, each step gets that outcome, since after a timeout any of them may have been applied.
   *
   * @param outcome as for {@link #answered}
   */
  public static void steps(
      Caller caller, String from, Header request, String outcome, Outcome applied) {
    Command compound = request.getMutate().getCommand();
    if (!compound.hasCompound() || !log.isInfoEnabled()) {
      return;
    }
    List<Compound.Step> steps = compound.getCompound().getStepsList();
    long logged =
        applied.hasStepFault()
            ? applied.getValue() + 1
            : CommandCheck.stepsMax(compound.getCompound());
    // A refused atomic command has applied none of the steps before the refused one.
    boolean undone = applied.hasStepFault() && compound.getCompound().getAtomic();
    for (int i = undone ? (int) applied.getValue() : 0; i < steps.size() && i < logged; i++) {
      Command step = Steps.command(steps.get(i)).build();
      String what = step.getOpCase().name().toLowerCase(Locale.ROOT);
      logRequest(caller, from, request, what, step, stepOutcome(applied, i, outcome));
    }
  }

  /** Logs each denied item of a batch read or tree listing like a query for that item alone. */
  public static void deniedItems(Caller caller, String from, Header request, Answer answer) {
    deniedRanges(caller, from, request, answer.getFilesList());
    if (answer.getListingsCount() == 0) {
      return;
    }
    List<Long> directories =
        TreeListings.directories(request.getAsk().getQuery().getReadTree(), answer);
    for (int i = 0; i < directories.size(); i++) {
      if (answer.getListings(i).getFault().getErrno() == Errno.EACCES) {
        Query.Builder listing = Query.newBuilder();
        listing.getReadDirectoryBuilder().getLocationBuilder().setBase(directories.get(i));
        logRequest(caller, from, request, "read_directory", listing.build(), Errno.EACCES.name());
      }
    }
  }

  private static void deniedRanges(Caller caller, String from, Header request, List<Answer> files) {
    for (int i = 0; i < files.size() && log.isInfoEnabled(); i++) {
      if (files.get(i).getFault().getErrno() == Errno.EACCES) {
        Location file = request.getAsk().getQuery().getLookupRanges().getRanges(i).getLocation();
        Query lookup = Query.newBuilder().setLookup(Lookup.newBuilder().setLocation(file)).build();
        logRequest(caller, from, request, "lookup", lookup, Errno.EACCES.name());
      }
    }
  }

  private static String stepOutcome(Outcome applied, int step, String ofCommand) {
    if (step < applied.getStepsCount() && applied.getSteps(step).hasFault()) {
      return applied.getSteps(step).getFault().getErrno().name();
    }
    boolean refused = applied.hasStepFault() && step == applied.getValue();
    return refused ? applied.getStepFault().getErrno().name() : ofCommand;
  }

  /** Somebody asked for a change by another way than the protocol. */
  public static void changed(Caller caller, String from, String what, String outcome) {
    event(caller, from, what).addKeyValue("outcome", outcome).log();
  }

  private static LoggingEventBuilder event(Caller caller, String from, String what) {
    return log.atInfo()
        .addKeyValue("who", caller.name())
        .addKeyValue("role", caller.role().word())
        .addKeyValue("from", address(from))
        .addKeyValue("what", what);
  }

  /** As a person would ask for it, with the role of a user or the owner of a token or key. */
  private static String change(SetAccount op) {
    Account account = op.getAccount();
    String kind = account.getKindCase().name().toLowerCase(Locale.ROOT);
    String more = account.getUser().getRole() + account.getOwner();
    return String.join(" ", kind, op.getRevoke() ? "revoke" : "add", account.getName(), more)
        .strip();
  }

  /** Returns the action and its arguments, truncated because the request may be invalid. */
  private static String change(ChangeMembers request) {
    String text =
        request.getAction().name().toLowerCase(Locale.ROOT)
            + " "
            + (request.getVoters() == 0
                ? String.join(",", request.getNamesList())
                : Integer.toString(request.getVoters()))
            + (request.getReplacement().isEmpty() ? "" : " with " + request.getReplacement());
    return text.substring(0, Math.min(text.length(), CHANGE_CHARS_MAX));
  }

  private static String change(ChangeDisk request) {
    String action = request.getAction().name().toLowerCase(Locale.ROOT);
    String text = String.join(" ", action, request.getNode(), request.getDisk());
    return text.substring(0, Math.min(text.length(), CHANGE_CHARS_MAX));
  }

  /** Of a change the same wherever a client sends it again; else it is the link's. */
  private static String number(Header request) {
    Command command = request.getMutate().getCommand();
    return command.getSession() == 0
        ? Long.toString(request.getId())
        : command.getSession() + "/" + command.getSequence();
  }

  /** As the JDK writes it there is a name before it, which may be empty. */
  private static String address(String remote) {
    return remote.substring(remote.indexOf('/') + 1);
  }

  private static boolean isChange(Header request) {
    return switch (request.getBodyCase()) {
      case STEP_ASIDE, BEGIN_ANEW, FINALIZE_UPGRADE, CHANGE_MEMBERS, CHANGE_DISK -> true;
      case MUTATE -> !Operations.of(request.getMutate().getCommand()).has(Trait.UNAUDITED);
      default -> false;
    };
  }

  /** Paths, after the number of the directory where they begin if that is not the root; inodes. */
  private static List<String> files(Message asked) {
    List<String> files = new ArrayList<>();
    FieldDescriptor set =
        asked.getOneofFieldDescriptor(asked.getDescriptorForType().getOneofs().getFirst());
    if (set != null && asked.getField(set) instanceof Message op) {
      for (FieldDescriptor field : FILE_FIELDS.computeIfAbsent(set, AuditLog::fileFields)) {
        if (op.hasField(field)) {
          files.add(file(op.getField(field)));
        }
      }
    }
    return files;
  }

  private static String file(Object locationOrInode) {
    return locationOrInode instanceof Location at
        ? (at.getBase() == 0 ? "" : "#" + at.getBase() + "/") + at.getPath()
        : "#" + locationOrInode;
  }

  private static List<FieldDescriptor> fileFields(FieldDescriptor op) {
    return op.getMessageType().getFields().stream()
        .filter(field -> !field.isRepeated())
        .filter(
            field ->
                field.getType() == FieldDescriptor.Type.MESSAGE
                    ? field.getMessageType().equals(Location.getDescriptor())
                    : field.getName().equals("inode"))
        .sorted()
        .toList();
  }
}
