package io.sandstore.node.internal.disk;

import io.sandstore.config.DiskSetting;
import io.sandstore.config.MemberSettings;
import io.sandstore.config.NodeConfig;
import io.sandstore.config.SpaceLimits;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.node.Discovery;
import io.sandstore.node.DiskSource;
import io.sandstore.node.internal.admission.LimitedDisk;
import io.sandstore.node.internal.membership.Founding;
import io.sandstore.node.internal.membership.IdentityFile;
import io.sandstore.replication.BlockDisks;
import io.sandstore.replication.BlockPlane;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Identity;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** A node's data directory and its other disks, from its start to its stop. Thread-safe. */
public final class Storage {

  private final Host host;
  private final DiskSource source;
  private final NodeConfig config;
  private final Discovery discovery;
  private final String dataPath;
  private final long reserveBytes;
  private final boolean blocksAreMounted;
  private final Disk device;
  private final LimitedDisk dataDirectory;
  private final String formerCluster;
  private final DiskReport report;
  private volatile Optional<NodeDisks> disks = Optional.empty();
  private volatile Optional<DiskCommands> commands = Optional.empty();

  /** Reads the data directory, before it gets an identity. */
  public Storage(Host host, Disk data, DiskSource source, NodeConfig config, Discovery discovery)
      throws IOException {
    this.host = host;
    this.source = source;
    this.config = config;
    this.discovery = discovery;
    this.dataPath = DiskSetting.absolute(config.dataDir());
    this.reserveBytes = config.settings().values().getOrDefault("SANDSTORE_RESERVE_MB", 0L);
    Optional<Identity> identity = IdentityFile.read(data);
    this.formerCluster =
        identity.isPresent()
            ? ""
            : NodeDisks.anyLabel(source, dataPath, config.name())
                .map(DiskLabel::cluster)
                .orElse("");
    boolean persistent = config.profile().survivesRestart();
    Optional<Disk> mount = persistent ? source.blocksMount() : Optional.empty();
    this.blocksAreMounted = mount.isPresent();
    this.device = mount.isPresent() ? new BlocksMount(data, mount.get(), reserveBytes) : data;
    this.dataDirectory =
        new LimitedDisk(
            host.clock(),
            device,
            persistent ? discovery.spaceLimits() : SpaceLimits.NONE,
            reserveBytes,
            identity.map(Identity::getRelease));
    this.report = new DiskReport(this::disks, dataPath);
  }

  /** Returns the data directory within its limits. */
  public LimitedDisk dataDirectory() {
    return dataDirectory;
  }

  /** Returns the size of the file system that has the data directory's blocks. */
  public long deviceBytes() throws IOException {
    return device.totalBytes();
  }

  /** Returns the cluster of the disks of a node whose data directory is blank; otherwise empty. */
  public String formerCluster() {
    return formerCluster;
  }

  /** Returns the data directory for the block plane, once the node is in a cluster. */
  public Disk identify(Founding founding) throws IOException {
    return BlocksMount.identify(dataDirectory, blocksAreMounted, founding, host.random());
  }

  /** Gives a block plane the disks that respond. Call this before the log is replayed. */
  public void attach(BlockPlane blocks, Founding founding)
      throws IOException, InterruptedException {
    if (blocks.disks().isEmpty()) {
      if (!source.listed().isEmpty()) {
        throw new IOException(unsupported() + ": unset " + DiskSetting.VARIABLE);
      }
      return;
    }
    NodeDisks found =
        new NodeDisks(host, source, dataPath, founding, blocks.disks().get(), this::limited);
    disks = Optional.of(found);
    commands = Optional.of(new DiskCommands(host, found));
    found.start(() -> reweigh(founding));
  }

  private String unsupported() {
    return "profile " + config.profile().name() + " does not support several disks";
  }

  private Disk limited(Disk disk, long capacityBytes) throws IOException {
    SpaceLimits limits = new SpaceLimits(discovery.spaceLimits().thresholds(), capacityBytes);
    return new LimitedDisk(host.clock(), disk, limits, reserveBytes, Optional.empty());
  }

  /** The weight follows the disks in use, so that other nodes take over what no longer fits. */
  private void reweigh(Founding founding) {
    if (config.profile().isResizable() && discovery.settings().weight() == 0) {
      List<DiskStatus> active =
          disks().stream().filter(disk -> disk.getState() == DiskStatus.State.ACTIVE).toList();
      long megabytes = BlockDisks.capacity(active, active).totalBytes() >> 20;
      founding.reweigh(Math.clamp(megabytes, 1, MemberSettings.WEIGHT_MAX));
    }
  }

  /** Returns the disks without waiting for any; none if the node has only its data directory. */
  public List<DiskStatus> disks() {
    return disks.map(NodeDisks::status).orElse(List.of());
  }

  /** Adds the disks to a status that has the figures of the whole node. */
  public void describe(NodeStatus.Builder status, boolean hasAllBlocks) {
    if (disks.isPresent()) {
      report.describe(status, hasAllBlocks);
    }
  }

  /**
   * Returns the commands.
   *
   * @throws PosixException EOPNOTSUPP if the profile has only one disk, or none
   */
  public DiskCommands commands() throws PosixException {
    return commands.orElseThrow(() -> new PosixException(Errno.EOPNOTSUPP, unsupported()));
  }

  public void close() {
    disks.ifPresent(NodeDisks::close);
  }
}
