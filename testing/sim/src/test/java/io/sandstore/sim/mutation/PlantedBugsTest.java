package io.sandstore.sim.mutation;

import static io.sandstore.sim.Planted.edit;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.sim.Guests;
import io.sandstore.sim.Planted;
import io.sandstore.sim.Planted.Edit;
import io.sandstore.sim.Replay;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Is the harness worth anything? Each of these bugs is planted into a copy of one shipped source,
 * compiled, and put before the shipped classes of a process of its own: the simulation must find
 * it.
 */
@Tag("long")
@Tag("mutation")
class PlantedBugsTest {

  private static final int SEEDS = 1000;
  private static final int STEPS = 10_000;

  enum Bug {
    LOG_NOT_FORCED(
        edit("raft/LogStore", "    segment.file.force();\n    segment.end", "    segment.end")),
    BLOCK_NOT_FORCED(
        edit("block/FileBlockStore", "      if (durable) {\n", "      if (durable && id < 0) {\n")),
    ENTRY_ACKNOWLEDGED_BEFORE_THE_MAJORITY(
        edit(
            "raft/RaftCore",
            "membership.quorumValue(id -> id == self ? durable : replication.match(id));",
            "durable;")),
    STALE_LOCAL_READ(
        edit(
            "node/internal/request/Router",
            "return route(\n        onPrimary ? log::commands : log::queries, limit, () -> askHere(ask, limit), forward);",
            "return Header.newBuilder().setAnswer(namespace.ask(ask));")),
    NO_BLOCK_CHECKSUM(
        edit(
            "block/Span",
            "      if (crc != crcs.applyAsInt(chunk)) {",
            "      if (at < 0 && crc != 0) {")),
    FAILED_FORCE_RETRIED(
        edit(
            "raft/LogStore",
            "    segment.file.force();\n    segment.end",
            "    try { segment.file.force(); } catch (IOException e) { segment.file.force(); }\n    segment.end")),
    RETRY_APPLIED_TWICE(
        edit(
            "namespace/internal/state/Sessions",
            "    if (known != null) {",
            "    if (known != null && id < 0) {")),
    RENAME_WITHOUT_FORCING_THE_DIRECTORY(
        edit(
            "raft/LogStore",
            "    writeBlocks(segment, HEADER_BYTES);\n    disk.forceDirectory(directory);\n    segments",
            "    writeBlocks(segment, HEADER_BYTES);\n    segments")),
    BLOCK_IN_FLIGHT_COLLECTED(
        edit("block/GarbageCollector", "if (block < floor) {", "if (floor > 0) {")),
    SECOND_CLUSTER_FOUNDED(
        edit(
            "node/internal/membership/Founding", "    return lost.isEmpty();", "    return true;")),
    SLOW_WRITER_FORGOTTEN(
        edit(
            "client/OpenFileKeeper",
            "if (file.hasPendingBlocks()) {",
            "if (closing.getAsBoolean()) {"),
        edit(
            "node/internal/maintenance/Housekeeping",
            "Math.min(oldest.nextBlock(), holds.lowest())",
            "oldest.nextBlock()")),
    APPLYING_NEEDS_ROOM(
        edit(
            "block/StagedBlocks",
            "why = \"small blocks are waiting for free space: \" + e.getMessage();",
            "throw e;")),
    TREE_COPY_ADMITTED_WITHOUT_ITS_COST(
        Guests.COPYING,
        edit(
            "namespace/internal/command/WorkspaceOperations",
            "TreeOperation.peakBytes(op.getBytesMax())",
            "0")),
    UNKNOWN_COMMAND_REFUSED_HERE_ONLY(
        edit("namespace/Namespace", "    commands.requireKnown(index, batch);\n", ""),
        edit(
            "namespace/internal/state/NamespaceState",
            ".filter(known::includes)",
            ".map(l -> known.includes(l) ? l : known)"),
        edit(
            "namespace/internal/command/ClusterOperations",
            "    if (!listsCurrentMembers(state)) {",
            "    if (!listsCurrentMembers(state) || op.getLevel() > state.known.number()) {")),
    ATTRIBUTES_LEFT_OUT_OF_SNAPSHOTS(
        edit(
            "namespace/internal/checkpoint/SnapshotLoader",
            "namespace.xattrs.keep(new Keys.Xattr(r.getInode(), r.getName()), r.getValue());",
            "")),
    A_FOLLOWER_ANSWERS_BEFORE_IT_HAS_WHAT_IS_COMMITTED(
        "read",
        edit(
            "raft/LeaseReads",
            "applier.await(inbox.await(reached, deadline), deadline);",
            "inbox.await(reached, deadline);")),
    A_LOST_LOCK_IS_NOT_NOTICED(
        Guests.LOCKING,
        edit("client/internal/io/HandleGuard", "    fence.check();\n", ""),
        edit(
            "client/internal/io/HandleCommands",
            "return metadata.mutate(command, metadata.fences(fence), null, 0);",
            "return metadata.mutate(command);"),
        edit(
            "client/internal/io/WriteCommitter",
            "command, fences, handoverRecord, bytes",
            "command, List.of(), handoverRecord, bytes")),
    LOCKS_OUTLIVE_THEIR_SESSION(
        Guests.LOCKING,
        edit(
            "namespace/internal/state/NamespaceState",
            "new Sessions(locks::endSession)",
            "new Sessions(session -> {})")),
    WHO_WATCHES_MISSES_WHAT_A_MEMBER_FORGOT(
        Guests.WATCHING,
        edit(
            "namespace/internal/state/Changes",
            "return begun && position.compareTo(since) >= 0 && position.compareTo(now) <= 0;",
            "return begun && position.compareTo(now) <= 0;")),
    WHO_WATCHES_IS_TOLD_TWICE(
        Guests.WATCHING,
        edit(
            "namespace/internal/state/Changes",
            "if (number(middle).at.compareTo(position) > 0) {",
            "if (number(middle).at.compareTo(position) >= 0) {")),
    A_LEASE_OF_WHAT_IS_BEING_CHANGED(
        "read",
        Guests.KEEPING,
        edit(
            "node/internal/lease/CacheLeaseTable",
            "return isStable(inode, ticket)",
            "return true")),
    A_CHANGING_INODE_IS_LEASED_WITH_ITS_DIRECTORY(
        Guests.CACHING,
        edit(
            "node/internal/lease/CacheLeaseTable",
            "return !changing.containsKey(inode) && ",
            "return ")),
    QUERY_DOES_NOT_RECALL_AN_EXCLUSIVE_LEASE(
        Guests.WRITING_BACK,
        edit("node/internal/request/Router", "    caches.prepare(ask, deadline);\n", "")),
    COMMAND_DOES_NOT_RECALL_AN_EXCLUSIVE_LEASE(
        Guests.WRITING_BACK,
        edit(
            "node/internal/lease/CacheLeaseTable",
            "return recall(directories, from, at);",
            "return Optional.empty();")),
    STEP_IGNORES_ITS_EXPECTED_INODE(
        Guests.WRITING_BACK,
        edit(
            "namespace/internal/command/CompoundCommands",
            "place.inode().map(Inode::id).orElse(0L) != expected",
            "expected < 0")),
    STEP_IGNORES_ITS_PRECONDITION(
        Guests.WRITING_BACK,
        edit(
            "namespace/internal/command/CompoundCommands",
            "matches(step.getPrecondition(), file)",
            "true")),
    TENURE_IS_RETURNED_BEFORE_THE_JOURNAL_IS_DRAINED(
        Guests.WRITING_BACK,
        edit(
            "client/internal/writeback/Tenures",
            "journal.drain();\n    } finally { // After",
            "} finally { // After")),
    JOURNAL_OF_A_KILLED_CLIENT_IS_NOT_REPLAYED(
        Guests.WRITING_BACK,
        edit(
            "client/internal/writeback/Journal",
            "change : left.pending())",
            "change : left.pending().subList(0, 0))")),
    A_LIST_RESTS_ON_THE_DIRECTORY_ALONE(
        "read",
        Guests.KEEPING,
        edit(
            "node/internal/lease/CacheLeaseTable",
            "InodeState leased : states)",
            "InodeState leased : states.subList(0, 1))"));

