package io.sandstore.client.internal.session;

import io.sandstore.host.internal.IoCall;
import io.sandstore.wire.Command;
import io.sandstore.wire.JournalEntry;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * The numbers of a session's commands. With a {@link HandoverState} each is noted before it is
 * used. Whoever takes this client's place finds out what became of the commands without an answer,
 * and a request that it is asked for again has its command under the number that it had before:
 * what was done is not done twice.
 */
public final class Numbers {

  private static final int NOWHERE = -1;

  /** By the cluster for each session, see Sessions. */
  private static final int ANSWERS_KEPT = 1024;

  /** A request that a successor may be asked for again. One thread carries it out. */
  static final class Asked {

    private final long name;

    /** Where it is noted. */
    private int place = NOWHERE;

    /** What is noted of it: the first command, or the first write. */
    private boolean noted;

    private long sequence;

    /** The number is one that the client before this one gave. */
    private boolean earlier;

    /** The client before this one had stored what it writes. */
    private volatile boolean written;

    /** The inode whose name the predecessor changed in the write-back journal, or 0. */
    private long journaled;

    private Asked(long name) {
      this.name = name;
    }

    private synchronized void noteAt(int newPlace) {
      place = newPlace;
    }

    /** It is noted nowhere any more. */
    private synchronized void forget(HandoverState handover) {
      if (place != NOWHERE) {
        handover.end(place);
        place = NOWHERE;
      }
    }
  }

  /**
   * A command's number, until there is an answer.
   *
   * @param file that it writes to
   * @param end bytes of the file that are stored once it is applied
   */
  record Numbered(
      long sequence,
      int place,
      @Nullable Asked asked,
      HandoverState.@Nullable Open file,
      long end) {

    /** Sent by the client before this one: nobody knows when. */
    boolean isEarlier() {
      return asked != null && asked.earlier;
    }
  }

  private final @Nullable HandoverState handover;
  private final TreeSet<Long> outstanding = new TreeSet<>();
  private long next;

  private final ScopedValue<Asked> asking = ScopedValue.newInstance();
  private final Semaphore askedPermits;
  private final Map<Long, Asked> running = new ConcurrentHashMap<>();

  /** Requests that the client before this one had not answered, until they are asked for again. */
  private final Map<Long, Asked> left = new ConcurrentHashMap<>();

  /** Of them those that wrote to a file's buffer; until it is known what was stored. */
  private final Map<Asked, HandoverState.Request> leftWrites = new HashMap<>();

  /** Commands that nobody asks for again, until it is known whether they were applied. */
  private final ArrayDeque<HandoverState.Request> leftCommands = new ArrayDeque<>();

  private volatile boolean settled;

  Numbers(@Nullable HandoverState handover) {
    this.handover = handover;
    this.settled = handover == null;
    this.next = 1 + (handover == null ? 0 : handover.sequence());
    for (HandoverState.Request request :
        handover == null ? List.<HandoverState.Request>of() : handover.requests()) {
      if (request.sequence() != 0) {
        outstanding.add(request.sequence());
      }
      if (request.name() == HandoverState.NOBODY) {
        leftCommands.add(request);
      } else {
        Asked asked = new Asked(request.name());
        asked.noteAt(request.place());
        asked.sequence = request.sequence();
        asked.earlier = request.sequence() != 0;
        left.put(request.name(), asked);
        if (request.sequence() == 0 && request.file() == 0) {
          asked.journaled = request.end();
        } else if (request.sequence() == 0) {
          leftWrites.put(asked, request);
        }
      }
    }
    this.askedPermits = new Semaphore(HandoverState.REQUESTS_MAX - left.size());
  }

  // --- Requests ---

  /** Carries out a request under a name; {@link #answered} is to be called, whatever it came to. */
  public <T> T call(long name, IoCall<T> request) throws IOException, InterruptedException {
    if (handover == null) {
      return request.run();
    }
    Asked asked = left.remove(name);
    if (asked == null) {
      askedPermits.acquire();
      asked = new Asked(name);
    }
    running.put(name, asked);
    return ScopedValue.where(asking, asked).call(request::run);
  }

  /** Nobody asks for it again. */
  public void answered(long name) {
    Asked asked = running.remove(name);
    if (asked != null) {
      forget(asked);
    }
  }

