package io.sandstore.cli;

import io.sandstore.backup.Backup;
import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Backups;
import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Writes a tree, as it is at one moment, to a place of backups; and looks at what is there. */
@Command(
    name = "backup",
    description =
        "Write a point-in-time copy of the cluster directory SOURCE (/ for everything) to "
            + "PLACE, a local directory or s3://BUCKET/PREFIX. Clients can keep writing. Later "
            + "backups to the same PLACE are incremental, and an interrupted backup resumes. "
            + "Taking the snapshot pauses the cluster for about 4 ms per 1,000 files.",
    mixinStandardHelpOptions = true)
final class BackupCommand extends BackupPlaces {

  @Parameters(
      arity = "1..2",
      paramLabel = "PATH",
      description = "SOURCE and PLACE; only PLACE with --check or --list")
  List<String> paths = List.of();

  @Option(names = "--check", description = "read everything in PLACE and verify its checksums")
  boolean check;

  @Option(
      names = {"-l", "--list"},
      description = "list the backups in PLACE")
  boolean list;

  @Option(
      names = "--large",
      description =
          "allow a tree of more than about 100,000 files, up to 800,000; can pause other "
              + "clients for seconds; not for profile chain")
  boolean large;

  @Option(names = "--anew", description = "read every block again, even if PLACE already has it")
  boolean anew;

  @Override
  public Integer call() throws IOException, InterruptedException {
    if (!check && !list) {
      requirePaths(2);
      return super.call();
    }
    requirePaths(1);
    BackupPlace place = place(paths.getFirst());
    if (list) {
      for (Backups.Summary backup : Backups.list(place)) {
        System.out.printf(
            "%s  %s  %d entries  %s%n",
            backup.name(), backup.time(), backup.names(), backup.source());
      }
    }
    if (check) {
      check(place);
    }
    return 0;
  }

  private void requirePaths(int count) {
    if (paths.size() != count) {
      throw new IllegalArgumentException(
          count == 1
              ? "--check and --list take one argument, PLACE"
              : "backup takes two arguments, SOURCE and PLACE");
    }
  }

  private void check(BackupPlace place) throws IOException {
    List<String> damaged;
    try (Bar bar = new Bar("check")) {
      damaged = Backups.check(place, bar);
    }
    damaged.forEach(System.out::println);
    if (!damaged.isEmpty()) {
      throw new NotCopiedException(
          paths.getFirst(), "backup is corrupt; see the problems listed on standard output");
    }
  }

  @Override
  void run(SandstoreClient client) throws IOException, InterruptedException {
    Backup.Settings settings =
        new Backup.Settings(
            parallel,
            Backup.PACK_BYTES,
            large,
            anew,
            InstantSource.system(),
            ThreadLocalRandom.current());
    Backup.Done done;
    try (Bar bar = new Bar("backup")) {
      done =
          new Backup(client, place(paths.getLast()), settings).run(absolute(paths.getFirst()), bar);
    }
    if (json) {
      Map<String, Object> fields = new LinkedHashMap<>();
      fields.put("name", done.name());
      fields.put("files", done.files());
      fields.put("bytes", done.totalBytes());
      fields.put("new_bytes", done.bytes());
      print(fields);
    }
  }
}
