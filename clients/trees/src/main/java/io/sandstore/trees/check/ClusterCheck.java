package io.sandstore.trees.check;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.trees.check.BlockVerdicts.Verdict;
import io.sandstore.trees.check.CheckReport.Finding;
import io.sandstore.trees.check.CheckReport.Severity;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Inspect;
import io.sandstore.wire.Inspected;
import io.sandstore.wire.Lookup;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** One run of {@code fsck}: metadata, then data, then the paths of what is wrong. */
public final class ClusterCheck {
  private static final long ROOT = 1;

  /** Keeps the progress moving while large blocks are read. */
  private static final long READ_BATCH_BYTES = 256 << 20;

  private final ClientParts client;
  private final MetadataClient metadata;
  private final Nodes nodes;
  private final ReplicaCheck replicas;
  private final DamagedFiles lost;
  private final DamagedFiles unavailable;
  private final DamagedFiles atRisk;
  private final long batchBytesMax;
  private final List<Finding> findings = new ArrayList<>();

  // The extents that wait for a check, and the inode of each.
  private final List<Extent> batch = new ArrayList<>();
  private final List<Long> inodes = new ArrayList<>();

  private CheckReport.Progress progress = (_, _, _) -> {};
  private long batchBytes;
  private long extents;
  private long totalExtents;
  private boolean unreadable;

  public ClusterCheck(ClientParts client, boolean read, int filesMax) {
    this.client = client;
    this.metadata = client.metadata();
    this.nodes = new Nodes(client.host(), client.cluster(), metadata);
    this.replicas = new ReplicaCheck(nodes, read);
    this.batchBytesMax = read ? READ_BATCH_BYTES : Long.MAX_VALUE;
    this.lost = new DamagedFiles(DamagedFiles.Kind.LOST, filesMax);
    this.unavailable = new DamagedFiles(DamagedFiles.Kind.UNAVAILABLE, filesMax);
    this.atRisk = new DamagedFiles(DamagedFiles.Kind.AT_RISK, filesMax);
  }

  public CheckReport run(String path, boolean withMetadata, CheckReport.Progress listener)
      throws IOException {
    progress = listener;
    Inspected cluster = nodes.inspect(Inspect.newBuilder());
    FileStat top = stat(path);
    MetadataCheck scans = new MetadataCheck(nodes, cluster.getMembersList(), progress);
    if (withMetadata) {
      scans.run();
    }
    if (top.inode() == ROOT) {
      totalExtents = cluster.getTotalExtents();
      addAllExtents();
    } else if (!Attempts.run(() -> addExtentsOf(path, top), Errno.EIO)) {
      String message = "the tree cannot be listed, so its data was not checked completely";
      findings.add(incomplete("unlistable", message, path, List.of(), "run 'sandstore fsck /'"));
    }
    flush();
    addFindings(scans);
    return new CheckReport(
        cluster.getMembersList(),
        scans.rows(),
        replicas.blocks,
        replicas.bytes,
        List.copyOf(findings));
  }

  /** Returns true if a regular file exists, and each of its blocks has an intact replica. */
  public boolean isIntact(String path) throws IOException {
    Optional<FileStat> file =
        Attempts.get(() -> stat(path), Errno.ENOENT, Errno.ESTALE).filter(FileStat::isFile);
    unreadable = false;
    if (file.isPresent()) {
      new FileExtents(metadata, (inode, extent) -> add(inode, extent) && !unreadable)
          .ofFile(file.get().inode(), 0);
      flush();
    }
    return file.isPresent() && !unreadable;
  }

  private FileStat stat(String path) throws IOException {
    return metadata.lookup(Lookup.newBuilder().setLocation(location(path)));
  }

  /** Unlike a walk, a scan of the tables misses no file that is renamed meanwhile. */
  private void addAllExtents() throws IOException {
    Inspect.Builder op = Inspect.newBuilder().setExtents(Inspect.Extents.getDefaultInstance());
    Inspected page;
    do {
      page = nodes.inspect(op);
      for (int i = 0; i < page.getExtentsCount(); i++) {
        add(page.getInodes(i), page.getExtents(i));
      }
      op = page.getNext().toBuilder();
    } while (page.hasNext());
  }

  private void addExtentsOf(String path, FileStat top) throws IOException {
    FileExtents walk = new FileExtents(metadata, this::add);
    if (top.isDirectory()) {
      Attempts.run(() -> walk.ofTree(new TreeWalk(client, path, top)), Errno.ESTALE);
    } else {
      walk.ofFile(top.inode(), 0);
    }
  }

  /** Always returns true, as a visitor that wants all extents. */
  private boolean add(long inode, Extent extent) throws IOException {
    batch.add(extent);
    inodes.add(inode);
    batchBytes += extent.getLength();
    if (batch.size() == ReplicaCheck.BATCH || batchBytes >= batchBytesMax) {
      flush();
    }
    return true;
  }

  private void flush() throws IOException {
    replicas.check(batch);
    for (int i = 0; i < batch.size(); i++) {
      Verdict verdict = replicas.verdicts.get(batch.get(i).getBlock());
      if (verdict == Verdict.LOST || verdict == Verdict.UNAVAILABLE) {
        DamagedFiles list = verdict == Verdict.LOST ? tryToRead(batch.get(i)) : unavailable;
        unreadable |= !list.equals(atRisk);
        list.add(inodes.get(i), batch.get(i));
      }
    }
    extents += batch.size();
    batchBytes = 0;
    batch.clear();
    inodes.clear();
    progress.reached("data", extents, totalExtents);
  }

  /** Many files can share a block, and most of them may be in its intact chunks. */
  private DamagedFiles tryToRead(Extent extent) throws IOException {
    try {
      nodes.read(extent);
      return atRisk;
    } catch (PosixException e) {
      return e.errno() == Errno.EIO || e.errno() == Errno.ENOENT ? lost : unavailable;
    }
  }

  private void findPaths(PathFinder finder, MetadataCheck scans) throws IOException {
    List<Long> affected = new ArrayList<>(scans.inodes());
    affected.addAll(lost.inodes());
    affected.addAll(unavailable.inodes());
    affected.addAll(atRisk.inodes());
    finder.find(affected);
    // Until a deleted file is reaped, its snapshots have no extents of their own.
    List<Long> versions = finder.versionsOfUnnamed(lost.inodes());
    lost.dropUnnamed(finder);
    for (long version : versions) {
      new FileExtents(metadata, this::add).ofFile(version, 0);
    }
    flush();
    finder.find(lost.inodes());
  }

  private void addFindings(MetadataCheck scans) throws IOException {
    PathFinder finder = new PathFinder(nodes);
    Attempts.run(() -> findPaths(finder, scans), Errno.EIO); // Damage may hide the paths.
    findings.addAll(scans.findings(finder.paths));
    findings.addAll(lost.findings(finder));
    nodes.failed.forEach(
        (node, why) -> {
          String remedy = "run fsck again when 'sandstore status' shows the node as ready";
          String message = "the node was not checked completely: " + why;
          findings.add(incomplete("node-not-checked", message, "", List.of(node), remedy));
        });
    findings.addAll(unavailable.findings(finder));
    findings.addAll(atRisk.findings(finder));
    findings.addAll(replicas.findings());
    findings.sort(Comparator.comparing(Finding::severity));
  }

  private static Finding incomplete(
      String code, String message, String path, List<String> names, String remedy) {
    return new Finding(Severity.INCOMPLETE, code, message, path, 0, names, remedy);
  }
}
