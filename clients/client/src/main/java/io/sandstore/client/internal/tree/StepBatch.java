package io.sandstore.client.internal.tree;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.internal.commit.CompoundPacker;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReadLink;
import io.sandstore.wire.ReserveInodes;
import io.sandstore.wire.Rmdir;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Symlink;
import io.sandstore.wire.Unlink;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Applies changes to names and attributes in order, up to 512 with one command. With write-back,
 * each step is a command of its own.
 *
 * <p>A step whose result is already in place counts as applied: the directory exists, the link has
 * that target, or the name is gone. Every call can therefore be repeated after a timeout. A call
 * that adds a step first sends a full batch, and has not added the step if it throws.
 *
 * <p>Call {@link #flush} at the end. Not thread-safe. Batches of one client that create entries
 * concurrently are correct but slow, because a session has one range of reserved inode numbers.
 */
public final class StepBatch {
  private static final int RESERVED_INODES = 4 * CompoundPacker.STEPS_MAX;

  /** Errors of a request that no step has caused. */
  private static final Set<Errno> UNAVAILABLE =
      Set.of(Errno.ETIMEDOUT, Errno.EAGAIN, Errno.EBADF, Errno.EIO, Errno.SESSION_EXPIRED);

  /** Receives the result of a step, in the order of the steps. It must not call the batch. */
  public interface Result {
    /** Returns to continue with the next step, or throws to leave the later steps pending. */
    void rejected(PosixException cause) throws IOException;

    default void applied() {}
  }

  /** An existing file or directory, or one that an earlier step of the batch creates. */
  public static final class Target {
    private long inode;

    /** Its number in the latest command. A repeated step gets another one. */
    private long reserved;

    private Target(long inode) {
      this.inode = inode;
    }

    /** Returns 0 while the step that creates it is pending, and if that was rejected. */
    public long inode() {
      return inode;
    }

    private long number() {
      return inode != 0 ? inode : reserved;
    }
  }

  /**
   * @param base the directory of the name, or the file whose attributes change
   */
  private record Step(
      Compound.Step.Builder op, Target base, String name, @Nullable Target created, Result result) {

    Location location() {
      return MetadataClient.location(base.number(), name);
    }

    /** Returns the step with the current inode numbers. */
    Compound.Step build() {
      switch (op.getOpCase()) {
        case MKDIR -> op.getMkdirBuilder().setLocation(location());
        case SYMLINK -> op.getSymlinkBuilder().setLocation(location());
        case UNLINK -> op.getUnlinkBuilder().setLocation(location());
        case RMDIR -> op.getRmdirBuilder().setLocation(location());
        default -> op.getSetAttributesBuilder().setInode(base.number());
      }
      return (created == null ? op : op.setInode(created.reserved)).build();
    }

    Command.Builder alone() {
      Compound.Step step = build();
      Command.Builder command = Command.newBuilder();
      return switch (step.getOpCase()) {
        case MKDIR -> command.setMkdir(step.getMkdir());
        case SYMLINK -> command.setSymlink(step.getSymlink());
        case UNLINK -> command.setUnlink(step.getUnlink());
        case RMDIR -> command.setRmdir(step.getRmdir());
        default -> command.setSetAttributes(step.getSetAttributes());
      };
    }
  }

  private final MetadataClient metadata;
  private final ArrayDeque<Step> pending = new ArrayDeque<>();

  /** Halves when a command is rejected as a whole, to find the step that causes it. */
  private int stepsMax = CompoundPacker.STEPS_MAX;

  private long nextInode;
  private long reservedEnd;

  public StepBatch(ClientParts client) {
    this.metadata = client.metadata();
  }

  public static Target existing(long inode) {
    return new Target(inode);
  }

  /** Returns a result that throws the step's error, prefixed with a path. */
  public static Result orFail(String path) {
    return cause -> {
      throw new PosixException(cause.errno(), path + ": " + cause.getMessage());
    };
  }

  /** Like {@link #orFail}, but accepts that another client has removed the file. */
  public static Result orFailUnlessGone(String path) {
    return cause -> {
      if (cause.errno() != Errno.ESTALE && cause.errno() != Errno.ENOENT) {
        orFail(path).rejected(cause);
      }
    };
  }

  /**
   * Creates a directory unless it exists. Later steps can use it immediately; if it cannot be
   * created, they are rejected with ENOENT. The client's umask applies.
   */
  public Target mkdir(Target parent, String name, int mode, Result result) throws IOException {
    Mkdir.Builder op = Mkdir.newBuilder().setMode(metadata.applyUmask(mode));
    return create(Compound.Step.newBuilder().setMkdir(op), parent, name, result);
  }

  public Target symlink(Target parent, String name, String target, Result result)
      throws IOException {
    Symlink.Builder op = Symlink.newBuilder().setTarget(target);
    return create(Compound.Step.newBuilder().setSymlink(op), parent, name, result);
  }

  /** Rejected with ESTALE if the file no longer exists. A symbolic link is not followed. */
  public void setattr(Target file, AttributeChange change, Result result) throws IOException {
    SetAttributes.Builder op = metadata.withChange(SetAttributes.newBuilder(), change);
    add(new Step(Compound.Step.newBuilder().setSetAttributes(op), file, "", null, result));
  }

  /**
   * In a compound command, rejected with ESTALE if the name now has another inode.
   *
   * @param savedIn rejected with EEXIST if this snapshot lacks the file's data; 0: not checked
   */
  public void unlink(long parent, String name, long inode, long savedIn, Result result)
      throws IOException {
    Unlink.Builder unlink = Unlink.newBuilder().setSavedIn(savedIn);
    var op = Compound.Step.newBuilder().setUnlink(unlink).setInode(inode);
    add(new Step(op, existing(parent), name, null, result));
  }

  /** Like {@link #unlink}, for an empty directory. */
  public void rmdir(long parent, String name, long inode, Result result) throws IOException {
    var op = Compound.Step.newBuilder().setRmdir(Rmdir.getDefaultInstance()).setInode(inode);
    add(new Step(op, existing(parent), name, null, result));
  }

  /** Removes a file or empty directory below the top of a walk. See {@link #unlink}. */
  public void remove(TreeEntry entry, long savedIn, Result result) throws IOException {
    if (entry.stat().isDirectory()) {
      rmdir(entry.parent(), entry.name(), entry.stat().inode(), result);
    } else {
      unlink(entry.parent(), entry.name(), entry.stat().inode(), savedIn, result);
    }
  }

  /** Returns when every step has its result. */
  public void flush() throws IOException {
    while (!pending.isEmpty()) {
      send();
    }
  }

  private Target create(Compound.Step.Builder op, Target parent, String name, Result result)
      throws IOException {
    Target created = new Target(0);
    add(new Step(op, parent, name, created, result));
    return created;
  }

  private void add(Step step) throws IOException {
    while (pending.size() >= CompoundPacker.STEPS_MAX) {
      send();
    }
    pending.add(step);
  }

  private void send() throws IOException {
    Step first = pending.getFirst();
    if (first.base.inode == 0) {
      rejectFirst(new PosixException(Errno.ENOENT, "it or its directory could not be created"));
    } else if ((pending.size() == 1 && first.created != null) || metadata.writesBack()) {
      sendFirstAlone();
    } else {
      sendCompound();
    }
  }

  private void sendFirstAlone() throws IOException {
    try {
      completeFirst(metadata.mutate(pending.getFirst().alone()).getAttributes().getInode());
    } catch (PosixException e) {
      if (UNAVAILABLE.contains(e.errno())) {
        throw e;
      }
      settleFirst(e);
    }
  }

  private void sendCompound() throws IOException {
    Compound compound = pack();
    Outcome outcome;
    try {
      outcome = metadata.mutate(Command.newBuilder().setCompound(compound));
    } catch (PosixException e) {
      if (UNAVAILABLE.contains(e.errno())) {
        throw e;
      } else if (compound.getStepsCount() == 1) {
        sendFirstAlone();
      }
      stepsMax = Math.ceilDiv(compound.getStepsCount(), 2);
      return;
    }
    // Rejections come in runs, and the steps after each are sent and logged again.
    long accepted = outcome.hasStepFault() ? Math.max(4, outcome.getValue()) : stepsMax;
    stepsMax = (int) Math.min(2 * accepted, CompoundPacker.STEPS_MAX);
    for (int i = 0; i < outcome.getValue(); i++) {
      completeFirst(compound.getSteps(i).getInode());
    }
    if (outcome.getStepFault().getErrno() == Errno.ESTALE && pending.getFirst().created != null) {
      // Either the directory is gone, or the session has expired or reserved other numbers.
      reservedEnd = 0;
      sendFirstAlone();
    } else if (outcome.hasStepFault()) {
      settleFirst(PosixException.of(outcome.getStepFault()));
    }
  }

  /** Numbers the new files among the first steps, and returns those that fit into a command. */
  private Compound pack() throws IOException {
    Compound.Builder compound = Compound.newBuilder();
    int bytes = 0;
    for (Step step : pending) {
      if (compound.getStepsCount() == stepsMax || step.base.number() == 0) {
        break;
      }
      if (step.created != null) {
        if (nextInode >= reservedEnd) {
          reserve();
          return pack(); // The numbers of the earlier steps are no longer reserved.
        }
        step.created.reserved = nextInode++;
      }
      Compound.Step built = step.build();
      bytes += built.getSerializedSize();
      if (bytes > CompoundPacker.STEP_BYTES_MAX && compound.getStepsCount() > 0) {
        break;
      }
      compound.addSteps(built);
    }
    return compound.build();
  }

  private void reserve() throws IOException {
    ReserveInodes.Builder op = ReserveInodes.newBuilder().setCount(RESERVED_INODES);
    nextInode = metadata.mutate(Command.newBuilder().setReserveInodes(op)).getValue();
    reservedEnd = nextInode + RESERVED_INODES;
  }

  /** Completes a rejected step if its result is in place, and otherwise reports the error. */
  private void settleFirst(PosixException cause) throws IOException {
    Step step = pending.getFirst();
    Errno errno = cause.errno();
    boolean removes = step.op.hasUnlink() || step.op.hasRmdir();
    Optional<FileStat> present = errno == Errno.EEXIST ? find(step) : Optional.empty();
    if (present.isPresent() && isResultOf(step, present.get())) {
      completeFirst(present.get().inode());
    } else if (removes
        && (errno == Errno.ENOENT || (errno == Errno.ESTALE && find(step).isEmpty()))) {
      completeFirst(0);
    } else {
      rejectFirst(cause);
    }
  }

  private Optional<FileStat> find(Step step) throws IOException {
    Lookup.Builder op = Lookup.newBuilder().setLocation(step.location()).setNoFollow(true);
    return Attempts.get(() -> metadata.lookup(op), Errno.ENOENT, Errno.ESTALE);
  }

  private boolean isResultOf(Step step, FileStat present) throws IOException {
    if (step.op.hasSymlink() && present.isSymlink()) {
      String target = metadata.readlink(ReadLink.newBuilder().setLocation(step.location()));
      return target.equals(step.op.getSymlink().getTarget());
    }
    return step.op.hasMkdir() && present.isDirectory();
  }

  private void completeFirst(long inode) {
    Step step = pending.pop();
    if (step.created != null) {
      step.created.inode = inode;
    }
    step.result.applied();
  }

  private void rejectFirst(PosixException cause) throws IOException {
    Step step = pending.pop();
    if (step.created != null) {
      step.created.reserved = 0;
    }
    step.result.rejected(cause);
  }
}
