package io.sandstore.namespace;

import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RaiseLevel;
import java.util.HashSet;
import java.util.stream.Collectors;

/**
 * Applies commands to a {@link NamespaceState}: validates each one, suppresses duplicates through
 * the caller's session, and dispatches it to the class that implements it.
 *
 * <p>Deterministic and not thread-safe; only the applying thread uses it.
 */
final class CommandExecutor {

  /** On in tests, so that every test of a command also tests its {@link Cost}. */
  private static final boolean CHECK_COSTS = CommandExecutor.class.desiredAssertionStatus();

  private final NamespaceState state;
  private final Contents contents;
  private final Names names;
  private final CacheFiles cache;
  private final TreeCopies treeCopies;
  private final LockCommands lockCommands;
  private final OrphanReaper reaper;
  private final CompoundCommands compounds;
  private final SnapshotCommands snapshots;
  private final CloneCommands clones;

  CommandExecutor(
      NamespaceState state,
      Contents contents,
      Names names,
      CacheFiles cache,
      TreeCopies treeCopies,
      LockCommands lockCommands) {
    this.state = state;
    this.contents = contents;
    this.names = names;
    this.cache = cache;
    this.treeCopies = treeCopies;
    this.lockCommands = lockCommands;
    this.reaper = new OrphanReaper(state, names);
    this.compounds = new CompoundCommands(state, names, contents, this::execute);
    this.snapshots = new SnapshotCommands(state, names);
    this.clones = new CloneCommands(state, names);
  }

  /**
   * Checks that this release can apply every command of a batch.
   *
   * @throws LaterReleaseException if it cannot
   */
  void requireKnown(long index, Batch batch) {
    for (Command command : batch.getCommandsList()) {
      int needed =
          raisesLevel(command)
              ? command.getRaiseLevel().getLevel()
              : FeatureLevel.of(command).number();
      if (needed > state.known.number()) {
        throw new LaterReleaseException(
            "entry %d: %s"
                .formatted(index, FeatureLevel.tooOld("this node", state.known.number(), needed)));
      }
      // A command without any field belongs to no release, so every member rejects it.
      boolean empty = command.getUnknownFields().asMap().isEmpty();
      if (command.getOpCase() == Command.OpCase.OP_NOT_SET && !empty) {
        throw new LaterReleaseException(
            ("entry %d has a command that this release does"
                    + " not support (field %s): upgrade this node")
                .formatted(index, command.getUnknownFields().asMap().keySet()));
      }
    }
  }

  /** Applies one command. A rejected command changes no file and yields a fault. */
  Outcome apply(Command command) {
    long before = CHECK_COSTS ? state.liveBytes() : 0;
    Outcome outcome = applyOnce(command);
    // On disk a deleted name frees no heap to pay for its orphan; the budget allows for that.
    if (CHECK_COSTS
        && state.tree.inodes instanceof FrozenMap<?, ?>
        && state.liveBytes() - before > Cost.of(command).heapBytes()) {
      throw new AssertionError(
          "%s took %d bytes, more than its %s"
              .formatted(command.getOpCase(), state.liveBytes() - before, Cost.of(command)));
    }
    return outcome;
  }

  private Outcome applyOnce(Command command) {
    try {
      CommandCheck.checkNumbering(command);
      if (command.getSession() == 0) {
        return execute(command);
      }
      state.sessions.requireOwn(command.getSession(), sessionOwner(command));
      return state
          .sessions
          .admit(command, state.time.ageMs())
          .orElseGet(() -> executeOnce(command));
    } catch (Refused refused) {
      return Outcomes.fault(refused);
    }
  }

  /** Returns the uid of a user or reader that acts on its own behalf, otherwise 0. */
  private int sessionOwner(Command command) {
    Credentials credentials = command.getCredentials();
    return credentials.getItself()
            && Callers.identify(state, true, credentials) instanceof Confined user
        ? user.uid()
        : 0;
  }

  private Outcome executeOnce(Command command) {
    Outcome outcome;
    try {
      outcome = execute(command);
    } catch (Refused refused) {
      outcome = Outcomes.fault(refused);
    }
    state.sessions.remember(command, outcome);
    return outcome;
  }

