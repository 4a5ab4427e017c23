package io.sandstore.integration.defaults;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/** Everything in a cluster, as an admin sees it. A file is represented by its size. */
final class Listing {
  private static final Duration WEEK = Duration.ofDays(7).minusMinutes(1);

  final List<String> directories = new ArrayList<>();
  final List<String> snapshots = new ArrayList<>();
  final SortedMap<String, Long> live = new TreeMap<>();

  /** The live files, and those in snapshots. */
  final SortedMap<String, Long> all = new TreeMap<>();

  /** The live files, and those in snapshots that last for seven days. */
  final SortedMap<String, Long> lasting = new TreeMap<>();

  private final SandstoreClient admin;

  Listing(SandstoreClient admin) throws IOException {
    this.admin = admin;
    addDirectory("");
    all.putAll(live);
    lasting.putAll(live);
  }

  static boolean contains(String directory, String path) {
    return path.equals(directory) || path.startsWith(directory + "/");
  }

  List<Long> liveAt(String path) {
    return live.entrySet().stream()
        .filter(file -> contains(path, file.getKey()))
        .map(Map.Entry::getValue)
        .toList();
  }

  private void addDirectory(String directory) throws IOException {
    for (DirectoryPage.Entry entry : admin.readdir(directory + "/")) {
      String path = directory + "/" + entry.name();
      if (entry.stat().type() == FileStat.Type.DIRECTORY) {
        directories.add(path);
        addDirectory(path);
      } else {
        live.put(path, entry.stat().size());
      }
    }
    for (Snapshots.Details snapshot : new Snapshots(admin).listWithoutSizes(directory + "/")) {
      String path = directory + "/" + Snapshots.DIRECTORY + "/" + snapshot.name();
      snapshots.add(path);
      boolean lasts =
          snapshot.expires().map(end -> end.isAfter(snapshot.created().plus(WEEK))).orElse(true);
      addSaved(path, lasts);
    }
  }

  private void addSaved(String directory, boolean lasts) throws IOException {
    for (DirectoryPage.Entry entry : admin.readdir(directory)) {
      String path = directory + "/" + entry.name();
      if (entry.stat().type() == FileStat.Type.DIRECTORY) {
        addSaved(path, lasts);
      } else {
        all.put(path, entry.stat().size());
        if (lasts) {
          lasting.put(path, entry.stat().size());
        }
      }
    }
  }
}
