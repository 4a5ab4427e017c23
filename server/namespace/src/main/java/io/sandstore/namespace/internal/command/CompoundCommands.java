package io.sandstore.namespace.internal.command;

import io.sandstore.lock.internal.FileLocks;
import io.sandstore.namespace.Steps;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.effect.Contents;
import io.sandstore.namespace.internal.effect.Names;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.effect.WriteBackQuotas;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.ClusterTime;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.JournalRow;
import io.sandstore.wire.Location;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.ReserveInodes;
import io.sandstore.wire.SetAttributes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Applies compound commands, and reserves the inode numbers that they give to new files.
 *
 * @param executor applies one step with all the checks of a command
 */
public record CompoundCommands(
    NamespaceState state,
    Names names,
    Contents contents,
    Function<Command, Outcome> executor,
    BiConsumer<Command, Confined> scopeCheck) {

  private static final long NO_BLOCK = -1;
  private static final int JOINED_MAX = 512;

  Outcome reserveInodes(Command command) {
    ReserveInodes op = command.getReserveInodes();
    long first = state.tree.nextInode;
    long end = first + op.getCount();
    int owner = Callers.sessionOwner(state, command);
    state.journals.end(op.getEndsJournal(), owner);
    if (op.getForJournal() && state.semantics().hasJournals()) {
      state.journals.add(
          JournalRow.newBuilder()
              .setId(first)
              .setOwner(owner)
              .setCreatedAgeMs(state.time.ageMs())
              .setReservedFrom(first)
              .setReservedEnd(end)
              .build());
    } else {
      state.sessions.setReserved(command.getSession(), first, end);
    }
    state.tree.nextInode = end;
    return Outcomes.value(first);
  }

  public Outcome apply(Command command) {
    Compound op = command.getCompound();
    JournalRow.Builder journal =
        op.getJournal() != 0 && state.semantics().hasJournals()
            ? state
                .journals
                .require(op.getJournal(), Callers.sessionOwner(state, command))
                .toBuilder()
            : null;
    Optional<Outcome> refusal = op.getAtomic() ? firstRefusal(op) : Optional.empty();
    if (refusal.isPresent()) {
      if (op.hasBlock() && refusal.get().getStepFault().getErrno() == Errno.EDQUOT) {
        state.blocks.release(addSharedBlock(op));
      }
      return refusal.get();
    }
    long block = addSharedBlock(op);
    Supplier<Outcome> steps =
        () ->
            Steps.publishes(op) ? applyEach(command, block) : applyInOrder(command, block, journal);
    Outcome outcome = op.getAtomic() ? state.quotas.unenforced(steps) : steps.get();
    if (block != NO_BLOCK) {
      state.blocks.release(block); // Each step has taken its own reference.
    }
    return outcome;
  }

  /**
   * Checks all steps of an atomic command before any is applied. No step may replace a name that
   * another one uses, so the checks still hold when the steps are applied.
   */
  private Optional<Outcome> firstRefusal(Compound op) {
    QuotaDemand demand = new QuotaDemand(state.quotas);
    Set<Keys.Dentry> used = new HashSet<>();
    Set<Keys.Dentry> replaced = new HashSet<>();
    for (int i = 0; i < op.getStepsCount(); i++) {
      Publish step = op.getSteps(i).getPublish();
      try {
        boolean checksOtherName = step.hasUnlessFile() && state.semantics().checksOtherName();
        if (checksOtherName && !state.semantics().checksOtherNameInBatches()) {
          throw new Refused(Errno.EINVAL, Reason.BATCH_DEPENDENCY);
        }
        Tree.Place place = names.placeToPublish(step);
        if (state.quotas.isEnforced()) {
          names.addDemand(demand, step, size(op.getSteps(i)), place);
          demand.require();
        }
        Keys.Dentry target = place.key();
        List<Keys.Dentry> path = new ArrayList<>();
        state.tree.resolve(step.getTo(), false, path::add);
        if (checksOtherName) {
          state.tree.resolve(step.getUnlessFile(), true, path::add);
        }
        if (used.contains(target) || !Collections.disjoint(replaced, path)) {
          throw new Refused(Errno.EINVAL, Reason.BATCH_CONFLICT);
        }
        used.addAll(path);
        replaced.add(target);
      } catch (Refused refused) {
        return Optional.of(Outcome.newBuilder().setValue(i).setStepFault(refused.coded()).build());
      }
    }
    return Optional.empty();
  }

  private long addSharedBlock(Compound op) {
    if (!op.hasBlock()) {
      return op.getData().isEmpty() ? NO_BLOCK : contents.newBlock(op.getData());
    }
    NewExtent block = op.getBlock();
    state.blocks.checkNew(block.getBlock(), block.getWhere());
    state.blocks.add(block.getBlock(), block.getLength(), block.getWhere());
    state.blocks.spent.add(block.getBlock()); // It may be deleted right away.
    return block.getBlock();
  }

  private Outcome applyEach(Command command, long block) {
    Outcome.Builder outcome = Outcome.newBuilder();
    for (Compound.Step step : command.getCompound().getStepsList()) {
      try {
        outcome.addSteps(apply(command, step, block));
      } catch (Refused refused) {
        outcome.addSteps(Outcomes.fault(refused));
      }
    }
    return outcome.build();
  }

  private Outcome applyInOrder(Command command, long block, JournalRow.@Nullable Builder journal) {
    ClusterTime now = state.time;
    Outcome.Builder outcome = Outcome.newBuilder();
    try {
      for (Compound.Step step : command.getCompound().getStepsList()) {
        if (journal != null && step.getNumber() <= journal.getApplied()) {
          outcome.setValue(outcome.getValue() + 1);
          continue;
        }
        if (journal != null && step.hasFence()) {
          checkFence(step.getFence());
        }
        if (journal != null && !creates(step)) {
          requireNotRevived(command, inode(step), step.getRevivals());
          if (step.getReplaced() != 0) {
            requireNotRevived(command, step.getReplaced(), step.getReplacedRevivals());
          }
        }
        boolean current = checkPrecondition(command, step);
        state.time = step.getTimeMs() == 0 || !current ? now : backdated(now, step.getTimeMs());
        boolean prepaid = isPrepaid(command, step);
        if (creates(step)) {
          claimInode(command.getSession(), journal, step.getInode());
        }
        Outcome applied =
            prepaid
                ? state.quotas.unenforced(() -> apply(command, step, block))
                : apply(command, step, block);
        if (journal != null) {
          advance(journal, step);
          if (current) {
            keepMtime(command, step, applied.getAttributes());
          }
        }
        outcome.setValue(outcome.getValue() + 1).setAttributes(applied.getAttributes());
      }
    } catch (Refused refused) {
      outcome.setStepFault(refused.coded());
    } finally {
      state.time = now;
    }
    if (journal != null) {
      state.journals.put(journal.build());
    }
    return outcome.build();
  }

  /** A client commits its journal before it takes or releases a lock in the cluster. */
  private void checkFence(Compound.Fence fence) {
    if (state.sessions.sessions.get(fence.getSession()) != null) {
      return;
    }
    for (long file : fence.getFilesList()) {
      if (!hasLocks(fence.getNonce(), state.locks.of(file))) {
        throw new Refused(Errno.ENOLCK, Reason.FENCE_LOST);
      }
    }
  }

  private boolean hasLocks(long nonce, FileLocks file) {
    return file.lapsed().stream().anyMatch(lapsed -> lapsed.nonce() == nonce)
        || Stream.concat(
                file.held().stream().map(lock -> lock.owner().session()),
                file.delegations().stream().map(FileLocks.Delegation::session))
            .flatMap(id -> Stream.ofNullable(state.sessions.sessions.get(id)))
            .anyMatch(holder -> holder.nonce() == nonce);
  }

  /** A journal keeps the number of a rejected create, so that it can try another name. */
  private void claimInode(long session, JournalRow.@Nullable Builder journal, long inode) {
    Keys.Reserved reserved =
        journal == null
            ? state.sessions.reserved(session)
            : Keys.Reserved.of(journal.getReservedFrom(), journal.getReservedEnd());
    if (inode < reserved.from() || inode >= reserved.end()) {
      throw new Refused(Errno.ESTALE, Reason.INODE_NOT_RESERVED, inode);
    }
    if (journal == null) {
      state.sessions.setReserved(session, inode + 1, reserved.end());
    }
  }

  private static void advance(JournalRow.Builder journal, Compound.Step step) {
    journal.setApplied(step.getNumber());
    if (creates(step)) {
      journal.setReservedFrom(step.getInode() + 1);
    }
  }

  /** Gives a file the mtime that a late step has shown. Backups rely on a recent ctime. */
  private void keepMtime(Command compound, Compound.Step step, Attributes file) {
    SetAttributes change = step.getSetAttributes();
    boolean dates =
        creates(step)
            || step.hasWrite()
            || change.getNowMtime()
            || (change.hasSize() && !change.hasMtimeMs());
    if (!dates || step.getTimeMs() <= 0 || step.getTimeMs() >= state.time.dateMs()) {
      return;
    }
    SetAttributes.Builder op =
        SetAttributes.newBuilder().setInode(file.getInode()).setMtimeMs(step.getTimeMs());
    try {
      apply(compound, Compound.Step.newBuilder().setSetAttributes(op).build(), NO_BLOCK);
    } catch (Refused notOwner) {
      // The step itself is applied.
    }
  }

  /** Takes what a step adds to the quotas from the session's reservation, if it may use one. */
  private boolean isPrepaid(Command command, Compound.Step step) {
    return command.getCompound().getReserved()
        && !state.quotas.reservations.rows.live.isEmpty()
        && new WriteBackQuotas(state)
            .draw(command.getSession(), Callers.ids(state.caller).uid(), step);
  }

  /**
   * Keeps a client that has lost its lease from overwriting a newer change.
   *
   * @return false for an append that follows such a change
   */
  private boolean checkPrecondition(Command command, Compound.Step step) {
    if (!step.hasPrecondition() || !state.semantics().checksPreconditions()) {
      return true;
    }
    Inode file = state.tree.inodes.get(step.hasRename() ? step.getReplaced() : inode(step));
    if (file == null) {
      return true; // The step itself fails.
    }
    // The result must reveal nothing about a file that the caller cannot reach.
    Callers.identify(state, command.hasCredentials(), command.getCredentials()).requireWayTo(file);
    boolean current = matches(step.getPrecondition(), file);
    if ((!current && !step.getWrite().getAppend()) || (step.hasWrite() && file.links() == 0)) {
      throw new Refused(Errno.ESTALE, Reason.INODE_CHANGED, file.id());
    }
    return current;
  }

  /** A file that was deleted and restored since a step was made counts as another file. */
  private void requireNotRevived(Command command, long id, int seenRevivals) {
    Inode file = state.tree.inodes.get(id);
    if (file != null && file.revivals() != seenRevivals) {
      Callers.identify(state, command.hasCredentials(), command.getCredentials())
          .requireWayTo(file);
      throw new Refused(Errno.ESTALE, Reason.INODE_CHANGED, id);
    }
  }

  private static boolean matches(Compound.Precondition seen, Inode file) {
    return (!seen.hasSize() || seen.getSize() == file.size())
        && (!seen.hasOverwrites() || seen.getOverwrites() == file.overwrites())
        && (!seen.hasMode() || seen.getMode() == file.mode())
        && (!seen.hasUid() || seen.getUid() == file.uid())
        && (!seen.hasGid() || seen.getGid() == file.gid())
        && (!seen.hasCtimeMs() || seen.getCtimeMs() == file.ctimeMs());
  }

  private static ClusterTime backdated(ClusterTime now, long timeMs) {
    long date = Math.clamp(timeMs, now.dateMs() - Limits.BACKDATED_MS_MAX, now.dateMs());
    return new ClusterTime(date, now.ageMs(), now.strayedBy(), now.strayedMs());
  }

  private Outcome apply(Command compound, Compound.Step step, long block) {
    Command.Builder command = Steps.command(step);
    if (compound.hasCredentials()) {
      command.setCredentials(compound.getCredentials());
    }
    if (creates(step)) {
      return create(command.build(), step.getInode());
    }
    if (step.hasPublish() || step.getBlockLength() > 0) {
      if (state.caller instanceof Confined user) {
        scopeCheck.accept(command.build(), user);
      }
      Keys.Run data = new Keys.Run(step.getBlockLength(), block, step.getBlockOffset());
      return step.hasPublish()
          ? names.publish(step.getPublish(), size(step), made -> fill(made, step, data))
          : contents.writeShared(step.getWrite(), data, joinedOverwrites(step));
    }
    List<Location> changed = step.hasLink() ? List.of() : names(step); // A link replaces nothing.
    for (int i = 0; i < changed.size(); i++) {
      requireUnchanged(changed.get(i), i == 0 ? step.getInode() : step.getReplaced());
    }
    return executor.apply(command.build());
  }

  private int joinedOverwrites(Compound.Step step) {
    return state.semantics().joinsOverwrites()
        ? Math.clamp(Integer.toUnsignedLong(step.getJoinedOverwrites()), 0, JOINED_MAX)
        : 0;
  }

  private static int size(Compound.Step step) {
    return step.getBlockLength() > 0 ? step.getBlockLength() : step.getPublish().getData().size();
  }

  private Inode fill(Inode empty, Compound.Step step, Keys.Run shared) {
    Inode file =
        shared.length() > 0
            ? contents.begin(empty, shared)
            : contents.begin(empty, step.getPublish().getData());
    if (step.hasMtimeMs()) {
      file = file.withTimes(file.atimeMs(), 0, step.getMtimeMs(), step.getMtimeNs());
    }
    if (step.hasAtimeMs() && state.semantics().setsAtimeInSteps()) {
      // Not validated, because a primary of an earlier release would accept any value.
      int nanos = Math.clamp(step.getAtimeNs(), 0, 999_999);
      file = file.withTimes(step.getAtimeMs(), nanos, file.mtimeMs(), file.mtimeNs());
    }
    return file;
  }

  private Outcome create(Command command, long inode) {
    long next = state.tree.nextInode;
    state.tree.nextInode = inode;
    try {
      return executor.apply(command);
    } finally {
      state.tree.nextInode = next;
    }
  }

  /** A client that has lost its lease must not remove a file that another one has put there. */
  private void requireUnchanged(Location name, long expected) {
    Tree.Place place = state.tree.resolve(name, false, state.caller);
    if (place.inode().map(Inode::id).orElse(0L) != expected) {
      throw new Refused(Errno.ESTALE, Reason.NAME_CHANGED, place.name());
    }
  }

  /**
   * Returns the names that a step adds or removes, unless it gives a path. A rename has its source
   * first.
   */
  static List<Location> names(Compound.Step step) {
    return switch (step.getOpCase()) {
      case CREATE -> List.of(step.getCreate().getLocation());
      case MKDIR -> List.of(step.getMkdir().getLocation());
      case SYMLINK -> List.of(step.getSymlink().getLocation());
      case LINK -> List.of(step.getLink().getTo());
      case UNLINK -> List.of(step.getUnlink().getLocation());
      case RMDIR -> List.of(step.getRmdir().getLocation());
      case RENAME -> List.of(step.getRename().getFrom(), step.getRename().getTo());
      case SET_ATTRIBUTES, WRITE, PUBLISH, OP_NOT_SET -> List.of();
    };
  }

  /** Returns the file that a step creates, removes or changes. */
  static long inode(Compound.Step step) {
    return switch (step.getOpCase()) {
      case SET_ATTRIBUTES -> step.getSetAttributes().getInode();
      case WRITE -> step.getWrite().getInode();
      case LINK -> step.getLink().getInode();
      default -> step.getInode();
    };
  }

  static boolean creates(Compound.Step step) {
    return step.hasCreate() || step.hasMkdir() || step.hasSymlink();
  }
}
