package io.sandstore.sim;

import io.sandstore.client.ChangeFeed;
import io.sandstore.client.FileChange;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;

/**
 * Watches what a {@link FeedWriter} changes. Now and then it goes on from a position that it kept,
 * as another process would: then it must be told again of all that came after that.
 */
final class FeedWatcher extends Load {

  private static final long MILLI = 1_000_000;
  private static final long WAIT_MILLIS = 2500;

  /** Where a feed stood when its position was kept. */
  private record Kept(String position, FeedBook.Place place) {}

  private final SandstoreClient client;
  private final FeedWriter writer;
  private final FeedBook book;
  private final Random random;
  private int told;

  FeedWatcher(
      Simulation simulation,
      SimProcess process,
      SandstoreClient client,
      FeedWriter writer,
      FeedBook book,
      Random random) {
    super(simulation, process, process.name);
    this.client = client;
    this.writer = writer;
    this.book = book;
    this.random = random;
  }

  /** Changes that it was told of. */
  int told() {
    return told;
  }

  @Override
  void work() throws IOException {
    while (!writer.hasBegun()) {
      process.park(100 * MILLI);
    }
    ChangeFeed feed = watch(Optional.empty());
    FeedBook.Place place = book.now();
    Kept kept = new Kept(feed.position(), place);
    boolean last = false;
    while (!last) {
      boolean all = writer.isDone();
      int before = book.acknowledged();
      try {
        List<FileChange> changes = feed.next(Duration.ofMillis(random.nextLong(WAIT_MILLIS)));
        List<String> below =
            changes.stream()
                .filter(change -> !change.path().isEmpty()) // perhaps elsewhere, of several names
                .map(change -> change.kind() + " " + change.path())
                .toList();
        place = book.told(place, below, before);
        told += below.size();
        last = all;
      } catch (PosixException e) {
        if (e.errno() == Errno.ESTALE) {
          place = book.now(); // it came too late, and goes on from now
          kept = new Kept(feed.position(), place);
        } else {
          requireUnknown(e);
        }
        continue;
      }
      switch (random.nextInt(20)) {
        case 0 -> kept = new Kept(feed.position(), place);
        case 1, 2, 3 -> {
          feed = watch(Optional.of(kept.position));
          place = kept.place;
          last = false;
        }
        default -> {}
      }
    }
    client.close();
  }

  private static void requireUnknown(PosixException e) throws PosixException {
    switch (e.errno()) {
      case ETIMEDOUT, EAGAIN, EIO -> {}
      default -> throw e;
    }
  }

  private ChangeFeed watch(Optional<String> position) throws IOException {
    while (true) {
      try {
        return position.isPresent()
            ? client.watch(FeedWriter.WATCHED, true, position.get())
            : client.watch(FeedWriter.WATCHED, true);
      } catch (PosixException e) {
        requireUnknown(e);
      }
    }
  }
}