  private Outcome execute(Command command) {
    CommandCheck.checkOperation(command);
    FeatureLevel needed = FeatureLevel.of(command);
    if (!state.level.carriesOut(needed)) {
      throw Refused.levelTooLow(state.level, needed);
    }
    state.caller = Callers.identify(state, command.hasCredentials(), command.getCredentials());
    if (state.caller instanceof Confined user) {
      user.check(command);
    }
    return switch (command.getOpCase()) {
      case CREATE -> names.create(command.getCreate());
      case CREATE_UNNAMED -> names.createUnnamed(command.getCreateUnnamed());
      case MKDIR -> names.mkdir(command.getMkdir());
      case SYMLINK -> names.symlink(command.getSymlink());
      case MAKE_NODE -> names.makeNode(command.getMakeNode());
      case LINK -> names.link(command.getLink());
      case UNLINK -> names.unlink(command.getUnlink());
      case PUBLISH -> names.publish(command.getPublish());
      case RMDIR -> names.rmdir(command.getRmdir());
      case RENAME -> names.rename(command.getRename());
      case EXCHANGE -> names.exchange(command.getExchange());
      case SET_XATTR -> {
        Inode changed =
            state.xattrs.set(
                command.getSetXattr(),
                state.time.dateMs(),
                state.caller,
                state.level.includes(FeatureLevel.CACHE));
        state.changes.attributes(changed);
        yield Outcomes.attributes(changed);
      }
      case ALLOCATE -> contents.allocate(command.getAllocate());
      case LOCK_FILE -> lockCommands.lock(command);
      case CANCEL_LOCK -> lockCommands.cancel(command);
      case KEEP_SESSION -> Outcome.getDefaultInstance(); // Admission renews the session.
      case EXPIRE_LOCKS -> lockCommands.expire(command.getExpireLocks());
      case SET_ATTRIBUTES -> contents.setAttributes(command.getSetAttributes());
      case WRITE -> contents.write(command.getWrite());
      case COMPOUND -> compounds.apply(command);
      case RESERVE_INODES -> compounds.reserveInodes(command);
      case COPY_RANGE -> contents.copyRange(command.getCopyRange());
      case COPY_TREE -> treeCopies.copy(command.getCopyTree());
      case CREATE_SNAPSHOT ->
          snapshots.create(command.getCreateSnapshot(), command.getHeapBytesMax());
      case RESTORE_SNAPSHOT ->
          snapshots.restore(command.getRestoreSnapshot(), command.getHeapBytesMax());
      case DELETE_SNAPSHOT -> snapshots.delete(command.getDeleteSnapshot());
      case CLONE_TREE -> clones.create(command.getCloneTree(), command.getHeapBytesMax());
      case PROMOTE_CLONE -> clones.promote(command.getPromoteClone(), command.getHeapBytesMax());
      case DISCARD_CLONE -> clones.discard(command.getDiscardClone());
      case SET_QUOTA -> new QuotaCommands(state).set(command.getSetQuota());
      case SET_ACCOUNT -> state.accounts.set(command.getSetAccount(), state.level);
      case RETAIN_ORPHANS -> {
        reaper.retain(command.getRetainOrphans());
        yield Outcome.getDefaultInstance();
      }
      case OPEN_SESSION ->
          Outcomes.value(
              state.sessions.open(
                  command.getOpenSession().getNonce(), sessionOwner(command), state.time.ageMs()));
      case CLOSE_SESSION -> {
        var op = command.getCloseSession();
        state.sessions.close(op.getSession(), op.getNonce());
        yield Outcome.getDefaultInstance();
      }
      case ALLOCATE_BLOCKS ->
          Outcomes.value(state.blocks.allocate(command.getAllocateBlocks().getCount()));
      case RAISE_BLOCK_FLOOR -> {
        state.blocks.raiseFloor(command.getRaiseBlockFloor().getFloor());
        yield Outcomes.value(state.blocks.floor);
      }
      case ADD_HOLDER -> contents.addHolder(command.getAddHolder());
      case MOVE_HOLDER -> contents.moveHolder(command.getMoveHolder());
      case EXPIRE_SESSIONS -> {
        state.sessions.expire(command.getExpireSessions().getUnusedSinceMs());
        yield Outcome.getDefaultInstance();
      }
      case EVICT -> cache.evict(command.getEvict());
      case MERGE -> contents.merge(command.getMerge());
      case COMPACT -> contents.compact(command.getCompact());
      case REAP_ORPHANS -> Outcomes.value(reaper.reap(command.getReapOrphans().getUnusedSinceMs()));
      case RAISE_LEVEL -> raiseLevel(command.getRaiseLevel());
      case OP_NOT_SET ->
          throw new Refused(Errno.EPROTO, "this release does not support the command");
    };
  }

  private Outcome raiseLevel(RaiseLevel op) {
    if (!listsCurrentMembers(op)) {
      throw new Refused(Errno.EAGAIN, "the cluster's membership has changed");
    }
    FeatureLevel raised = FeatureLevel.numbered(op.getLevel()).orElseThrow();
    state.setLevel(state.level.includes(raised) ? state.level : raised);
    return Outcomes.value(state.level.number());
  }

  /** Returns true for a {@code RaiseLevel} command, unless every release would reject it. */
  private boolean raisesLevel(Command command) {
    return command.hasRaiseLevel()
        && CommandCheck.isInOrder(command)
        && listsCurrentMembers(command.getRaiseLevel());
  }

  private boolean listsCurrentMembers(RaiseLevel op) {
    return new HashSet<>(op.getMembersList())
        .equals(
            state.blocks.configuration().getMembersList().stream()
                .map(Member::getId)
                .collect(Collectors.toSet()));
  }
}
