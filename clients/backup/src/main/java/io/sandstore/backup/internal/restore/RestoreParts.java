package io.sandstore.backup.internal.restore;

import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Progress;
import io.sandstore.backup.internal.format.PrunedPlace;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandstoreClient;
import io.sandstore.task.internal.Parallel;
import java.io.Closeable;
import java.io.IOException;

/** The objects that all trees of one restore share: those of its snapshots, and the live one. */
public final class RestoreParts implements Closeable {
  final SandstoreClient client;
  final SuspectPacks repository;
  final SharedRanges shared;
  final RestoreLog log;
  final Parallel parallel;
  final Progress progress;

  public RestoreParts(
      SandstoreClient client,
      BackupPlace place,
      SandDirectory target,
      RestoreLog log,
      int parallel,
      Progress progress)
      throws IOException {
    this.client = client;
    this.repository = new SuspectPacks(new PrunedPlace(place));
    this.shared = new SharedRanges(client, repository, target);
    this.log = log;
    this.parallel = new Parallel(client.parts().host().threads(), parallel);
    this.progress = progress;
  }

  /** Marks the corrupt files of the repository, and releases the staged data. */
  @Override
  public void close() throws IOException {
    repository.markFound(log::warn);
    for (String file : repository.corruptPageFiles()) {
      log.warn(file + ": is corrupt or missing; read its spare copy instead");
    }
    shared.close();
  }
}
