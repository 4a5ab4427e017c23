package io.sandstore.sim.mutation;

import static io.sandstore.sim.Planted.edit;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectMethod;

import io.sandstore.sim.Planted;
import io.sandstore.sim.Planted.Edit;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Would a test say so if a mended fault came back? Each is planted again, as in {@link
 * PlantedBugsTest}, and one test class runs with it: it must fail.
 */
@Tag("long")
@Tag("mutation")
class PlantedInTestsTest {

  enum Bug {
    LOCAL_LOCK_IS_NOT_HANDED_OVER(
        "sim.locks.LockDelegationFaultsTest",
        edit(
            "client/internal/io/LockDelegation",
            "locks = changed;\n    record.write(slot, next.bytes);",
            "if (locks == FileLocks.NONE) { record.write(slot, next.bytes); } locks = changed;")),
    LOCK_IS_GRANTED_AGAINST_A_DELEGATION(
        "sim.locks.LockDelegationFaultsTest",
        edit(
            "lock/internal/FileLocks",
            "return delegations.stream().anyMatch(delegation -> delegation.conflicts(wanted));",
            "return false;")),
    DELEGATION_IS_DROPPED_WITH_ITS_LEASE(
        "sim.locks.LockDelegationFaultsTest",
        edit(
            "client/internal/io/LockDelegations",
            "Uninterrupted.finish(host, () -> commit(held.returning(), deadline));",
            "ReturnLocks op = cache.leasedEpoch() == 0 ? held.returning().toBuilder().clearLocks().build() : held.returning();"
                + " Uninterrupted.finish(host, () -> commit(op, deadline));")),
    DELEGATION_IS_USED_AFTER_A_PAUSE(
        "sim.locks.LockDelegationTest#holderThatWasPausedBeyondItsSessionGrantsNoLocalLock",
        edit(
            "client/internal/io/LockDelegation",
            "return !recalled",
            "return !recalled || !recalled")),
    A_COPY_DOES_NOT_REFERENCE_ITS_BLOCKS(
        "namespace.TreeModelTest",
        edit(
            "namespace/internal/state/Extents",
            "blocks.reference(entry.getValue().block());",
            "// unreferenced")),
    A_MEMBER_IS_REMOVED_WITH_ITS_BLOCKS(
        "sim.cluster.MembershipTest#leavingNodesThatDieWithLastCopiesStayMembers",
        edit(
            "node/internal/membership/MemberReconciler",
            "if (blocksHeld > 0) {",
            "if (blocksHeld < 0) {")),
    A_DRAINED_MEMBER_IS_REMOVED_UNASKED(
        "sim.cluster.MembershipTest#drainedPrimaryHandsOverAndUndrainRefillsIt",
        edit(
            "node/internal/membership/MemberReconciler",
            "return member.getLeaving()",
            "return member.getDraining()")),
    A_REMOVAL_IGNORES_UPLOADS(
        "sim.cluster.MembershipTest#removalWaitsForUploadsThatAreNotCommitted",
        edit("node/internal/membership/UploadFence", "fence.reported.passed()", "true")),
    A_REMOVAL_IGNORES_UNAPPLIED_WRITES(
        "raft.RaftMemberControlTest",
        edit("raft/MembershipChanges", "if (needsIdleLog) {", "if (index < 0) {")),
    A_DRAIN_IGNORES_LAST_COPIES(
        "sim.cluster.MembershipTest#bareScaleDownIsReportedAndItsLastCopiesCannotBeRemoved",
        edit(
            "node/internal/membership/DrainCheck",
            "if (lastCopies > 0) {",
            "if (lastCopies < 0) {")),
    A_DEMOTION_LOSES_THE_QUORUM(
        "node.internal.membership.MembershipRulesTest",
        edit(
            "node/internal/membership/VoterRules",
            "return current > (voters.size() - 1) / 2;",
            "return true;")),
    A_SLOT_IN_USE_IS_REUSED(
        "node.internal.membership.MembershipRulesTest",
        edit("node/internal/membership/JoinRules", "long taken = slotsInUse |", "long taken =")),
    A_VOTER_BEING_DEMOTED_DOES_NOT_CAMPAIGN(
        "raft.ScriptsTest",
        edit("raft/RaftCore", " && !membership.isBeingDemoted(self, commit)", "")),
    A_STORAGE_MEMBER_IS_PROMOTED(
        "sim.cluster.MembershipTest#newNodesNeverBootstrapACluster",
        edit(
            "raft/MembershipChanges",
            "Configurations.isCatchingUp(member)",
            "member.getLearner()")),
    AN_ABSENT_STORAGE_MEMBER_LIMITS_THE_HEAP(
        "sim.cluster.MembershipTest#absentStorageNodesDoNotHoldBackCommitsCompactionOrAdmission",
        edit("node/internal/peer/Peers", "!book.isStorage(peer.getKey())", "true")),
    A_HANDSHAKE_ADDRESS_IS_IGNORED(
        "sim.cluster.MembershipTest#outdatedNodeFollowsAPrimaryThatJoinedLater",
        edit("node/internal/request/Handshake", "book.announce(name, hello.getAddress());", "")),
    A_SNAPSHOT_IS_WRITABLE(
        "namespace.TreeModelTest",
        edit("namespace/internal/table/Inode", "if (has(READ_ONLY)) {", "if (id < 0) {")),
    A_DELETED_SNAPSHOT_KEEPS_ITS_SPACE(
        "namespace.TreeModelTest#deletedSnapshotOfLevel10FreesItsCopy",
        edit(
            "namespace/internal/effect/SnapshotDirectories",
            "state.orphans.put(root.id(), 0L);",
            "// leaked")),
    QUOTAS_ARE_NOT_RECOUNTED_AT_START(
        "namespace.TreeModelTest",
        edit(
            "namespace/internal/checkpoint/SnapshotLoader",
            "namespace.quotas.recount(namespace.tree.inodes.all().values());",
            "// uncounted")),
    A_QUOTA_WALK_MISSES_A_RENAME(
        "namespace.QuotaStepsTest",
        edit(
            "namespace/internal/effect/ProjectMove",
            "named.forEach(walk::named);",
            "named.clear();")),
    OTHERS_TAKE_RESERVED_QUOTA(
        "sim.writeback.WriteBackQuotaTest",
        edit(
            "namespace/internal/state/QuotaDemand",
            "requireUnreserved(quota, change);",
            "// unprotected")),
    A_PROMOTION_MISSES_AN_OVERWRITE(
        "namespace.TreeRulesTest",
        edit(
            "namespace/internal/effect/TreeVersion",
            "buffer.unsigned(inode.overwrites());",
            "// ignored")),
    A_CLONE_READS_WITHOUT_PERMISSION(
        "namespace.TreeRulesTest",
        edit(
            "namespace/internal/snapshot/TreeSync",
            "BoundedWalk.requireRead(state.caller, source, name);",
            "// unchecked")),
    A_CLONE_MISSES_PENDING_WRITE_BACK(
        "sim.workspaces.WorkspaceTest",
        edit("node/internal/lease/Leases", "namespace.consultedTrees(command)", "Set.of()")),
    A_RESTORE_DOES_NOT_FENCE_ITS_TREE(
        "sim.workspaces.WorkspaceTest#changeInsideATreeWaitsForARestoreThatIsRecallingLeases",
        edit("node/internal/lease/Leases", ": touched.wholeDirectories()", ": Set.of()")),

