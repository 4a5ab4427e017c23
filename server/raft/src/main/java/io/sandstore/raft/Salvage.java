package io.sandstore.raft;

import io.sandstore.host.Disk;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.CorruptLogException;
import io.sandstore.wire.AllocateBlocks;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.HardState;
import io.sandstore.wire.Member;
import io.sandstore.wire.SnapshotMeta;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.random.RandomGenerator;

/** For an operator, with the node stopped: what a disk has of a log, and the last resort. */
public final class Salvage {

  private static final String ASIDE = "raft.damaged";

  /** As many ids of blocks as are left out: those of 50 days with 1,000 small writes a second. */
  private static final int IDS_OF_A_COMMAND = 1 << 20;

  private static final int COMMANDS_OF_AN_ENTRY = 512;
  private static final int ENTRIES = 8;

  private Salvage() {}

  /**
   * What a directory has of a log.
   *
   * @param damage what is wrong with it; empty: nothing
   * @param snapshot index of the newest snapshot; 0: none
   * @param first index of the first entry that was read; 0: none
   * @param last of the last one, up to the damage
   */
  public record Holdings(
      String damage, long term, long snapshot, long first, long last, long lastTerm) {

    @Override
    public String toString() {
      return "%s, snapshot at %d, entries %d to %d, term %d"
          .formatted(
              damage.isEmpty() ? "intact" : "corrupt (" + damage + ")",
              snapshot,
              first,
              last,
              Math.max(term, lastTerm));
    }
  }

  /** Looks at a disk's log and changes nothing; empty if there is none. */
  public static Optional<Holdings> look(Disk disk) throws IOException {
    return look(disk, LogStore.DIRECTORY);
  }

  /** The same of a log that was set aside. */
  public static Optional<Holdings> lookAside(Disk disk) throws IOException {
    return look(disk, ASIDE);
  }

  /** Sets a log aside; goes on where a crash interrupted it. */
  public static void setAside(Disk disk) throws IOException {
    for (String name : disk.list(LogStore.DIRECTORY)) {
      disk.rename(LogStore.DIRECTORY + "/" + name, ASIDE + "/" + name);
    }
    if (!disk.list(ASIDE).isEmpty()) { // also what the process before this one had moved
      disk.forceDirectory(ASIDE);
      try {
        disk.forceDirectory(LogStore.DIRECTORY);
      } catch (NoSuchFileException e) {
        // The log was lost with its directory.
      }
    }
  }

  /** Removes what was set aside before. */
  public static void dropAside(Disk disk) throws IOException {
    for (String name : disk.list(ASIDE)) {
      disk.delete(ASIDE + "/" + name);
    }
  }

  private static Optional<Holdings> look(Disk disk, String directory) throws IOException {
    if (disk.list(directory).isEmpty()) {
      return Optional.empty();
    }
    Seen seen = new Seen();
    String damage = "";
    HardState state = HardState.getDefaultInstance();
    try {
      if (LogStore.exists(disk, directory)) {
        state = LogStore.look(disk, directory, seen::accept);
      } else {
        damage = "no log segment is intact";
      }
    } catch (CorruptLogException e) {
      damage = String.valueOf(e.getMessage());
    }
    long snapshot =
        directory.equals(LogStore.DIRECTORY)
            ? new SnapshotStore(disk).newest().map(SnapshotStore.Stored::index).orElse(0L)
            : 0;
    return Optional.of(
        new Holdings(damage, state.getTerm(), snapshot, seen.first, seen.last, seen.lastTerm));
  }

  private static final class Seen {
    long first;
    long last;
    long lastTerm;

    void accept(Entry entry) {
      first = first == 0 ? entry.index() : Math.min(first, entry.index());
      last = entry.index();
      lastTerm = entry.term();
    }
  }

  /**
   * Makes a member the only one of its cluster. It goes on with all that its log has; what others
   * acknowledged without it is lost, and so are blocks that only others hold. Members of before
   * must not come back with their logs: there would be two clusters of one name.
   *
   * @return the index of the entry that says so
   * @throws CorruptLogException if the log of this member is not whole
   */
  public static long standAlone(
      Disk disk, RandomGenerator random, int segmentBytes, long self, Configuration founders)
      throws IOException {
    SnapshotMeta base = SnapshotMeta.newBuilder().setConfiguration(founders).build();
    SnapshotStore snapshots = new SnapshotStore(disk);
    Optional<SnapshotStore.Stored> stored = snapshots.newest();
    if (stored.isPresent()) {
      try (SnapshotStore.Reader reader = snapshots.read(stored.get().path())) {
        base = reader.meta();
        reader.verify();
      }
    }
    Recovery recovery = new Recovery(base, (from, to, max) -> List.of());
    try (LogStore store = recovery.open(disk, random, segmentBytes)) {
      Configuration members = recovery.membership.configuration();
      Member me =
          Configurations.byId(members, self)
              .orElseThrow(() -> new IOException("this member is not in the log's configuration"));
      Member.Builder voter =
          me.toBuilder().clearLearner().clearStorage().clearDraining().clearLeaving().clearOut();
      Configuration alone = members.toBuilder().clearMembers().addMembers(voter).build();
      HardState state = recovery.state(store.hardState());
      long term = state.getTerm() + 1;
      long index = recovery.log.lastIndex() + 1;
      List<Entry> entries = new ArrayList<>();
      entries.add(new Entry(term, index, Entry.Kind.CONFIGURATION, alone.toByteArray()));
      for (int i = 1; i <= ENTRIES; i++) {
        entries.add(new Entry(term, index + i, Entry.Kind.COMMANDS, leaveOutIds().toByteArray()));
      }
      store.append(Optional.of(state.toBuilder().setTerm(term).setVote(self).build()), entries);
      return index;
    }
  }

  /**
   * Others may have given ids to blocks that this member never heard of, and have these blocks on
   * their disks. Given once more, such an id would stand for the bytes that they have.
   */
  private static Batch leaveOutIds() {
    Command some =
        Command.newBuilder()
            .setAllocateBlocks(AllocateBlocks.newBuilder().setCount(IDS_OF_A_COMMAND))
            .build();
    return Batch.newBuilder()
        .addAllCommands(Collections.nCopies(COMMANDS_OF_AN_ENTRY, some))
        .build();
  }
}
