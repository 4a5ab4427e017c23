package io.sandstore.programs;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.stream.Stream;
import org.eclipse.jgit.dircache.DirCache;
import org.eclipse.jgit.dircache.DirCacheBuilder;
import org.eclipse.jgit.dircache.DirCacheEntry;
import org.eclipse.jgit.internal.fsck.FsckError;
import org.eclipse.jgit.internal.storage.dfs.DfsBlockCache;
import org.eclipse.jgit.internal.storage.dfs.DfsBlockCacheConfig;
import org.eclipse.jgit.internal.storage.dfs.DfsFsck;
import org.eclipse.jgit.internal.storage.dfs.DfsGarbageCollector;
import org.eclipse.jgit.lib.CommitBuilder;
import org.eclipse.jgit.lib.Constants;
import org.eclipse.jgit.lib.FileMode;
import org.eclipse.jgit.lib.NullProgressMonitor;
import org.eclipse.jgit.lib.ObjectId;
import org.eclipse.jgit.lib.ObjectInserter;
import org.eclipse.jgit.lib.PersonIdent;
import org.eclipse.jgit.lib.RefUpdate;
import org.eclipse.jgit.lib.Repository;
import org.eclipse.jgit.revwalk.RevWalk;
import org.eclipse.jgit.transport.BundleWriter;
import org.eclipse.jgit.transport.RefSpec;
import org.eclipse.jgit.transport.TransportBundleStream;
import org.eclipse.jgit.transport.URIish;
import org.eclipse.jgit.treewalk.TreeWalk;

/** JGit: a work tree that is committed again and again, packed, cloned, checked and checked out. */
final class Git implements Program {

  private static final String BRANCH = Constants.R_HEADS + Constants.MASTER;

  private final int files;
  private final int commits;

  Git(int files, int commits) {
    this.files = files;
    this.commits = commits;
  }

  @Override
  public String name() {
    return "JGit";
  }

  @Override
  public void run(Path directory, Findings findings) throws Exception {
    Path tree = Trees.make(directory.resolve("tree"), files);
    Path origin = directory.resolve("origin");
    try (PathRepository repository = PathRepository.open(origin)) {
      findings.part(
          "init, %d times add and commit".formatted(commits),
          () -> {
            repository.create(true);
            for (int i = 0; i < commits; i++) {
              Files.writeString(tree.resolve("changes"), "change " + i + "\n");
              commit(repository, tree, i);
            }
            return repository.resolve(BRANCH).name();
          });
    }
    forget();
    try (PathRepository repository = PathRepository.open(origin);
        PathRepository clone = PathRepository.open(directory.resolve("clone"))) {
      findings.part(
          "gc",
          () -> {
            DfsGarbageCollector collector = new DfsGarbageCollector(repository);
            return collector.pack(NullProgressMonitor.INSTANCE);
          });
      findings.part("clone", () -> copy(repository, clone, directory.resolve("bundle")));
    }
    forget();
    try (PathRepository clone = PathRepository.open(directory.resolve("clone"))) {
      findings.part("fsck", () -> check(clone));
      findings.part(
          "checkout",
          () -> {
            checkOut(clone, directory.resolve("again"));
            return Trees.describe(directory.resolve("again")).equals(Trees.describe(tree));
          });
    }
  }

  /** So that bytes come from the files again. */
  private static void forget() {
    DfsBlockCache.reconfigure(new DfsBlockCacheConfig());
  }

  private static void commit(Repository repository, Path tree, int number) throws IOException {
    List<Path> all;
    try (Stream<Path> walk = Files.walk(tree)) {
      all = walk.filter(Files::isRegularFile).sorted().toList();
    }
    DirCacheBuilder index = DirCache.newInCore().builder();
    try (ObjectInserter inserter = repository.newObjectInserter()) {
      for (Path path : all) {
        DirCacheEntry entry = new DirCacheEntry(tree.relativize(path).toString());
        entry.setFileMode(FileMode.REGULAR_FILE);
        entry.setObjectId(inserter.insert(Constants.OBJ_BLOB, Files.readAllBytes(path)));
        index.add(entry);
      }
      index.finish();
      CommitBuilder commit = new CommitBuilder();
      PersonIdent somebody =
          new PersonIdent("somebody", "nobody@localhost", Instant.EPOCH, ZoneOffset.UTC);
      commit.setTreeId(index.getDirCache().writeTree(inserter));
      commit.setAuthor(somebody);
      commit.setCommitter(somebody);
      commit.setMessage("change " + number);
      ObjectId before = repository.resolve(BRANCH);
      if (before != null) {
        commit.setParentId(before);
      }
      ObjectId id = inserter.insert(commit);
      inserter.flush();
      RefUpdate update = repository.updateRef(BRANCH);
      update.setNewObjectId(id);
      RefUpdate.Result result = update.update();
      if (result != RefUpdate.Result.NEW && result != RefUpdate.Result.FAST_FORWARD) {
        throw new IOException("the branch was not moved: " + result);
      }
    }
  }

  /** As a bundle, which is a file with all that a clone needs. */
  private static String copy(Repository from, Repository to, Path bundle) throws Exception {
    BundleWriter writer = new BundleWriter(from);
    writer.include(BRANCH, from.resolve(BRANCH));
    try (OutputStream out = Files.newOutputStream(bundle)) {
      writer.writeBundle(NullProgressMonitor.INSTANCE, out);
    }
    to.create(true);
    try (InputStream in = Files.newInputStream(bundle);
        TransportBundleStream transport = new TransportBundleStream(to, new URIish("bundle"), in)) {
      transport.fetch(NullProgressMonitor.INSTANCE, List.of(new RefSpec(BRANCH + ":" + BRANCH)));
    }
    return to.resolve(BRANCH).name();
  }

  private static String check(PathRepository repository) throws IOException {
    FsckError errors = new DfsFsck(repository).check(NullProgressMonitor.INSTANCE);
    return "%d corrupt, %d missing, %d damaged indices"
        .formatted(
            errors.getCorruptObjects().size(),
            errors.getMissingObjects().size(),
            errors.getCorruptIndices().size());
  }

  private static void checkOut(Repository repository, Path into) throws IOException {
    try (RevWalk commits = new RevWalk(repository);
        TreeWalk walk = new TreeWalk(repository)) {
      walk.addTree(commits.parseCommit(repository.resolve(BRANCH)).getTree());
      walk.setRecursive(true);
      while (walk.next()) {
        Path path = into.resolve(walk.getPathString());
        Files.createDirectories(path.getParent());
        Files.write(path, walk.getObjectReader().open(walk.getObjectId(0)).getBytes());
      }
    }
  }
}
