package io.sandstore.backup;

import io.sandstore.backup.internal.format.Catalog;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.PrunedPlace;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.backup.internal.prune.RepositoryCheck;
import io.sandstore.host.jvm.JvmThreads;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.BackupTree;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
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
    return Waits.interruptibly(() -> list(place, 1, damage));
  }

  /**
   * Like {@link #list(BackupPlace, Consumer)}.
   *
   * @param parallel the most manifests to read concurrently
   */
  public static List<Summary> list(BackupPlace place, int parallel, Consumer<String> damage)
      throws IOException, InterruptedException {
    Catalog catalog = new Catalog(place);
    List<Summary> all = new ArrayList<>();
    catalog.readEach(
        catalog.names(),
        new Parallel(new JvmThreads(), parallel),
        damage,
        (name, manifest) -> {
          if (manifest.isPresent()) {
            BackupTree tree = manifest.get().tree();
            Instant time = Instant.ofEpochMilli(tree.getTimeMs());
            all.add(new Summary(name, tree.getSource(), time, manifest.get().names()));
          }
        });
    return all;
  }

  /**
   * An entry of a backup.
   *
   * @param path relative to the backup's source, with a leading slash
   */
  public record Item(String path, Attributes attributes) {}

  /** Receives the entries of a backup. */
  public interface ItemSink {
    void accept(Item item) throws IOException;
  }

  /**
   * Streams the entry at a path and everything below it, depth first. Reads no file data.
   *
   * @param backup a name or name prefix; empty for the latest of the only directory
   * @param path relative to the backup's source; empty for everything
   * @param damage receives each defect that hides entries; the listing continues
   */
  public static void contents(
      BackupPlace place, String backup, String path, ItemSink items, Consumer<String> damage)
      throws IOException, InterruptedException {
    Catalog catalog = new Catalog(place);
    SuspectPacks repository = new SuspectPacks(new PrunedPlace(place));
    List<String> names = TreePath.names(path);
    String parent = "/" + String.join("/", names.subList(0, Math.max(0, names.size() - 1)));
    catalog
        .read(catalog.choose(backup), _ -> {})
        .select(repository, names)
        .walk(repository, new TreePath(parent), new Lister(items, damage));
  }

  private record Lister(ItemSink items, Consumer<String> damage)
      implements Manifest.Visitor<TreePath> {
    @Override
    public TreePath enter(TreePath parent, Entry directory) throws IOException {
      file(parent, directory);
      return parent.resolve(directory.name());
    }

    @Override
    public void file(TreePath parent, Entry file) throws IOException {
      items.accept(
          new Item(parent.resolve(file.name()).toString(), file.metadata().getAttributes()));
    }

    @Override
    public void leave(TreePath directory, Entry entry) {}

    @Override
    public void damaged(TreePath directory, DamagedBackupException error) {
      damage.accept("some entries of " + directory + ": " + error.getMessage());
    }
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
      RepositoryCheck.Result found = check.run(progress);
      return new Verification(
          found.backups(), found.restorable(), found.packs(), found.bytes(), found.problems());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("the check was interrupted");
    }
  }
}
