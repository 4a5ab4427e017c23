package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Batch;
import io.sandstore.wire.CheckNodeReply;
import io.sandstore.wire.Command;

/** Runs one fsck scan after the other between a test's commands, and expects no finding. */
final class ConcurrentScan {
  private static final long ID = -1;
  private static final int ROWS = 8;

  private final Namespace namespace;
  private long totalRows;

  ConcurrentScan(Namespace namespace) {
    this.namespace = namespace;
  }

  /** Reads a few rows, or so many that scans end between the steps of a large job. */
  void after(Batch batch) {
    boolean step = batch.getCommandsList().stream().anyMatch(ConcurrentScan::isStep);
    int rows = ROWS + (step ? (int) totalRows / 2 : 0);
    CheckNodeReply reply = namespace.scans().advance(ID, rows, () -> false, 0);
    totalRows = reply.getTotalRows();
    if (reply.getComplete()) {
      assertThat(reply.getFindingsList()).as("fsck after %s", batch).isEmpty();
      namespace.scans().end(ID);
    }
  }

  private static boolean isStep(Command command) {
    return command.hasContinueClone() || command.hasAdvanceQuotas() || command.hasReapOrphans();
  }
}
