package io.sandstore.backup;

import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.host.Clock;
import java.io.IOException;
import java.time.Duration;
import java.util.NavigableMap;
import java.util.function.Consumer;

/**
 * Repeats requests that fail with a {@link RepositoryUnavailableException}, once the repository has
 * responded to one. It stops waiting for good when the limit has passed, so use one for each
 * operation, inside any {@link EncryptedPlace}. Thread-safe.
 */
public final class WaitingPlace implements BackupPlace {

  private final BackupPlace place;
  private final Outages outages;

  /**
   * @param notices receives a message when an outage starts and when it ends
   */
  public WaitingPlace(BackupPlace place, Clock clock, Duration limit, Consumer<String> notices) {
    Outages.Server server =
        new Outages.Server(
            "the backup repository",
            () -> place.list(BackupFiles.LOCKS),
            error -> error instanceof RepositoryUnavailableException);
    this.place = place;
    this.outages = new Outages(server, clock, limit, notices);
  }

  @Override
  public NavigableMap<String, Long> list(String folder) throws IOException {
    return outages.get(() -> place.list(folder));
  }

  @Override
  public void put(String name, byte[] bytes, int length) throws IOException {
    outages.run(() -> place.put(name, bytes, length));
  }

  @Override
  public byte[] read(String name, long offset, int length) throws IOException {
    return outages.get(() -> place.read(name, offset, length));
  }

  @Override
  public boolean supportsDelete() {
    return place.supportsDelete();
  }

  @Override
  public void delete(String name) throws IOException {
    outages.run(() -> place.delete(name));
  }
}
