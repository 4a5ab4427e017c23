package io.sandstore.workspaces.git;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.internal.merge.ChangeListing;
import io.sandstore.client.internal.merge.MergeScope;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.host.internal.Digests;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Errno;
import io.sandstore.wire.MergeDirective;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Brings what git has done in a {@link Mirror} to the cluster. Not thread-safe. */
final class MirrorUpload {

  private static final Pattern LFS_OBJECT =
      Pattern.compile("lfs/objects/[0-9a-f]{2}/[0-9a-f]{2}/[0-9a-f]{64}");

  /** A merge relies on these, whether or not it changes them. */
  private static final List<String> GUARDED =
      List.of("HEAD", "index", "packed-refs", "reftable/tables.list");

  private final Mirror mirror;
  private final OwnedWriter writer;

  /** The new packs by their paths. Git sees a pack when it has its index, which follows it. */
  private final Map<String, Path> packs = new LinkedHashMap<>();

  MirrorUpload(Mirror mirror) throws IOException {
    this.mirror = mirror;
    this.writer = new OwnedWriter(mirror.remote);
  }

  /** Adds one pack with the history of some commits, except for that of others. */
  void addObjects(Collection<String> commits, Collection<String> present) throws IOException {
    Path directory = mirror.git.scratch().newDirectory();
    String id =
        mirror
            .git
            .feed(
                range(commits, present),
                "pack-objects",
                "--revs",
                "--non-empty",
                "--delta-base-offset",
                "-q",
                "" + directory.resolve("pack"))
            .text()
            .strip();
    for (String name : id.isEmpty() ? List.<String>of() : List.of(".pack", ".idx")) {
      String file = "pack-" + id + name;
      packs.put("objects/pack/" + file, directory.resolve(file));
    }
  }

  /** Returns the input with which git walks from some commits to others. */
  static String range(Collection<String> commits, Collection<String> excluded) {
    return Stream.concat(commits.stream(), excluded.stream().map(commit -> "^" + commit))
        .map(line -> line + "\n")
        .collect(Collectors.joining());
  }

  /** Adds the objects of Git LFS that only another repository, or its mirror, has. */
  void addLfsObjects(Mirror other) throws IOException {
    Set<String> present = new HashSet<>(lfsObjects(mirror.remote).keySet());
    for (Map.Entry<String, FileStat> object : lfsObjects(other.remote).entrySet()) {
      if (present.add(object.getKey())) {
        writer.start(writer.file(object.getKey(), 0666), file -> copyVerified(object, file));
      }
    }
    for (Path local : List.of(other.local, mirror.local)) {
      Path computed = local.resolve("lfs/objects");
      try (Stream<Path> files = Files.exists(computed) ? Files.walk(computed) : Stream.empty()) {
        for (Path file : files.toList()) {
          String name = local.relativize(file).toString();
          if (LFS_OBJECT.matcher(name).matches() && present.add(name)) {
            writer.start(writer.file(name, 0666), OwnedWriter.contentOf(file));
          }
        }
      }
    }
    writer.finish();
  }

  private static Map<String, FileStat> lfsObjects(ClusterTree git) throws IOException {
    Optional<FileStat> top = git.find("lfs");
    Map<String, FileStat> files = top.isPresent() ? git.files("lfs", top.get()) : new TreeMap<>();
    files.keySet().removeIf(name -> !LFS_OBJECT.matcher(name).matches());
    return files;
  }

  /** The copy shares its blocks with the original, and cannot change after the check. */
  private void copyVerified(Map.Entry<String, FileStat> object, SandFile copy) throws IOException {
    try (SandFile original =
        mirror.remote.client().open(object.getValue().inode(), Set.of(OpenFlag.O_RDONLY))) {
      copy.copyFrom(original);
    }
    MessageDigest digest = Digests.create("SHA-256");
    ByteBuffer buffer = ByteBuffer.allocate(1 << 20);
    for (long done = 0; copy.read(buffer.clear(), done) > 0; done += buffer.limit()) {
      digest.update(buffer.flip());
    }
    if (!object.getKey().endsWith(HexFormat.of().formatHex(digest.digest()))) {
      throw Git.refusal(object.getKey() + " is corrupt: run 'git lfs fsck' where it comes from");
    }
  }