  private void forget(Asked asked) {
    if (handover != null) {
      asked.forget(handover);
    }
    if (asked.sequence != 0) {
      remove(asked.sequence);
    }
    askedPermits.release();
  }

  private void remove(long sequence) {
    synchronized (outstanding) {
      outstanding.remove(sequence);
    }
  }

  /**
   * Says which requests of the client before this one will be asked for again. The others had their
   * answer: what they wrote was taken, and may be lost.
   */
  public void answeredAllBut(Set<Long> names) {
    for (long name : List.copyOf(left.keySet())) {
      Asked asked = names.contains(name) ? null : left.remove(name);
      if (asked != null) {
        leftWrites.remove(asked);
        forget(asked);
      }
    }
    if (handover != null) {
      handover.answeredAllBut(names);
    }
  }

  /** Returns true if the client before this one had sent a command for the current request. */
  public boolean isRepeating() {
    return asking.isBound() && asking.get().earlier;
  }

  /**
   * Returns true within a request that a successor must not carry out twice, such as a synchronous
   * write.
   */
  public boolean isNoted() {
    return asking.isBound() && asking.get().noted;
  }

  /** The request that is being carried out. */
  public long asking() {
    return asking.isBound() ? asking.get().name : HandoverState.NOBODY;
  }

  /**
   * The request that a command is for, if it is the first one of it that changes names or files.
   */
  @Nullable Asked askedFor(Command.Builder command) {
    if (handover == null || !asking.isBound() || asking.get().noted || !isForPrograms(command)) {
      return null;
    }
    asking.get().noted = true;
    return asking.get();
  }

  /** What comes with it is done by the client for itself, or does no harm when it is done twice. */
  private static boolean isForPrograms(Command.Builder command) {
    return switch (command.getOpCase()) {
      case CREATE,
          CREATE_UNNAMED,
          MKDIR,
          SYMLINK,
          MAKE_NODE,
          LINK,
          UNLINK,
          RMDIR,
          RENAME,
          EXCHANGE,
          SET_ATTRIBUTES,
          SET_XATTR,
          ALLOCATE,
          COPY_RANGE ->
          true;
      default -> false;
    };
  }

  /**
   * Notes a write to a file's buffer before it is done.
   *
   * @return false if the client before this one did it, and stored the bytes
   */
  public boolean writes(HandoverState.@Nullable Open file, int bytes) {
    if (handover == null || file == null || !asking.isBound()) {
      return true;
    }
    Asked asked = asking.get();
    if (asked.written) {
      return false;
    }
    if (!asked.noted) {
      asked.noted = true;
      asked.noteAt(handover.begin(asked.name, 0, file.id(), file.taken() + bytes, bytes));
    }
    return true;
  }

  // --- Changes that write-back completes locally ---

  /** Returns the current request if a successor would carry it out again; otherwise 0. */
  public long unrecordedRequest() {
    return asking.isBound() && !asking.get().noted ? asking.get().name : 0;
  }

  /** Records that a change of the current request, or of an open file, is in the journal. */
  public void recordLocal(JournalEntry change, HandoverState.@Nullable Open file) {
    if (file != null) {
      file.setStored(change.getStored());
    }
    if (handover != null && change.getRequest() != 0) {
      asking.get().noted = true;
      asking.get().noteAt(handover.begin(change.getRequest(), 0, 0, change.getAffected(0), 0));
    }
  }

  /** Completes a {@link #recordLocal} during which the predecessor was killed. */
  public void recoverLocal(JournalEntry change) {
    if (handover == null) {
      return;
    }
    handover.files().stream()
        .filter(file -> file.id() == change.getHandle())
        .forEach(file -> file.setStored(change.getStored()));
    if (change.getRequest() != 0
        && !left.containsKey(change.getRequest())
        && askedPermits.tryAcquire()) {
      Asked asked = new Asked(change.getRequest());
      asked.journaled = change.getAffected(0);
      asked.noteAt(handover.begin(asked.name, 0, 0, asked.journaled, 0));
      left.put(asked.name, asked);
    }
  }

  /** Records that the current request's journaled change was lost, so that it is done again. */
  public void forgetLocal() {
    if (handover != null && asking.isBound()) {
      Asked asked = asking.get();
      asked.forget(handover);
      asked.noted = false;
      asked.journaled = 0;
    }
  }

