package io.sandstore.backup;

import io.sandstore.wire.BackupTree;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/** Lists and verifies the backups in a repository. */
public final class Backups {

  private Backups() {}

  /**
   * One backup.
   *
   * @param names the number of directory entries
   */
  public record Summary(String name, String source, Instant time, long names) {}

  /**
   * The result of a verification.
   *
   * @param restorable the number of backups that can be restored completely
   * @param bytes the total size of the packs
   * @param problems each corrupt or missing file, and each backup that cannot be fully restored
   */
  public record Verification(
      int backups, int restorable, int packs, long bytes, List<String> problems) {}

  /** Returns the backups that have a readable manifest, oldest first. */
  public static List<Summary> list(BackupPlace place) throws IOException {
    return list(place, damage -> {});
  }

  /** Like {@link #list(BackupPlace)}, and reports each corrupt or missing manifest. */
  public static List<Summary> list(BackupPlace place, Consumer<String> damage) throws IOException {
    Catalog catalog = new Catalog(place);
    List<Summary> all = new ArrayList<>();
    for (String name : catalog.names()) {
      Optional<Manifest> manifest = catalog.tryRead(name, damage);
      if (manifest.isPresent()) {
        BackupTree tree = manifest.get().tree();
        Instant time = Instant.ofEpochMilli(tree.getTimeMs());
        all.add(new Summary(name, tree.getSource(), time, manifest.get().names()));
      }
    }
    return all;
  }

  /** Returns the problems that {@link #verify} finds. */
  public static List<String> check(BackupPlace place, Progress progress) throws IOException {
    return verify(place, progress).problems();
  }

  /**
   * Reads the whole repository and verifies every checksum. Marks corrupt packs in the repository,
   * so that the next backup copies their data again.
   *
   * @throws NoSuchFileException if it has no backups, for example because its disk is not mounted
   */
  public static Verification verify(BackupPlace place, Progress progress) throws IOException {
    try (RepositoryCheck check = new RepositoryCheck(place)) {
      return check.run(progress);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the check was interrupted");
    }
  }
}
