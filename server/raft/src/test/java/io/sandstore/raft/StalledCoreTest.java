package io.sandstore.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.jvm.JvmHost;
import io.sandstore.raft.RaftCore.Role;
import io.sandstore.wire.HardState;
import io.sandstore.wire.RaftMessage.DiskState;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The rules that apply while a member waits for its disk. */
class StalledCoreTest extends CoreFixture {

  private RaftCore establishedLeader() {
    RaftCore leader = leader();
    drain(leader);
    leader.receive(new Message.AppendReply(2, 1, 2, true, 1, 0, 0, 1, 0), now);
    leader.receive(new Message.AppendReply(3, 1, 2, true, 1, 0, 0, 1, 0), now);
    drain(leader);
    return leader;
  }

  /** Runs heartbeat rounds in which members 2 and 3 report these states. */
  private void heartbeats(RaftCore leader, int rounds, DiskState second, DiskState third) {
    for (int i = 0; i < rounds; i++) {
      now += TIMING.heartbeatNanos();
      leader.tick(now);
      for (Message sent : leader.isStalled() ? leader.readyWhileStalled().now() : drain(leader)) {
        if (sent instanceof Message.Heartbeat beat) {
          DiskState disk = beat.to() == 2 ? second : third;
          leader.receive(
              new Message.HeartbeatReply(beat.to(), 1, 2, beat.round(), 7, 0), disk, now);
        }
      }
    }
  }

  @ParameterizedTest
  @CsvSource({
    "STALLED, STALLED, LEADER",
    "WORKING, WORKING, LEADER",
    "PROBED, STALLED, LEADER",
    "PROBED, PROBED, FOLLOWER",
    "PROBED, UNREPORTED, FOLLOWER"
  })
  void stalledLeaderStepsDownOnlyForAMajorityWithProvenDisks(
      DiskState second, DiskState third, Role role) {
    RaftCore leader = establishedLeader();
    leader.setStalled(true, now);
    heartbeats(leader, 300, second, third);
    assertThat(leader.role()).isEqualTo(role);
    assertThat(leader.leaseUntil() > now).isEqualTo(role == Role.LEADER);
  }

  @Test
  void leaderStaysIfFollowersLeaveASharedStallSlightlyEarlier() {
    RaftCore leader = establishedLeader();
    leader.setStalled(true, now);
    heartbeats(leader, 100, DiskState.STALLED, DiskState.STALLED);
    heartbeats(leader, 6, DiskState.PROBED, DiskState.PROBED);
    assertThat(leader.role()).isEqualTo(Role.LEADER);
  }

  @Test
  void followerCountsAsDownOnlyIfItStallsAlone() {
    RaftCore leader = establishedLeader();
    heartbeats(leader, 300, DiskState.STALLED, DiskState.STALLED);
    assertThat(leader.isAlive(2, now)).isTrue();
    assertThat(leader.successor(now)).isZero();
    heartbeats(leader, 10, DiskState.STALLED, DiskState.WORKING);
    assertThat(leader.isAlive(2, now)).isFalse();
    assertThat(leader.successor(now)).isEqualTo(3);
  }

  @Test
  void voteAndAcknowledgmentWaitForTheDisk() {
    RaftCore core = core(1, 0);
    now += ELECTION;
    core.receive(new Message.Vote(2, 1, 2, 0, 0, false), now);
    core.receive(new Message.Append(2, 1, 2, 0, 0, List.of(entry(2, 1)), 0, 1, 1), now);
    core.setStalled(true, now);
    core.receive(new Message.Heartbeat(2, 1, 2, 0, 2), DiskState.WORKING, now);
    assertThat(core.readyWhileStalled().now())
        .hasExactlyElementsOfTypes(Message.HeartbeatReply.class);
    core.setStalled(false, now);
    assertThat(core.ready(true).afterSync())
        .hasExactlyElementsOfTypes(Message.VoteReply.class, Message.AppendReply.class);
  }

