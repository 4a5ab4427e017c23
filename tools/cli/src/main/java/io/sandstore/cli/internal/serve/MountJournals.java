package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.client.internal.writeback.JournalContents;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.text.internal.Text;
import io.sandstore.wire.JournalEntry;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Shows and commits what this user's write-back mounts hold on the local disk. */
public final class MountJournals {

  private static final int PATHS_SHOWN = 10;

  /** Longer than an unmounted process needs by default to give up on its journal and exit. */
  private static final Duration EXIT_LIMIT = Duration.ofMinutes(3);

  /** How long umount waits for a journal that does not shrink. */
  private static final Duration STALL_LIMIT = Duration.ofSeconds(30);

  private MountJournals() {}

  /** Describes the pending and rescued changes of all mounts. Needs no cluster. */
  public static List<String> describeAll() {
    return JournalDirectory.all(JournalDirectory.root()).stream()
        .flatMap(journal -> describe(journal).stream())
        .toList();
  }

  /** Prints the pending and rescued changes of one mount point. Returns whether it has any. */
  public static boolean warnAbout(Path mountPoint) {
    List<String> lines = of(mountPoint).stream().flatMap(each -> describe(each).stream()).toList();
    lines.forEach(System.err::println);
    return !lines.isEmpty();
  }

  /** Returns true if a mount point has pending or rescued changes. */
  public static boolean hasPending(Path mountPoint) throws IOException {
    for (JournalDirectory journal : of(mountPoint)) {
      if (!journal.contents().pending().isEmpty() || Files.exists(journal.rescued())) {
        return true;
      }
    }
    return false;
  }

  /** Deletes the journals of a mount point that is not in use. Returns whether it had any. */
  public static boolean drop(Path mountPoint) throws IOException {
    List<JournalDirectory> journals = of(mountPoint);
    for (JournalDirectory journal : journals) {
      LocalCluster.wipe(journal.path);
    }
    return !journals.isEmpty();
  }

  static List<JournalDirectory> of(Path mountPoint) {
    return JournalDirectory.all(JournalDirectory.root()).stream()
        .filter(journal -> journal.mountPoint().equals(mountPoint.toString()))
        .toList();
  }

  private static List<String> describe(JournalDirectory journal) {
    List<String> lines = new ArrayList<>();
    String subject = "write-back on " + journal.mountPoint() + ": ";
    try {
      List<JournalEntry> pending = journal.contents().pending();
      if (!pending.isEmpty()) {
        long bytes =
            pending.stream()
                .mapToLong(change -> change.getStep().getWrite().getInlineData().size())
                .sum();
        lines.add(
            "%s%d changes with %s are pending in %s"
                .formatted(subject, pending.size(), Text.bytes(bytes), journal.path));
        List<String> paths = pending.stream().map(JournalEntry::getPath).distinct().toList();
        paths.stream().limit(PATHS_SHOWN).forEach(path -> lines.add("  " + path));
        if (paths.size() > PATHS_SHOWN) {
          lines.add("  and %d more files".formatted(paths.size() - PATHS_SHOWN));
        }
        lines.add(
            journal.awaitsRescue()
                ? "  Free space on that disk: the mount, or else the next one, then rescues their data."
                : "  They are committed once that directory is mounted and the cluster responds.");
      }
    } catch (IOException e) {
      lines.add(subject + "cannot read " + journal.path + ": " + ErrorText.of(e));
    }
    if (Files.exists(journal.rescued())) {
      lines.add(subject + "changes that could not be committed are in " + journal.rescued());
      lines.add("  Copy what you need, and then delete that directory.");
    }
    return lines.stream().map(line -> line.replaceAll("\\p{Cc}", "?")).toList();
  }

  /** Returns the journal of the process that serves a mount point, if that writes back. */
  static Optional<JournalDirectory> inUse(Path mountPoint) throws IOException {
    for (JournalDirectory journal : of(mountPoint).reversed()) {
      try (journal) {
        if (!journal.tryLock()) {
          return Optional.of(journal);
        }
      } catch (FileSystemException readOnly) {
        if (!journal.contents().pending().isEmpty()) {
          return Optional.of(journal);
        }
      }
    }
    return Optional.empty();
  }

  /** Waits while another process commits a journal. Returns true if the cluster has all of it. */
  static boolean awaitCommitted(JournalDirectory journal) throws IOException, InterruptedException {
    int fewest = Integer.MAX_VALUE;
    long progress = System.nanoTime();
    while (fewest > 0 && System.nanoTime() - progress < STALL_LIMIT.toNanos()) {
      int pending = journal.contents().pending().size();
      if (pending < fewest) {
        fewest = pending;
        progress = System.nanoTime();
      } else {
        Thread.sleep(100);
      }
    }
    return fewest == 0 && !Files.exists(journal.rescued());
  }

  /** Commits what earlier mounts on a directory have left, whatever the new mount's options are. */
  public static void recover(Path mountPoint, IoCall<SandstoreClient> cluster)
      throws IOException, InterruptedException {
    for (JournalDirectory journal : of(mountPoint)) {
      try (journal) {
        if (takeOver(journal)) {
          replay(journal, cluster);
          journal.deleteIfEmpty();
        }
      } catch (FileSystemException e) {
        // Its own process has just deleted it, or the disk is read-only.
        if (!journal.contents().pending().isEmpty()) {
          throw e;
        }
      }
    }
  }

  private static boolean takeOver(JournalDirectory journal)
      throws IOException, InterruptedException {
    long start = System.nanoTime();
    for (int attempt = 1; !journal.tryLock(); attempt++) {
      if (journal.contents().pending().isEmpty()) {
        return false;
      }
      if (System.nanoTime() - start > EXIT_LIMIT.toNanos()) {
        throw new IOException(
            "cannot mount: the process of an earlier mount still holds pending changes in %s; stop it, and mount again"
                .formatted(journal.path));
      }
      if (attempt == 10) {
        System.err.println("waiting for an earlier mount's process, which has pending changes");
      }
      Thread.sleep(100);
    }
    return true;
  }

  private static void replay(JournalDirectory journal, IoCall<SandstoreClient> cluster)
      throws IOException {
    JournalContents left = journal.contents();
    if (left.pending().isEmpty() && !left.corrupt()) {
      return;
    }
    System.err.printf("committing %d pending changes of an earlier mount%n", left.pending().size());
    try (SandstoreClient client = cluster.run()) {
      InodeCache.enable(client, InodeCache.Listener.NONE);
      WriteBack.enable(client, WriteBack.Storage.of(Optional.of(journal.disk())), Output::warn)
          .close();
    } catch (PosixException e) {
      if (!journal.contents().pending().isEmpty() && !journal.awaitsRescue()) {
        throw e; // Otherwise it repeats a warning.
      }
    }
  }

  /** Returns empty, after a warning, if the mount must do without write-back. */
  static Optional<JournalDirectory> create(Path mountPoint) {
    try {
      return Optional.of(JournalDirectory.create(JournalDirectory.root(), mountPoint));
    } catch (IOException e) {
      Output.warn(
          "mounting without --writeback: cannot create its journal in %s: %s; set XDG_STATE_HOME to a writable local directory"
              .formatted(JournalDirectory.root(), ErrorText.of(e)));
      return Optional.empty();
    }
  }
}
