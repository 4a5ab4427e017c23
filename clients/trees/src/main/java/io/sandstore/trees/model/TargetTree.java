package io.sandstore.trees.model;

import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.Undo;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.Parallel;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.ClusterFiles;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A directory in the cluster that is to get a list of files. It compares by hashes, which it
 * records in the files' attributes, so each stored file is read once. It waits out outages.
 */
public final class TargetTree {

  private final SandstoreClient client;
  private final String top;
  private final Parallel parallel;
  private final Outages outages;

  public TargetTree(Transfer transfer, String top) {
    this.client = transfer.client();
    this.top = top;
    this.parallel = transfer.parallel;
    this.outages = transfer.outages;
  }

  public String top() {
    return top;
  }

  /**
   * Creates the directory and copies what it lacks of a source, which it returns. Removes nothing.
   */
  public List<HashedFile> update(FileSource source) throws IOException, InterruptedException {
    outages.run(() -> client.mkdirs(top));
    List<HashedFile> missing = missing(source.files());
    createDirectories(missing, DefaultMode.DIRECTORY);
    source.copy(missing, this, DefaultMode.FILE);
    return missing;
  }

  /** Returns the files that the directory lacks, or has with other contents. */
  List<HashedFile> missing(List<HashedFile> wanted) throws IOException, InterruptedException {
    Set<HashedFile> present = ConcurrentHashMap.newKeySet();
    Map<String, HashedFile> stored = storedBeside(wanted);
    List<HashedFile> unknown = new ArrayList<>();
    for (HashedFile file : wanted) {
      HashedFile old = stored.get(file.path());
      if (file.equals(old)) {
        present.add(file);
      } else if (old != null
          && old.size() == file.size()
          && old.hash().length() != file.hash().length()) {
        unknown.add(file);
      }
    }
    parallel.untilFailure(
        unknown,
        file -> {
          if (outages.get(() -> verify(path(file), file))) {
            present.add(file);
          }
        });
    return wanted.stream().filter(file -> !present.contains(file)).toList();
  }

  /** Lists only the directories of the files, because the tree may have much else. */
  private Map<String, HashedFile> storedBeside(List<HashedFile> files)
      throws IOException, InterruptedException {
    Map<String, HashedFile> stored = new ConcurrentHashMap<>();
    HashedListing listing = new HashedListing(client, top);
    parallel.untilFailure(
        files.stream().map(file -> ClusterPaths.parent(file.path())).distinct().toList(),
        directory -> {
          IoCall<List<HashedListing.Entry>> list =
              () -> listing.page(directory, false, "", Integer.MAX_VALUE);
          outages
              .get(() -> Attempts.get(list, Errno.ENOENT, Errno.ENOTDIR))
              .orElse(List.of())
              .stream()
              .filter(entry -> entry.stat().isFile())
              .forEach(entry -> stored.put(entry.path(), entry.file()));
        });
    return stored;
  }

  /** Reads a stored file, and records its hash if that is the expected one. */
  public boolean verify(String path, HashedFile expected) throws IOException {
    return Attempts.get(() -> readAndRecord(path, expected), Errno.EACCES, Errno.ENOENT)
        .orElse(false);
  }

  private boolean readAndRecord(String path, HashedFile expected) throws IOException {
    WholeFiles files = new WholeFiles(client);
    WholeFiles.Opened opened = files.open(path, WholeFiles.SUMS, WholeFiles.OVERWRITES);
    try (SandFile file = opened.file()) {
      if (!expected.matches(file::read)) {
        return false;
      }
      byte[] sums = opened.xattrs().getOrDefault(WholeFiles.SUMS, new byte[0]);
      file.xattrs().set(WholeFiles.SUMS, expected.addedTo(sums));
      WholeFiles.Described now = files.describe(file, WholeFiles.OVERWRITES);
      boolean unchanged =
          now.stat().size() == expected.size()
              && WholeFiles.overwrites(now.xattrs()) == WholeFiles.overwrites(opened.xattrs());
      if (!unchanged) {
        Attempts.run(() -> file.xattrs().remove(WholeFiles.SUMS), Errno.ENODATA);
      }
      return unchanged;
    }
  }

  /** Creates the missing directories of some files. */
  void createDirectories(List<HashedFile> files, int mode) throws IOException {
    for (String directory : directories(files)) {
      String path = ClusterPaths.join(top, directory);
      outages.run(() -> Attempts.run(() -> client.mkdir(path, mode), Errno.EEXIST));
    }
  }

  private static SortedSet<String> directories(List<HashedFile> files) {
    SortedSet<String> all = new TreeSet<>();
    files.forEach(file -> all.addAll(ClusterPaths.ancestors(file.path())));
    return all;
  }

  /**
   * Removes everything except the wanted files that are not missing, and the directories of all.
   *
   * @param missing while there are any, partial files stay
   */
  void prune(List<HashedFile> wanted, List<HashedFile> missing)
      throws IOException, InterruptedException {
    Set<String> directories = directories(wanted);
    Set<String> files = new HashSet<>();
    wanted.forEach(file -> files.add(file.path()));
    missing.forEach(file -> files.remove(file.path()));
    List<HashedListing.Entry> surplus = new ArrayList<>();
    for (HashedListing.Entry entry : outages.get(new HashedListing(client, top)::all)) {
      String parent = ClusterPaths.parent(entry.path());
      boolean partial = ClusterPaths.name(entry.path()).startsWith(HashedFile.PARTIAL);
      boolean stays =
          entry.stat().isFile()
              ? files.contains(entry.path()) || (partial && !missing.isEmpty())
              : entry.stat().isDirectory() && directories.contains(entry.path());
      if (!stays && (parent.isEmpty() || directories.contains(parent))) {
        surplus.add(entry);
      }
    }
    parallel.untilFailure(surplus, entry -> outages.run(() -> remove(entry.path(), entry.stat())));
  }

  private void remove(String relative, FileStat stat) throws IOException {
    String path = ClusterPaths.join(top, relative);
    if (stat.isDirectory()) {
      Attempts.run(() -> TreeRemoval.remove(client, path, Undo.Mode.NO_SNAPSHOT), Errno.ENOENT);
    } else {
      ClusterFiles.unlinkIfExists(client, path);
    }
  }

  /**
   * Creates the files that a version has under any name, sharing their blocks.
   *
   * @return the others
   */
  List<HashedFile> reuse(List<HashedFile> missing, HashedListing version)
      throws IOException, InterruptedException {
    Map<String, String> byHash = new HashMap<>();
    outages
        .get(() -> Attempts.get(version::files, Errno.ENOENT).orElse(List.of()))
        .forEach(file -> byHash.put(file.hash(), ClusterPaths.join(version.top(), file.path())));
    parallel.untilFailure(
        missing,
        file -> {
          String source = byHash.get(file.hash());
          if (source != null) {
            outages.runOnFile(source, () -> share(source, file));
          }
        });
    return missing.stream().filter(file -> !byHash.containsKey(file.hash())).toList();
  }

  private void share(String source, HashedFile file) throws IOException {
    try (SandFile old = ClusterFiles.openToRead(client, source)) {
      new AtomicFile(client, path(file))
          .mode(Repository.FILE_MODE)
          .xattrs(file.xattrs())
          .write(copy -> copy.copyFrom(old));
    }
  }

  private String path(HashedFile file) {
    return ClusterPaths.join(top, file.path());
  }
}