  /** Returns the inode of the current request if a predecessor has journaled it; otherwise 0. */
  public long completedLocally() {
    return asking.isBound() ? asking.get().journaled : 0;
  }

  // --- Commands ---

  /**
   * True while the cluster might refuse the next command, since it keeps 1,024 answers from the
   * oldest command on that has none here. What is refused goes under another number, and would be
   * done twice if it came once more under the first. One that had a number may be the oldest.
   */
  boolean areFull(@Nullable Asked asked) {
    synchronized (outstanding) {
      return (asked == null || asked.sequence == 0)
          && !outstanding.isEmpty()
          && next - outstanding.first() >= ANSWERS_KEPT;
    }
  }

  /**
   * Numbers a command.
   *
   * @param asked see {@link #askedFor}
   * @param file whose bytes it stores, if it does
   */
  Numbered take(
      long session,
      Command.Builder command,
      @Nullable Asked asked,
      HandoverState.@Nullable Open file,
      long bytes) {
    synchronized (outstanding) {
      long earlier = asked != null && asked.earlier ? asked.sequence : 0;
      long sequence = earlier != 0 ? earlier : next++;
      outstanding.add(sequence);
      command.setSession(session).setSequence(sequence).setAcknowledgedBelow(outstanding.first());
      if (handover == null) {
        return new Numbered(sequence, NOWHERE, null, null, 0);
      }
      if (earlier != 0) {
        return new Numbered(sequence, NOWHERE, asked, null, 0);
      }
      handover.setSequence(sequence);
      if (asked != null) {
        if (asked.sequence != 0) { // under which it was refused, and not applied
          asked.forget(handover);
          outstanding.remove(asked.sequence);
        }
        asked.sequence = sequence;
        asked.noteAt(handover.begin(asked.name, sequence, 0, 0, 0));
        return new Numbered(sequence, NOWHERE, asked, null, 0);
      }
      long end = file == null ? 0 : file.stored() + bytes;
      int place =
          handover.begin(HandoverState.NOBODY, sequence, file == null ? 0 : file.id(), end, 0);
      return new Numbered(sequence, place, null, file, end);
    }
  }

  /** There is an answer, or nobody waits for one any more. */
  void done(Numbered number, boolean applied) {
    if (number.asked != null) {
      number.asked.earlier = false;
      return; // remembered until whoever asked has the answer
    }
    if (handover != null) {
      if (applied && number.file != null) {
        number.file.setStored(number.end);
      }
      handover.end(number.place);
    }
    remove(number.sequence);
  }

  // --- What the client before this one left ---

  /** False until it is known what became of what the client before this one had sent. */
  boolean isSettled() {
    return settled;
  }

  /** A command that may have been applied, or may still be; null: there is none any more. */
  HandoverState.@Nullable Request leftCommand() {
    return leftCommands.peek();
  }

  long lowest() {
    synchronized (outstanding) {
      return outstanding.first();
    }
  }

  void settle(HandoverState.Request command, boolean applied) {
    HandoverState notes = handover;
    if (notes == null) {
      return;
    }
    if (applied) {
      notes.files().stream()
          .filter(file -> file.id() == command.file())
          .forEach(file -> file.setStored(Math.max(file.stored(), command.end())));
    }
    notes.end(command.place());
    remove(command.sequence());
    leftCommands.remove(command);
  }

  /** All commands are settled: which bytes are lost, and which writes are to be done again? */
  void judge() {
    HandoverState notes = handover;
    if (notes == null || settled) {
      return;
    }
    for (HandoverState.Open file : notes.files()) {
      long unanswered = 0;
      for (Map.Entry<Asked, HandoverState.Request> write : leftWrites.entrySet()) {
        HandoverState.Request request = write.getValue();
        if (request.file() == file.id() && request.end() <= file.stored()) {
          write.getKey().written = true;
        } else if (request.file() == file.id() && request.end() <= file.taken()) {
          unanswered += request.bytes();
        }
      }
      file.judge(unanswered);
    }
    // In this order: what is noted of a write means something else once its file counts anew.
    leftWrites.keySet().stream()
        .filter(asked -> !asked.written)
        .forEach(asked -> asked.forget(notes));
    leftWrites.clear();
    notes.files().forEach(HandoverState.Open::begin);
    settled = true;
  }
}