  /**
   * Writes the packs, the changed references and the index, one by one. A file comes after those
   * that it may name, and fails with ESTALE if someone else has changed it.
   */
  void writeChanges() throws IOException {
    SortedMap<String, Optional<byte[]>> changes = mirror.changes();
    List<String> names = new ArrayList<>(changes.keySet());
    var locks = mirror.remote.findAll(names.stream().map(name -> name + ".lock").toList());
    if (!locks.isEmpty()) {
      throw locked(locks.keySet().iterator().next());
    }
    for (Map.Entry<String, Path> pack : packs.entrySet()) {
      var _ = writer.file(pack.getKey(), 0444).write(OwnedWriter.contentOf(pack.getValue()));
    }
    names.sort(
        Comparator.comparing((String name) -> requireNonNull(changes.get(name)).isEmpty())
            .thenComparing(name -> mirror.original(name).isPresent())
            .thenComparing(name -> name.equals("HEAD")));
    for (String name : names) {
      Optional<byte[]> contents = requireNonNull(changes.get(name));
      if (contents.isEmpty()) {
        writer.unlink(name);
        continue;
      }
      AtomicFile file = writer.file(name, 0666);
      var _ = mirror.original(name).map(file::ifUnchanged).orElseGet(file::exclusive);
      if (!Attempts.run(() -> file.write(contents.get()), Errno.EEXIST)) {
        throw mirror.changed();
      }
    }
    writer.finish();
  }

  /**
   * Returns the same changes as steps of an atomic merge, after creating their directories. The
   * merge fails if one of the files changes, or if a git locks it.
   *
   * @param directory the git directory, relative to the source
   * @param branch the reference that the merge relies on
   */
  List<MergeScope.Step> stepsOfChanges(ChangeListing listing, String directory, String branch)
      throws IOException {
    SortedMap<String, Optional<byte[]>> changes = mirror.changes();
    Set<String> names = new TreeSet<>(GUARDED);
    names.addAll(changes.keySet());
    names.add(branch);
    for (String name : List.copyOf(names)) {
      names.add(name + ".lock");
    }
    for (String name : changes.keySet()) {
      var _ = writer.directory(ClusterPaths.parent(name));
    }
    Map<String, CloneChange> present =
        listing.lookUp(names.stream().map(name -> directory + "/" + name).toList());
    int mode = mirror.original("HEAD").orElseThrow().mode() & 0666;
    List<MergeScope.Step> steps = new ArrayList<>();
    for (String name : names) {
      String path = directory + "/" + name;
      CloneChange.File file = requireNonNull(present.get(path)).getTheirs();
      Optional<FileStat> found =
          Optional.ofNullable(ChangeListing.stat(file)).filter(FileStat::isFile);
      if (name.endsWith(".lock") && found.isPresent()) {
        throw locked(name);
      } else if (!found.map(Mirror::version).equals(mirror.original(name).map(Mirror::version))) {
        throw mirror.changed();
      }
      var step = MergeDirective.newBuilder().setPath(path).setSourceIdentity(file.getIdentity());
      Optional<byte[]> contents = changes.getOrDefault(name, Optional.empty());
      if (contents.isPresent()) {
        step.setAction(MergeDirective.Action.WRITE).setMode(mode).setInSource(directory + "/HEAD");
      } else {
        step.setAction(
            changes.containsKey(name) ? MergeDirective.Action.REMOVE : MergeDirective.Action.SKIP);
        step.setChecked(true);
      }
      steps.add(
          new MergeScope.Step(
              step.build(), contents.map(bytes -> staged -> staged.write(ByteBuffer.wrap(bytes)))));
    }
    for (Map.Entry<String, Path> pack : packs.entrySet()) {
      var _ = writer.directory(ClusterPaths.parent(pack.getKey()));
      var step = MergeDirective.newBuilder().setPath(directory + "/" + pack.getKey());
      step.setAction(MergeDirective.Action.WRITE);
      step.setMode(mode & 0444).setInSource(directory + "/HEAD");
      steps.add(
          new MergeScope.Step(step.build(), Optional.of(OwnedWriter.contentOf(pack.getValue()))));
    }
    return steps;
  }

  private PosixException locked(String lock) {
    return new PosixException(
        Errno.EAGAIN,
        "%s exists: wait for the git that runs there, or delete the file if none does"
            .formatted(mirror.remote.absolute(lock)));
  }
}
