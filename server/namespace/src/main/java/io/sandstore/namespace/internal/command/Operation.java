package io.sandstore.namespace.internal.command;

import io.sandstore.host.Subject.Role;
import io.sandstore.namespace.CommandLevels;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Touched;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.query.Consulted;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Location;
import io.sandstore.wire.MutateOrBuilder;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;

/**
 * The definition of one replicated command. A subclass must give the command's roles and cost to
 * the constructor, and implement its validation, scope, footprint and effect. The other methods
 * have defaults that suit most commands.
 *
 * <p>Immutable. Methods that receive the state, or a view of it, need the namespace's lock.
 *
 * @param <T> the command's message
 */
public abstract class Operation<T> {
  static final Set<Role> NODES = nodesAnd();
  static final Set<Role> ADMINS = nodesAnd(Role.ADMIN);
  static final Set<Role> WRITERS = nodesAnd(Role.ADMIN, Role.USER);
  static final Set<Role> READERS = nodesAnd(Role.ADMIN, Role.USER, Role.READER);
  static final Charge FREES = new Charge(Charge.Growth.FREES, 0, 0);

  /** An outcome, an inode, two directory entries and a lock, without the command's strings. */
  private static final int REQUEST_BYTES = 1 << 10;

  /** The header and the partly used last page of a block made of inline data. */
  private static final int SMALL_BLOCK_BYTES = 2 << 10;

  final Command command;
  final T op;
  private final Set<Role> roles;
  private final List<Trait> traits;

  /** How the command grows the state, and the heap that it takes beyond that of any request. */
  final Charge extra;

  Operation(Command command, T op, Set<Role> roles, Charge extra, Trait... traits) {
    this.command = command;
    this.op = op;
    this.roles = roles;
    this.extra = extra;
    this.traits = List.of(traits);
  }

  private static Set<Role> nodesAnd(Role... others) {
    return Collections.unmodifiableSet(EnumSet.of(Role.NODE, others));
  }

  /** Returns the feature level that introduced the command. */
  public final FeatureLevel level() {
    return CommandLevels.of(command);
  }

  /** Returns the roles that may send the command. */
  public final Set<Role> roles() {
    return roles;
  }

  public boolean has(Trait trait) {
    return traits.contains(trait);
  }

  /**
   * Throws {@code Refused} if the command is invalid in every state. Runs when a node receives it,
   * and again when it is applied, because another release may have put it into the log.
   */
  public abstract void validate();

  /**
   * Throws {@code Refused} if a confined user may not send the command, or could not have opened a
   * file that it names by inode number. Paths need no check here: resolving them checks them.
   */
  public abstract void checkScope(Confined user);

  /** Returns the worst-case cost in any state. Must not fail for an invalid command. */
  public Charge cost() {
    // Without a session, no outcome is stored either.
    return extra.growth() == Charge.Growth.FREES && command.getSession() == 0
        ? new Charge(Charge.Growth.FREES, 0, command.getSerializedSize())
        : charge(extra.growth(), extra.heapBytes());
  }

  /** Adds the files and names that the command may change, so that their leases are recalled. */
  abstract void footprint(CommandFootprint footprint);

  /** Applies the valid command deterministically, or throws {@code Refused} and changes no file. */
  public abstract Outcome apply(Effects effects);

  /** Returns the number of the level that a node must support, or else stop at this command. */
  public int levelToSupport(NamespaceState state) {
    return level().number();
  }

  // --- Leases ---

  /** Returns the command's footprint in the given state. */
  public final Touched touched(NamespaceState state) {
    if (has(Trait.ON_TREE) && state.sessions.hasAnswered(command)) {
      return Touched.NOTHING;
    }
    CommandFootprint footprint = new CommandFootprint(state);
    footprint(footprint);
    Touched touched = footprint.build();
    assert touched.everything() || !has(Trait.GLOBAL) : command.getOpCase();
    return touched;
  }

  /** Adds the files that the command reads outside its footprint. */
  public void consult(Consulted consulted) {
    treesRead().forEach(top -> consulted.file(0, top, true));
  }

  /** Returns the directories below which the command reads everything and changes nothing. */
  public List<Location> treesRead() {
    return List.of();
  }

