package io.sandstore.chain;

import io.sandstore.host.Memory;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Batch;
import io.sandstore.wire.ChainRoom;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import java.util.ArrayDeque;
import java.util.List;

/**
 * The memory for all that a member keeps: the state, the entries that somebody may still need, and
 * what each of them may add to the state, or to the memory for blocks, where nobody else would have
 * what there is no room for. The head asks before it takes a command, so that there never is more
 * than there is room for, whatever is under way; for blocks, at whichever member has least.
 */
final class Room {

  /**
   * Of so many parts, one is not for what adds names, which nodes refuse before: so removal, which
   * leaves an answer and may need a session, goes on when the rest is full.
   */
  private static final int PARTS = 16;

  /**
   * What an entry adds.
   *
   * @param brought to the memory for blocks
   */
  private record Growth(long index, long bytes, long brought) {}

  private final Memory memory;
  private final StateMachine machine;
  private final ChainCore core;
  private final ArrayDeque<Growth> underWay = new ArrayDeque<>();
  private final RoomOfOthers others = new RoomOfOthers();
  private long growth;
  private long brought;

  /** Of commands that are taken and in no entry yet, with their own bytes. */
  private long taken;

  private long takenBrought;

  Room(Memory memory, StateMachine machine, ChainCore core) {
    this.memory = memory;
    this.machine = machine;
    this.core = core;
  }

  /** True if all that is here now has room. */
  boolean suffices() {
    return suffices(0);
  }

  private boolean suffices(long more) {
    long all = machine.bytes() + core.keptBytes() + growth + taken + more;
    return memory.hasRoom(all - all / PARTS);
  }

  /**
   * Takes a command, if there is room for it and for what it may add.
   *
   * @return OK, ENOSPC, or EAGAIN if there may be room when others are applied
   */
  Errno take(Command command) {
    long most = machine.growth(command);
    if (most == 0) {
      return Errno.OK;
    }
    long all = most + command.getSerializedSize();
    if (!suffices(all)) {
      return Errno.ENOSPC;
    }
    long brings = machine.brings(command);
    if (brings > 0) {
      long here = machine.room();
      if (brings > Math.min(here, others.leastTold())) {
        return Errno.ENOSPC;
      }
      if (brought + takenBrought + brings > Math.min(here, others.leastLeft())) {
        return Errno.EAGAIN;
      }
    }
    taken += all;
    takenBrought += brings;
    return Errno.OK;
  }

  /** What was taken since the last call is in an entry now. */
  void entered(long index) {
    add(new Growth(index, taken, takenBrought));
    taken = 0;
    takenBrought = 0;
  }

  private void add(Growth more) {
    underWay.addLast(more);
    growth += more.bytes;
    brought += more.brought;
  }

  /** For the others to hear. */
  ChainRoom here(long applied) {
    return ChainRoom.newBuilder().setBytes(Math.max(0, machine.room())).setApplied(applied).build();
  }

  void heard(long member, ChainRoom room) {
    if (core.view().has(member)) {
      others.heard(member, room);
    }
  }

  void applied(long index, Batch batch) {
    others.applied(index, batch.getCommandsList().stream().mapToLong(machine::brings).sum());
    while (!underWay.isEmpty() && underWay.getFirst().index <= index) {
      Growth gone = underWay.removeFirst();
      growth -= gone.bytes;
      brought -= gone.brought;
    }
  }

  /** A head begins with what others took. */
  void begin(List<Entry> pending) {
    others.retain(core.view());
    underWay.clear();
    growth = 0;
    brought = 0;
    for (Entry entry : pending) {
      if (entry.kind() == Entry.Kind.COMMANDS) {
        List<Command> commands = entry.commands().getCommandsList();
        add(
            new Growth(
                entry.index(),
                commands.stream().mapToLong(machine::growth).sum(),
                commands.stream().mapToLong(machine::brings).sum()));
      }
    }
  }
}