    A_REFUSED_BATCH_CREATES_ITS_OTHER_FILES(
        "sim.writes.BatchWriteTest",
        edit(
            "namespace/internal/command/CompoundCommands",
            "op.getAtomic() ? firstRefusal(op) : Optional.empty()",
            "Optional.empty()")),
    A_BATCH_READS_WITHOUT_PERMISSION(
        "sim.reads.BatchReadTest",
        edit(
            "namespace/internal/query/Queries",
            "caller.require(file, Access.READ, place.name());",
            "// unchecked")),
    A_USED_SEGMENT_IS_EMPTIED_UNDER_ITS_OLD_NAME(
        "raft.LogCrashTest",
        edit(
            "raft/LogStore",
            "    if (spares().size() < sparesMax) {\n      disk.rename(",
            """
                if (spares().size() < sparesMax) {
                  try (io.sandstore.host.DiskFile old = disk.open(path(directory, number), false)) {
                    old.write(java.nio.ByteBuffer.allocate(HEADER_BYTES), 0);
                    old.force();
                  }
                  disk.rename(""")),
    WHAT_A_START_FINDS_IN_THE_LOG_IS_NOT_FORCED(
        "raft.LogCrashTest",
        edit(
            "raft/LogStore",
            "      forceLastFrame(segments.lastEntry().getValue());",
            "      // as it is found")),
    WHAT_IS_PINNED_LEAVES_THE_CACHE(
        "sim.space.CacheTest",
        edit(
            "namespace/internal/table/CacheMark",
            "        return NONE; // pin, off, or a word of a later release",
            "        return new CacheMark(true, 0);")),
    WHAT_IS_NO_CACHE_IS_EVICTED(
        "sim.space.CacheTest",
        edit(
            "namespace/internal/effect/CacheRules",
            "return CacheMark.NONE;",
            "return new CacheMark(true, 0);")),
    WHAT_WAS_USED_LAST_LEAVES_FIRST(
        "sim.space.CacheTest",
        edit(
            "node/internal/eviction/Evictor",
            "Comparator.comparingLong(Candidate::idleMs).reversed()",
            "Comparator.comparingLong(Candidate::idleMs)")),
    NOBODY_TELLS_THE_NEXT_PRIMARY_WHAT_WAS_USED(
        "sim.space.CacheTest",
        edit(
            "node/internal/eviction/Evictor",
            "if (use.getReadCount() + use.getOpenCount() == 0) {",
            "if (use.getReadCount() + use.getOpenCount() >= 0) {")),
    WHAT_CHANGED_SINCE_IT_WAS_CHOSEN_IS_EVICTED(
        "namespace.CacheFilesTest",
        edit(
            "namespace/internal/effect/CacheEviction",
            "            && inode.ctimeMs() == entry.getCtimeMs();",
            "            && inode.ctimeMs() >= 0;")),
    THE_MEMORY_OF_TABLES_DOES_NOT_COUNT(
        "block.MemoryBlockStoreTest",
        edit(
            "block/MemoryBlockStore",
            "    long left = capacityBytes - (long) Integer.BYTES * buckets.length;",
            "    long left = capacityBytes;")),
    PAGES_ARE_USED_AGAIN_WHILE_SOMEBODY_READS_THEM(
        "block.MemoryBlockStoreTest",
        edit(
            "block/MemoryBlockStore",
            "    if (reading == null) {\n      memory.free(page);",
            "    if (reading == null || reading.leases > 0) {\n      memory.free(page);")),
    A_SEGMENT_IS_NOT_FORCED(
        "block.BlockCrashTest",
        edit(
            "block/SegmentWriter", "      if (durable) {\n", "      if (durable && done < 0) {\n")),
    AN_INDEX_COUNTS_BEFORE_ITS_DATA_IS_THERE(
        "block.BlockCrashTest",
        edit(
            "block/SegmentRecovery",
            "<= doubtful || isWhole(segment, entry.get())",
            "<= segment.end")),
    A_SEGMENT_IS_USED_AGAIN_WHILE_BLOCKS_ARE_IN_IT(
        "block.BlockCrashTest",
        edit(
            "block/SegmentSpace",
            "return segment.full && segment.living == 0 && segment.readers == 0;",
            "return segment.full && segment.readers == 0;")),
    A_SEGMENT_IS_USED_AGAIN_WHILE_IT_IS_READ(
        "sim.blocks.SegmentRoomTest",
        edit(
            "block/SegmentSpace",
            "return segment.full && segment.living == 0 && segment.readers == 0;",
            "return segment.full && segment.living == 0;")),
    A_SEGMENT_IS_USED_AGAIN_BEFORE_THE_COPIES_ARE_DURABLE(
        "block.BlockCrashTest",
        edit(
            "block/SegmentCleaner",
            "writer.write(Kind.COLD, blocks, true);",
            "writer.write(Kind.COLD, blocks, false);")),
    A_FOOTER_IS_NOT_CHECKED(
        "block.SegmentFileTest",
        edit(
            "block/SegmentRecovery",
            "if (Crc32c.of(footer, Telemetry.NONE) != label.footerCrc()) {",
            "if (footer == null) {")),
    A_BLOCK_IS_ACKNOWLEDGED_BY_ONE_HOLDER(
        "sim.blocks.BlockWriteTest",
        edit("block/BlockWriter", ": having.size() > holders.size() / 2;", ": !having.isEmpty();")),
    A_LOG_WITHOUT_ITS_SNAPSHOT_PASSES_FOR_AN_EMPTY_ONE(
        "raft.MemberCrashTest",
        edit("raft/Recovery", "    if (missing > 0) {", "    if (missing > 1L << 62) {"),
        edit("raft/Recovery", "if (beginsBehind > base.getIndex()) {", "if (beginsBehind < 0) {")),
    A_COMMAND_IS_PROPOSED_BELOW_ITS_LEVEL(
        "sim.cluster.FeatureLevelTest#rejectionSaysWhenTheLevelRisesAndFinalizingRaisesItNow",
        edit("node/internal/request/Router", "if (tooEarly.isPresent()) {", "if (log == null) {")),
    OLDER_MEMBERS_COMMIT_THE_FLOOR(
        "sim.cluster.FloorTest#olderMembersThatReturnDoNotFormTheMajorityOfTheRaise",
        edit(
            "node/internal/maintenance/FloorRaise",
            "survey.anyOlderThan(floor) || !survey.majoritySupports(floor)",
            "floor < 0")),
    THE_LEVEL_RISES_OVER_AN_OLDER_MEMBER(
        "sim.cluster.FeatureLevelTest",
        edit(
            "node/internal/maintenance/LevelSurvey",
            "return Collections.min(known.values());",
            "return Collections.max(known.values());")),
    A_STREAM_OF_A_SNAPSHOT_BEFORE_THE_LAST_ONE_ENDED(
        "raft.SnapshotStreamTest",
        edit("raft/Replication", "if (streams.add(id)) {", "if (streams.add(id) || true) {"),
        edit(
            "raft/Replication",
            "if (peer.state == Progress.State.SNAPSHOT && peer.next >= log.firstIndex()) {",
            "if (peer.state == Progress.State.SNAPSHOT) {")),
    A_SNAPSHOT_TAKES_THE_ENTRIES_BEHIND_IT(
        "raft.SnapshotStreamTest",
        edit(
            "raft/RaftCore",
            "boolean known = index <= commit || log.matches(index, indexTerm);",
            "boolean known = index <= commit;")),
    A_SNAPSHOT_TAKES_BLOCKS_THAT_ONLY_THE_LOG_HAS(
        "raft.RaftDriverAloneTest",
        edit(
            "raft/RaftCore",
            "    commitTo(snapshot.sharedWith(log));",
            "    snapshot.sharedWith(log);")),
    A_RENEWED_SNAPSHOT_IS_TAKEN_IN_THE_MIDDLE_OF_AN_ENTRY(
        "raft.SnapshotMomentTest",
        edit(
            "raft/SnapshotStreams",
            "inbox.postTask(at -> requested.complete(applier.snapshotNow()));",
            "requested.complete(applier.snapshotNow());")),
    TWO_MEMBERS_WRITE_SNAPSHOTS_AT_ONCE(
        "raft.SnapshotTurnsTest",
        edit("raft/SnapshotTurns", "this.heldUntil = at + leaseNanos;", "this.heldUntil = at;")),
    A_LEASE_WHILE_AN_OFFER_OF_LEADERSHIP_IS_ON_ITS_WAY(
        "raft.LeaseTest", edit("raft/Rounds", "if (!offers.isEmpty()) {", "if (round < 0) {")),
    AN_INTERRUPTED_INSTALL_IS_NOT_FINISHED(
        "raft.MemberCrashTest",
        edit(
            "raft/Recovery",
            "if (joint == Joint.SHORT || joint == Joint.DIVERGES) {",
            "if (joint == Joint.SHORT) {")),
    A_REFUSAL_THAT_COMES_LATE_COUNTS(
        "raft.ReplicationTest",
        edit(
            "raft/Replication",
            "if (aboutAnAppend && !peer.isStale(m)) {",
            "if (aboutAnAppend) {")),
    THE_LEADERS_DAMAGED_SNAPSHOT_IS_SENT_AGAIN(
        "raft.SnapshotTransferTest",
        edit(
            "raft/SnapshotSender",
            "renewal.renew(String.valueOf(damaged.getMessage()));",
            "log.info(\"damaged\");")),
    LEADERSHIP_IS_OFFERED_TO_THE_DEAD(
        "raft.LeaseTest",
        edit(
            "raft/Leadership",
            ".filter(id -> id != self && isFollowing(id, at))",
            ".filter(id -> id != self)"),
        edit(
            "raft/Leadership",
            "membership.isVoter(id) && isFollowing(id, at)",
            "membership.isVoter(id)")),
    A_FOLLOWER_IS_TOLD_WHAT_IS_COMMITTED_WITHOUT_CONFIRMATION(
        "raft.FollowerReadsTest",
        edit(
            "raft/Leadership",
            "    } else if (leaseUntil() > at) {",
            "    } else if (leaseUntil() > at || reader.member() != self) {")),
    AN_ANSWER_OF_BEFORE_IS_BELIEVED(
        "raft.FollowerReadsTest",
        edit(
            "raft/FollowerReads",
            "if (asked.isEmpty() || m.question() != question) {",
            "if (asked.isEmpty()) {"),
        edit(
            "raft/RaftCore",
            "if (leading == null && m.term() == term && m.from() == leader) {",
            "if (leading == null) {")),
    A_COPY_TOO_MANY_STAYS(
        "sim.blocks.RepairTest",
        edit("block/GarbageCollector", "surplus.deleteIfSurplus(block);", "")),
    A_MOVES_NEW_COPY_IS_COLLECTED_AS_SURPLUS(
        "sim.blocks.BlockMoveTest",
        edit("block/SurplusCopies", "!mayMoveHere(topology, row, own)", "true")),
    A_MOVE_IN_FLIGHT_IS_NOT_PINNED(
        "sim.blocks.BlockMoveTest", edit("block/SurplusCopies", "!pinned.contains(block) && ", "")),
    A_MOVED_BLOCK_HAS_NO_READERS_GRACE(
        "sim.blocks.BlockMoveTest", edit("block/SurplusCopies", " && !isInGrace(block)", "")),
    A_BLOCK_THAT_MOVED_BACK_IS_DELETED(
        "sim.blocks.BlockMoveTest",
        edit(
            "block/SurplusCopies",
            "      deleteIfSurplus(block);",
            "      local.store.delete(block);")),
    A_REPLAYED_MOVE_DELETES_ITS_BLOCK(
        "sim.blocks.BlockMoveTest",
        edit(
            "block/SurplusCopies",
            "if (!local.cluster.hasReplayed()) { //",
            "if (block < 0) { //")),
    A_LATE_MOVE_RECORDS_A_DELETED_COPY(
        "sim.blocks.BlockMoveTest", edit("block/SurplusCopies", "onMissing.run();", "")),
    A_TRIM_TRUSTS_THE_OTHER_HOLDERS(
        "sim.blocks.BlockMoveTest", edit("block/BlockMover", "& ~task.sources & ~own", "& 0")),
    A_MOVE_MAY_LEAVE_TWO_COPIES(
        "namespace.internal.state.BlocksTest",
        edit("namespace/internal/state/Blocks", " && isComplete(after)", "")),
    A_REUSED_SLOT_INHERITS_BLOCKS(
        "namespace.internal.state.BlocksTest",
        edit("namespace/internal/state/Blocks", "keepOnly(staying);", "")),
    COPIES_ON_OUT_MEMBERS_COUNT(
        "namespace.internal.state.BlocksTest",
        edit("block/HolderMask", "Long.bitCount(counted)", "Long.bitCount(where)")),
    PLACEMENT_IGNORES_ZONES(
        "sim.blocks.RebalanceTest#aLostZoneLosesNothingAndGetsItsCopiesBack",
        edit("block/Topology", "~inZonesOf(taken)", "all")),
    MOVES_START_BEFORE_MEMBERSHIP_SETTLES(
        "sim.blocks.RebalanceTest#threeFiveNineAndBackIsBalancedAndMovesLittle",
        edit("block/Rebalancer", "settled.passed()", "true")),
    MOVES_DO_NOT_YIELD_TO_REPAIR(
        "sim.blocks.RebalanceTest#movesWaitForRepairButNotForOneThatIsStuck",
        edit("block/MoveThrottle", "&& isRepairing()", "&& cost < 0")),
    WHO_WAITS_FOR_A_LOCK_IS_OVERTAKEN(
        "namespace.internal.state.LocksTest",
        edit(
            "namespace/internal/state/Locks",
            "if (now.isHeldAgainst(wanted) || ahead.stream().anyMatch(wanted::conflicts)) {",
            "if (now.isHeldAgainst(wanted)) {")),
    SMALL_PIECES_ARE_NEVER_MERGED(
        "sim.blocks.MergeTest",
        edit(
            "node/internal/extent/PiecesToMerge",
            "if (window.size() < FEW) {",
            "if (window.size() > 0) {")),
    COMPACTION_MOVES_OTHER_BYTES_OF_THE_BLOCK(
        "namespace.CompactTest",
        edit(
            "namespace/internal/state/Extents",
            "run.blockOffset() == move.getOldOffset() + within",
            "run.blockOffset() >= 0")),
    A_CLOCK_IS_BELIEVED_AT_ONCE(
        "sim.stalls.ClockJumpTest",
        edit(
            "namespace/internal/state/ClusterTime",
            "    if (isSmall(ahead)) {",
            "    if (ahead > -STEP_MAX_MS) {")),
    A_START_OF_A_PROFILE_IN_MEMORY_IS_WHO_IT_WAS(
        "sim.cluster.ProfilesTest",
        edit(
            "node/internal/membership/IdentityFile",
            "return profile.survivesRestart()",
            "return profile != null")),
    A_SEARCH_FOR_GARBAGE_TAKES_MINUTES(
        "contract.BlockPlaneContractTest",
        edit(
            "block/GarbageCollector",
            "while (local.running && now >= nextStep) {",
            "if (local.running && now >= nextStep) {")),
    A_CHANGE_WAITS_FOR_NO_LEASE(
        "sim.leases.LeasesTest",
        edit(
            "node/internal/lease/CacheLeaseTable",
            "if (!invalidation.getOwn()) {",
            "if (!invalidation.getOwn() && !holder.narrow) {")),
    A_FILE_STAYS_CACHED_DURING_ITS_OWN_CHANGE(
        "sim.leases.LeasesTest",
        edit("client/internal/cache/CacheSession", "current.store.remove(inode);", "")),
    A_COMMAND_DOES_NOT_WAIT_FOR_CACHES(
        "sim.leases.InodeCacheTest",
        edit("node/internal/lease/Leases", "      awaitCaches(begun.cached, deadline);\n", "")),
    A_HEAD_HANDS_OVER_BEFORE_ITS_LEASES_END(
        "sim.leases.InodeCacheTest",
        edit("chain/HeadPromises", "if (until > now) {", "if (clock == null) {")),
    A_CLIENT_RELIES_ON_A_LEASE_THAT_RAN_OUT(
        "sim.leases.LeasesTest",
        edit(
            "client/internal/cache/CacheSession",
            "long until = sent.nanos() + validNanos",
            "long until = sent.nanos() + 100 * validNanos")),
    A_CLIENTS_LEASE_OUTLASTS_THAT_OF_THE_PRIMARY(
        "sim.leases.LeasesTest",
        edit(
            "raft/LeaseReads",
            "Math.min(now.untilNanos, at + timing.leaseNanos(0));",
            "at + timing.leaseNanos(0);")),
    A_CHAIN_TAKES_MORE_THAN_IT_HAS_ROOM_FOR(
        "chain.RoomTest", edit("chain/Room", "    if (!suffices(all)) {", "    if (all < 0) {")),
    SESSION_BEGUN_AGAIN(
        "client.internal.session.SessionTest",
        edit(
            "client/internal/session/Session",
            "    while (nonce == 0) {",
            "    for (int i = 0; i < 1; i++) {")),
    NO_ROOM_IS_MADE_FOR_A_NEW_CLIENT(
        "namespace.SessionsTest",
        edit(
            "namespace/internal/state/Sessions",
            "      makeRoom(nowMs);",
            "      // full is full")),
    A_LEARNER_NEVER_HEARD_OF_HAS_CAUGHT_UP(
        "raft.LeaseTest#aMemberThatNeverAnsweredHasNotCaughtUp",
        edit(
            "raft/Leadership",
            "return isFollowing(id, at) && log.lastIndex()",
            "return log.lastIndex()")),
    UNFINISHED_SNAPSHOTS_STAY(
        "raft.MemberCrashTest",
        edit(
            "raft/SnapshotStore",
            "name.startsWith(\"snapshot-\") && name.endsWith(\".tmp\")",
            "name.isEmpty()")),
    BARRIERS_TIME_OUT_AFTER_AN_INSTALL(
        "raft.RaftDriverAloneTest#barriersFailAtOnceWhenASnapshotTakesTheLogsPlace",
        edit("raft/Leadership", "rounds.abandoned().forEach(this::fail);", "// they wait")),
    THE_NEWEST_SNAPSHOT_IS_TAKEN_FOR_THE_INSTALLED_ONE(
        "raft.ApplierTest#whatANewerSnapshotDoesNotHaveIsAppliedToIt",
        edit(
            "raft/Applier",
            "applied = meta.getIndex();\n      terms",
            "applied = installed.getIndex();\n      terms")),
    EVERY_READ_BEGINS_A_ROUND(
        "raft.LeaseTest#readsWithoutALeaseShareARound",
        edit(
            "raft/Rounds", "!waiting.isEmpty() && readsByRound.isEmpty();", "!waiting.isEmpty();")),
    STALL_RELEASES_VOTES_AND_ACKNOWLEDGMENTS(
        "raft.StalledCoreTest",
        edit(
            "raft/Outbox",
            "Ready takeWithoutDisk() {",
            "Ready takeWithoutDisk() { now.addAll(afterSync);")),
    STALL_FORGETS_A_NEW_TERM(
        "raft.StalledCoreTest",
        edit(
            "raft/Outbox",
            "Ready takeWithoutDisk() {",
            "Ready takeWithoutDisk() { hardStateChanged = false;")),
    STALL_ENDS_A_LEASE_EARLY(
        "raft.StalledCoreTest", edit("raft/RaftCore", "heardLeaderAt = nowNanos; //", "//")),
    STALL_ACCEPTS_APPENDS(
        "raft.StalledCoreTest",
        edit(
            "raft/RaftCore",
            "|| message instanceof Message.ReadIndex;",
            "|| message instanceof Message.Append;")),
    STALL_DOES_NOT_PREVENT_A_CAMPAIGN(
        "raft.StalledCoreTest",
        edit("raft/RaftCore", "} else if (stalled) {", "} else if (term < 0) {")),
    STALL_HANDS_OVER_AFTER_ONE_PROBE(
        "raft.StalledCoreTest",
        edit("raft/LeaderStall", "PROBES_NEEDED = 3;", "PROBES_NEEDED = 1;")),
    STALL_FOLLOWS_THE_ACKNOWLEDGMENT(
        "sim.stalls.DiskStallTest#stalledFollowersAcknowledgeNothingAndTheLogStopsGrowing",
        edit(
            "raft/RaftEventLoop",
            "if (ready.mustSync()) {",
            "if (ready.mustSync()) { ready.afterSync().forEach(this::send);")),
    A_REMOVED_MEMBER_IS_NOT_TOLD(
        "raft.RaftDriverAloneTest#aMemberThatHearsItIsRemovedStopsAndComesBackAsAnother",
        edit(
            "raft/RaftCore", "out.removed |= newest >= 0 && m.index() > newest;", "// it goes on")),
    ONLY_THE_FIRST_OPEN_FILES_ARE_RETAINED(
        "sim.writes.OpenFilesTest#nineThousandUnlinkedFilesStayWhileTheyAreOpenAndGoOnceTheyAreNot",
        edit(
            "client/OpenFileKeeper",
            "from < inodes.size() && !closing.getAsBoolean();",
            "from == 0;")),
    A_NEGATIVE_OFFSET_IS_TAKEN(
        "namespace.CommandCheckTest#aNegativeInlineOffsetIsRefusedAndLeaksNoBlock",
        edit(
            "namespace/internal/command/FileOperations",
            "checkRange(op.getInlineOffset(), op.getInlineData().size());",
            "// as it comes")),
    A_HOLDER_THAT_TIMED_OUT_IS_FORGOTTEN(
        "client.SilentNodeTest#aSilentHolderIsAskedForOneBlockAndNotForEach",
        edit("rpc/RpcHealth", "    suspect = true;\n", "")),
    A_READ_STARTS_OVER_THOUGH_IT_HAS_BYTES(
        "client.ReadTest#aReadEndsBehindWhatItCopiedWhenTheRestIsGone",
        edit(
            "client/internal/io/HandleReader",
            "int copied = into.position() - mark;",
            "int copied = into.position(mark).position() - mark;")),
    AN_APPENDED_RECORD_IS_TORN(
        "client.AppendTest",
        edit(
            "client/internal/io/HandleWriter",
            "uploadBuffer(!append || !from.hasRemaining());",
            "uploadBuffer(true);")),
    A_GREETING_HAS_NO_DEADLINE(
        "rpc.ConnectionsTest#whoDoesNotSayWhoItIsIsSentAway",
        edit(
            "rpc/RpcServer",
            "guest.kind == Kind.STRANGER ? GREETING_LIMIT : IDLE_LIMIT;",
            "Duration.ofDays(1);")),
    ACCEPT_SPINS_WITHOUT_DESCRIPTORS(
        "host.jvm.AcceptLoopTest",
        edit("host/jvm/AcceptLoop", "pause = pause.multipliedBy(2);", "// at once again")),
    WRITERS_HAVE_NO_BUDGET(
        "client.WriteBuffersTest#blocksAreHandedOutInTheOrderOfAskingAndNeverTooMany",
        edit(
            "client/internal/io/WriteBuffers",
            "waiting.isEmpty() && blocks < blocksMax",
            "waiting.isEmpty()")),
    AN_IDLE_READER_KEEPS_WHAT_IT_READ_AHEAD(
        "client.ReadTest#aReaderGivesBackWhatItReadAhead",
        edit("client/internal/io/ReadAhead", "(idle ? 0 : share)", "share")),
    WHO_CANNOT_SERVE_STANDS_FOR_ELECTION(
        "raft.CatchUpTest", edit("raft/RaftCore", "    behind = is;", "    behind = false;"));