  /** Returns EACCES if the caller lacks access to the top of a tree that the command works on. */
  public Optional<Fault> treeDenial(NamespaceState state) {
    return Optional.empty();
  }

  /** Returns true if the command is a chmod or chown of one file. */
  public boolean setsModeOrOwner() {
    return false;
  }

  /** Returns true if the command may change the mode or owner of a directory in its footprint. */
  public boolean changesPermissions() {
    return has(Trait.COPIES_PERMISSIONS) || setsModeOrOwner();
  }

  // --- Admission ---

  /** Estimates the existing rows that the command changes, if its cost does not bound them. */
  public AffectedRows.Estimate affectedRows(boolean onDisk) {
    return AffectedRows.NONE;
  }

  /** Returns the limit in bytes that a copying command carries. The primary may lower it. */
  public OptionalLong heapLimit() {
    return OptionalLong.empty();
  }

  /** Returns the command with another {@link #heapLimit}. */
  public Command withHeapLimit(long bytes) {
    assert heapLimit().isPresent() : command.getOpCase();
    return command.toBuilder().setHeapBytesMax(bytes).build();
  }

  /** Returns the error to report if the command's cost does not fit. */
  public Errno errnoIfFull() {
    return Errno.ENOSPC;
  }

  /** Returns the error to report if its cost fits, but its affected rows do not. */
  public Errno errnoIfTooLarge() {
    return Errno.ENOSPC;
  }

  /** Returns the bytes of file data in the command itself. */
  int inlineBytes() {
    return 0;
  }

  /** Returns the maximum size of the blocks that are created from the inline data. */
  public final long blockBytes() {
    int bytes = inlineBytes();
    long blocks = 1L + command.getCompound().getStepsCount();
    return bytes == 0 ? 0 : bytes + blocks * SMALL_BLOCK_BYTES;
  }

  static Charge grows(long extraBytes) {
    return new Charge(Charge.Growth.GROWS, extraBytes, 0);
  }

  static Charge adjusts(long extraBytes) {
    return new Charge(Charge.Growth.ADJUSTS, extraBytes, 0);
  }

  final Charge charge(Charge.Growth growth, long extraBytes) {
    int size = command.getSerializedSize();
    // A name may also appear in the outcome, and each of its bytes may take two.
    long heap = REQUEST_BYTES + 4L * (size - inlineBytes()) + extraBytes;
    // An entry is smaller in a snapshot than on the heap.
    return new Charge(growth, heap, size + blockBytes() + heap);
  }

  // --- Eviction ---

  /** Returns what the command is expected to add to quotas, for the caller of a request. */
  public final List<QuotaForecast.Growth> quotaGrowth(
      NamespaceState state, MutateOrBuilder request) {
    return QuotaForecast.collect(state, request, quotas -> forecastInScope(quotas, 0));
  }

  final void forecastInScope(QuotaForecast quotas, long sharedBytes) {
    if (quotas.caller instanceof Confined user) {
      checkScope(user);
    }
    forecast(quotas, sharedBytes);
  }

  /** Adds new files and bytes. As a step, the command has {@code sharedBytes} more of data. */
  void forecast(QuotaForecast quotas, long sharedBytes) {}

  /** Returns the open file whose size the command may change, or 0. */
  public long resizedInode() {
    return 0;
  }

  // --- Replication of blocks ---

  /** Adds the replicas that a new block lacks, and returns its new location. */
  public interface Replicator {
    long topUp(long block, int length, long where) throws IOException, InterruptedException;

    /** Does so for each block, and updates its location. */
    default void topUp(List<NewExtent.Builder> blocks) throws IOException, InterruptedException {
      for (NewExtent.Builder block : blocks) {
        block.setWhere(topUp(block.getBlock(), block.getLength(), block.getWhere()));
      }
    }
  }

  /** Returns true if the command commits blocks that were uploaded before it. */
  public boolean hasNewBlocks() {
    return false;
  }

  /** Returns a command that {@link #hasNewBlocks} with those blocks fully replicated. */
  public Command withReplicas(Replicator replicator) throws IOException, InterruptedException {
    return command;
  }
}
