package io.sandstore.backup.internal.prune;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.PrunedPlace;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.backup.internal.format.SuspectPacks;
import java.io.IOException;
import java.util.Set;

/** Detects backups that lack data of the cluster or use a pack that is marked as corrupt. */
public final class Completeness {

  private final SuspectPacks repository;
  private final Set<String> marked;

  public Completeness(PrunedPlace place) throws IOException {
    this.repository = new SuspectPacks(place);
    this.marked = Set.copyOf(repository.marked());
  }

  /** Returns true if a backup has no known damage. Reads no file data. */
  public boolean test(Manifest manifest) throws IOException, InterruptedException {
    // A manifest names its snapshot only if the cluster supplied all data.
    if (manifest.tree().hasSnapshot()
        && manifest.tree().getFilesList().stream()
            .noneMatch(file -> !file.getSuspect() && isMarked(file.getName()))) {
      return true;
    }
    Search search = new Search();
    for (Manifest tree : manifest.trees()) {
      tree.walk(repository, true, search, _ -> !search.found);
    }
    return !search.found;
  }

  private boolean isMarked(String file) {
    return marked.contains(BackupFiles.nameOf(file));
  }

  private final class Search implements Manifest.Visitor<Boolean> {
    boolean found;

    @Override
    public Boolean enter(Boolean parent, Entry directory) {
      return true;
    }

    @Override
    public void file(Boolean parent, Entry file) {
      for (Entry.Piece piece : file.pieces()) {
        StoredRange range = piece.range();
        found |= range == null || isMarked(range.pack());
      }
    }

    @Override
    public void leave(Boolean directory, Entry entry) {}

    @Override
    public void damaged(Boolean directory, DamagedBackupException error) {
      found = true;
    }
  }
}