    final String test;
    final List<Edit> edits;

    Bug(String test, Edit... edits) {
      this.test = "io.sandstore." + test;
      this.edits = List.of(edits);
    }
  }

  /** Runs one test class, or one {@code Class#method}; ends with 4 at the first test that fails. */
  static final class Hunt implements TestExecutionListener {

    private Hunt() {}

    public static void main(String[] arguments) {
      String test = arguments[0];
      LauncherFactory.create()
          .execute(
              LauncherDiscoveryRequestBuilder.request()
                  .selectors(test.contains("#") ? selectMethod(test) : selectClass(test))
                  .build(),
              new Hunt());
      System.exit(0);
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
      if (result.getStatus() == TestExecutionResult.Status.FAILED) {
        String why = result.getThrowable().map(Throwable::getMessage).orElse("");
        System.out.printf(
            "FAILED: %s: %s%n", test.getDisplayName(), why.strip().lines().findFirst().orElse(""));
        System.exit(4);
      }
    }
  }

  /** Returns the directories with the test classes of other modules that a mutation may name. */
  static List<Path> testClasses() {
    return Stream.of("base", "raft", "blocks", "chain", "namespace", "node", "client")
        .map(module -> Planted.module(module).resolve("target/test-classes"))
        .toList();
  }

  @TempDir Path directory;

  @ParameterizedTest
  @EnumSource
  void isFoundByItsTest(Bug bug) throws Exception {
    Planted.Ended hunt = new Planted(directory, bug.edits).run(testClasses(), Hunt.class, bug.test);
    hunt.output()
        .lines()
        .filter(line -> line.startsWith("FAILED: "))
        .forEach(line -> System.out.println(bug + ": " + line));
    assertThat(hunt.status()).as(hunt.output()).isEqualTo(4);
  }
}