  @Test
  void stalledFollowerDoesNotCampaign() {
    RaftCore core = core(1, 0);
    core.setStalled(true, now);
    core.tick(now + 3 * ELECTION);
    assertThat(core.role()).isEqualTo(Role.FOLLOWER);
    assertThat(core.readyWhileStalled().now()).isEmpty();
  }

  @Test
  void leaderThatStepsDownDoesNotVoteDuringItsLease() {
    RaftCore leader = establishedLeader();
    leader.setStalled(true, now);
    long leaseUntil = 0;
    for (int i = 0; i < 30 && leader.role() == Role.LEADER; i++) {
      leaseUntil = leader.leaseUntil();
      heartbeats(leader, 1, DiskState.PROBED, DiskState.PROBED);
    }
    leader.setStalled(false, now);
    assertThat(leaseUntil).isGreaterThan(now);
    Message vote = new Message.Vote(2, 1, 3, 1, 2, false);
    leader.receive(vote, leaseUntil);
    assertThat(drain(leader)).isEmpty();
    leader.receive(vote, now + ELECTION);
    assertThat(drain(leader)).containsExactly(new Message.VoteReply(1, 2, 3, true));
  }

  @Test
  void leaderWhoseEveryWriteTakesASecondStepsDown() {
    RaftCore leader = establishedLeader();
    for (int i = 0; i < 3; i++) {
      leader.setStalled(true, now);
      heartbeats(leader, 9, DiskState.PROBED, DiskState.PROBED);
      leader.setStalled(false, now);
    }
    assertThat(leader.role()).isEqualTo(Role.FOLLOWER);
  }

  @Test
  void lostAppendsAreRetransmittedAfterAStall() {
    RaftCore leader = leader();
    drain(leader);
    leader.setStalled(true, now);
    heartbeats(leader, 1, DiskState.WORKING, DiskState.STALLED);
    leader.setStalled(false, now);
    leader.tick(now);
    assertThat(drain(leader))
        .hasOnlyElementsOfType(Message.Append.class)
        .extracting(Message::to)
        .containsExactly(2L);
  }

  @Test
  void stalledFollowerDoesNotReplyToALeaderOfAnOlderRelease() {
    RaftCore core = core(1, 0);
    core.setStalled(true, now);
    core.receive(new Message.Heartbeat(2, 1, 1, 0, 1), DiskState.UNREPORTED, now);
    assertThat(core.readyWhileStalled().now()).isEmpty();
  }

  @Test
  void termLearnedDuringAStallIsStoredAfterwards() {
    RaftCore core = core(1, 0);
    core.setStalled(true, now);
    core.receive(new Message.Heartbeat(2, 1, 5, 0, 1), now);
    assertThat(core.readyWhileStalled().mustSync()).isFalse();
    core.setStalled(false, now);
    assertThat(core.ready(true).hardState().map(HardState::getTerm)).contains(5L);
  }

  @Test
  void appendsCannotJoinAStalledWriteAndTheirQueueIsBounded() {
    RaftInbox inbox = new RaftInbox(JvmHost.create(2));
    Entry quarter = new Entry(1, 1, Entry.Kind.COMMANDS, new byte[RaftInbox.APPEND_BYTES_MAX / 4]);
    BusyClock.Mark arrival = new BusyClock.Mark(0, 0, 0);
    var append =
        new RaftInbox.Received(
            new Message.Append(2, 1, 1, 0, 0, List.of(quarter), 0, 1, 1),
            DiskState.UNREPORTED,
            0,
            0,
            arrival);
    var heartbeat =
        new RaftInbox.Received(
            new Message.Heartbeat(2, 1, 1, 0, 1), DiskState.WORKING, 0, 0, arrival);
    inbox.setStalled(true);
    for (int i = 0; i < 5; i++) {
      inbox.deliver(append);
    }
    inbox.deliver(heartbeat);
    assertThat(inbox.drainUrgent()).containsExactly(heartbeat);
    assertThat(inbox.drain()).hasSize(4);
    inbox.deliver(append);
    assertThat(inbox.drain()).hasSize(1);
  }
}
