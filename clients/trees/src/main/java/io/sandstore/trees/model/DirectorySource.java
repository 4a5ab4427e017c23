package io.sandstore.trees.model;

import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.CopyEntry;
import io.sandstore.trees.copy.CopyOptions;
import io.sandstore.trees.copy.CopyPlan;
import io.sandstore.trees.copy.Entries;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** A directory on this machine or in the cluster, as the source of a version. For one use. */
public final class DirectorySource implements FileSource {

  /** The state of git and of the Hub's download tool, which belongs to no model. */
  private static final List<String> EXCLUDED = List.of(".git", "/.cache/huggingface/");

  private final Transfer transfer;
  private final Transfer.Listener listener;
  private final String top;
  private final CopyOptions options;
  private final Copier copier;
  private final EntryFailures failures;
  private final List<CopyEntry> entries = new ArrayList<>();

  /**
   * @param direction UPLOAD for a local directory, or WITHIN, which shares the source's blocks
   * @param excludes patterns as for a sync
   * @param followLinks otherwise a symbolic link is an error
   */
  public DirectorySource(
      Transfer transfer,
      Copier.Direction direction,
      String top,
      List<String> excludes,
      boolean followLinks,
      EntryFailures failures) {
    this.transfer = transfer;
    this.listener = transfer.listener();
    this.top = top;
    this.options =
        new CopyOptions(CopyOptions.Way.RESUME)
            .parallel(transfer.parallel.limit())
            .outageLimit(transfer.outageLimit)
            .exclude(Stream.concat(EXCLUDED.stream(), excludes.stream()).toList())
            .followLinks(followLinks);
    this.copier = new Copier(transfer.client(), direction, options, listener, failures);
    this.failures = failures;
  }

  @Override
  public List<HashedFile> files() throws IOException, InterruptedException {
    List<CopyEntry> files = scan();
    HashedFile.requireTree(files.stream().map(CopyEntry::path).toList());
    listener.begins("hash", files.stream().mapToLong(f -> f.stat().size()).sum(), files.size());
    List<HashedFile> hashed = new ArrayList<>();
    transfer.parallel.inOrder(files, this::hash, (_, file) -> hashed.add(file));
    return hashed;
  }

  private List<CopyEntry> scan() throws IOException {
    List<CopyEntry> files = new ArrayList<>();
    try (Entries scan = copier.scan(top)) {
      for (CopyEntry entry = scan.next(); entry != null; entry = scan.next()) {
        requirePublishable(entry);
        entries.add(entry);
        if (entry.stat().isFile()) {
          files.add(entry);
          HashedFile.requireCount(files.size());
        }
      }
    }
    return files;
  }

  private void requirePublishable(CopyEntry entry) throws IOException {
    String path = ClusterPaths.join(top, entry.path());
    if (entry.error() != null) {
      throw entry.error();
    } else if (entry.depth() == 0 && !entry.stat().isDirectory()) {
      throw new PosixException(Errno.ENOTDIR, path + " is not a directory");
    } else if (entry.stat().isSymlink()) {
      throw new PosixException(
          Errno.EINVAL,
          path
              + " is a symbolic link: publish its target, which must exist, with -L, or --exclude it");
    } else if (entry.isSpecial()) {
      throw new PosixException(Errno.EINVAL, path + " is not a regular file: --exclude it");
    }
  }

  private HashedFile hash(CopyEntry file) throws IOException {
    long size = file.stat().size();
    HashedFile hashed =
        copier.read(
            ClusterPaths.join(top, file.path()), in -> HashedFile.read(file.path(), size, in));
    listener.bytes(size);
    listener.file();
    return hashed;
  }

  @Override
  public void copy(List<HashedFile> files, TargetTree target, int mode) throws IOException {
    Set<String> wanted = new HashSet<>(Set.of(""));
    for (HashedFile file : files) {
      wanted.add(file.path());
      wanted.addAll(ClusterPaths.ancestors(file.path()));
    }
    List<CopyEntry> selected = entries.stream().filter(e -> wanted.contains(e.path())).toList();
    options.contentsOnly(mode);
    try (CopyPlan plan = new CopyPlan()) {
      copier.plan(plan, Entries.of(selected), top, target.top(), true);
      listener.begins("copy", plan.bytes(), plan.files());
      copier.run(plan);
    }
    failures.requireNone();
  }
}
