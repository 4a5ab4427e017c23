package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.cli.internal.output.ProgressBar;
import io.sandstore.client.SandstoreClient;
import io.sandstore.trees.model.FileSource;
import io.sandstore.trees.model.Publisher;
import io.sandstore.trees.model.RepositoryName;
import io.sandstore.trees.model.Transfer;
import java.io.IOException;
import java.time.Duration;
import java.util.function.Function;

/** Runs a publication or an import from a hub, with a progress bar for each phase. */
final class Phases extends CopyProgress implements Transfer.Listener, AutoCloseable {

  private static final Duration OUTAGE_LIMIT = Duration.ofDays(1);
  private static final Duration UNLOCK_LIMIT = Duration.ofSeconds(5);

  final Transfer transfer;
  private final Function<String, ProgressBar> bars;
  private ProgressBar current = ProgressBar.hidden();

  Phases(SandstoreClient client, int parallel, Function<String, ProgressBar> bars) {
    this.bars = bars;
    this.transfer = new Transfer(client, parallel, OUTAGE_LIMIT, this);
  }

  @Override
  public void begins(String phase, long bytes, long files) {
    current.close();
    current = files == 0 ? ProgressBar.hidden() : bars.apply(phase).of(bytes, files);
    showOn(current);
  }

  /** After Ctrl-C, the next publisher need not wait for this one's lock to lapse. */
  Publisher.Result publish(RepositoryName name, FileSource source, Publisher.Labels labels)
      throws IOException, InterruptedException {
    try (Publisher publisher = new Publisher(transfer, name);
        var _ =
            OnSignal.runWithin(
                UNLOCK_LIMIT, "timed out unlocking " + name, () -> abandon(publisher))) {
      return publisher.publish(source, labels);
    }
  }

  private void abandon(Publisher publisher) {
    try {
      publisher.close();
    } catch (IOException e) {
      notice("cannot release the lock: " + e.getMessage());
    }
  }

  @Override
  public void close() {
    current.close();
  }
}