    private final String profile;
    private final int divisor;
    final List<Edit> edits;

    Bug(Edit... edits) {
      this("raft", 1, edits);
    }

    Bug(String profile, Edit... edits) {
      this(profile, 1, edits);
    }

    /** One that only some seeds can find. */
    Bug(int divisor, Edit... edits) {
      this("raft", divisor, edits);
    }

    Bug(String profile, int divisor, Edit... edits) {
      this.profile = profile;
      this.divisor = divisor;
      this.edits = List.of(edits);
    }
  }

  /** Where a long hunt ended last, the next begins; it goes on if the runs are others by now. */
  private static final Map<Bug, Integer> FOUND_BY =
      Map.of(
          Bug.STALE_LOCAL_READ,
          7,
          Bug.NO_BLOCK_CHECKSUM,
          30,
          Bug.SECOND_CLUSTER_FOUNDED,
          25,
          Bug.ATTRIBUTES_LEFT_OUT_OF_SNAPSHOTS,
          53,
          Bug.WHO_WATCHES_MISSES_WHAT_A_MEMBER_FORGOT,
          45);

  @TempDir Path directory;

  @ParameterizedTest
  @EnumSource
  void isFoundBySimulation(Bug bug) throws Exception {
    Planted.Ended hunt =
        new Planted(directory, bug.edits)
            .run(
                List.of(),
                Replay.class,
                Integer.toString(FOUND_BY.getOrDefault(bug, 1)),
                Integer.toString(STEPS),
                Integer.toString(SEEDS),
                bug.profile,
                Integer.toString(bug.divisor));
    hunt.output()
        .lines()
        .filter(line -> line.startsWith("VIOLATION: "))
        .forEach(line -> System.out.println(bug + ": " + line));
    String end = hunt.output().substring(Math.max(0, hunt.output().length() - 2000));
    assertThat(hunt.status()).as("%s is found; the hunt ended with: %s", bug, end).isEqualTo(4);
    assertThat(hunt.output()).contains("VIOLATION: ");
  }
}
