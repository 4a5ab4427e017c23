package io.sandstore.raft;

import io.sandstore.raft.RaftInbox.Proposal;
import java.util.List;

/** The proposals in one log entry. They complete when an entry with that index is applied. */
record Pending(long term, List<Proposal> proposals, CommitTimeline timeline) {

  void fail(Exception cause) {
    proposals.forEach(proposal -> proposal.outcome().completeExceptionally(cause));
  }
}
