package io.sandstore.cli.internal.file;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.text.internal.Text;
import io.sandstore.trees.check.CheckReport;
import io.sandstore.trees.check.CheckReport.Finding;
import io.sandstore.trees.check.Diagnostics;
import io.sandstore.trees.history.Version;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;

/** Says how to get back a file with lost data. Not thread-safe. */
final class FileRemedies {
  /** Inode numbers from here on are those of copy-on-write snapshots. */
  private static final long FIRST_SNAPSHOT_INODE = 1L << 47;

  /**
   * @param intactVersion the path of the newest version that was read without error, or empty
   */
  record Remedy(String text, String intactVersion) {}

  private final SandstoreClient client;
  private final Diagnostics.Verifier verifier;

  FileRemedies(SandstoreClient client) {
    this.client = client;
    this.verifier = new Diagnostics(client).verifier();
  }

  Remedy of(Finding finding) throws IOException {
    String path = finding.path();
    if (!finding.code().equals(CheckReport.LOST_DATA) || path.isEmpty()) {
      return new Remedy(finding.remedy(), "");
    }
    String marker = "/" + Snapshots.DIRECTORY + "/";
    if (finding.inode() >= FIRST_SNAPSHOT_INODE && path.contains(marker)) {
      int at = path.indexOf(marker);
      String name = path.substring(at + marker.length()).replaceFirst("(?s)/.*", "");
      return new Remedy(
          "a snapshot cannot be repaired, but a backup of its time has this version; to drop it: "
              + "sandstore snapshot delete %s %s"
                  .formatted(
                      Text.shellWord(at == 0 ? "/" : path.substring(0, at)), Text.shellWord(name)),
          "");
    }
    // Damaged metadata may make a snapshot unreadable.
    List<Version> versions =
        Attempts.get(() -> Version.all(client, path), Errno.EIO).orElse(List.of());
    for (Version version : versions.reversed()) {
      if (version.stat().isFile()
          && Attempts.get(() -> verifier.isIntact(version.path()), Errno.EIO).orElse(false)) {
        return new Remedy(
            "the snapshot of %s has an intact version: %s"
                .formatted(version.time(), copy(version.path(), path)),
            version.path());
      }
    }
    return new Remedy(
        "no snapshot has an intact version; from a backup of /: sandstore restore PLACE /restored && "
            + copy("/restored" + path, path),
        "");
  }

  private static String copy(String from, String to) {
    return "sandstore cp -p %s %s".formatted(Text.shellWord(from), Text.shellWord(to));
  }
}
