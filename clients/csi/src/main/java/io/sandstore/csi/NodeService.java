package io.sandstore.csi;

import io.grpc.ServerServiceDefinition;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import io.sandstore.client.Quotas;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.host.internal.MountEntry;
import io.sandstore.wire.FileSystemStats;
import io.sandstore.wire.csi.Empty;
import io.sandstore.wire.csi.NodeGetInfoResponse;
import io.sandstore.wire.csi.NodeGetVolumeStatsResponse;
import io.sandstore.wire.csi.NodePublishVolumeRequest;
import io.sandstore.wire.csi.PublishedVolume;
import io.sandstore.wire.csi.VolumeUsage;
import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The CSI node service: bind-mounts volumes from the machine's one mount of the cluster. */
final class NodeService {
  private static final Logger LOG = LoggerFactory.getLogger(NodeService.class);

  /** The kubelet sets this key, overriding a pod's attribute of the same name. */
  private static final String EPHEMERAL = Arguments.KUBERNETES_PREFIX + "ephemeral";

  private static final String WRITABLE = "writable";

  private final ClusterTracker<VolumeStore> store;
  private final Layout layout;
  private final CsiDriver.Machine machine;
  private final InlineVolumes inline;
  private final Targets targets;

  NodeService(
      ClusterTracker<VolumeStore> store,
      Layout layout,
      CsiDriver.Machine machine,
      InlineVolumes inline,
      Targets targets) {
    this.store = store;
    this.layout = layout;
    this.machine = machine;
    this.inline = inline;
    this.targets = targets;
  }

  ServerServiceDefinition definition() {
    PublishedVolume published = PublishedVolume.getDefaultInstance();
    return new GrpcService("csi.v1.Node")
        .constant("NodeGetCapabilities", Advertised.NODE)
        .constant("NodeGetInfo", NodeGetInfoResponse.newBuilder().setNodeId(machine.name()).build())
        .exclusive(
            "NodePublishVolume",
            NodePublishVolumeRequest.getDefaultInstance(),
            NodePublishVolumeRequest::getTargetPath,
            this::publish)
        .exclusive(
            "NodeUnpublishVolume", published, PublishedVolume::getTargetPath, this::unpublish)
        .method("NodeGetVolumeStats", published, this::stats)
        .build();
  }

  private Empty publish(NodePublishVolumeRequest request) throws IOException {
    String id = Arguments.required("the volume id", request.getVolumeId());
    Path target = Arguments.targetPath(request.getTargetPath());
    Arguments.requireSupported(List.of(request.getVolumeCapability()));
    MountOptions options = MountOptions.of(request);
    Optional<VolumeGroup> group =
        Optional.of(request.getVolumeCapability().getMount().getVolumeMountGroup())
            .filter(text -> !text.isEmpty())
            .map(VolumeGroup::parse);
    boolean ephemeral = "true".equals(request.getVolumeContextMap().get(EPHEMERAL));
    String key = InlineVolumes.key(id, target);
    String path = ephemeral ? inline.path(key) : persistentPath(id);
    boolean dataset = !ephemeral && Layout.isDataset(id);
    boolean granted = !dataset || isWritableDataset(request);
    // A container runtime remounts a read-only bind mount writable unless the pod asks otherwise.
    if ((options.readOnly() || !granted) && !request.getReadonly()) {
      throw Errors.of(
          Code.PERMISSION_DENIED,
          "%s %s is read-only: set readOnly: true in the pod's persistentVolumeClaim",
          dataset ? "dataset" : "volume",
          Errors.quote(id));
    }
    if (isPublished(path, target, options)) {
      return Empty.getDefaultInstance();
    }

    boolean isNewInline = ephemeral && !inline.isActive(key);
    try {
      if (ephemeral) {
        inline.create(key, request.getVolumeContextMap());
      } else if (dataset) {
        store.current().requireDataset(path);
      } else {
        store.current().require(path);
      }
      if (group.isPresent() && !dataset && !options.readOnly()) {
        store.current().setGroup(path, group.get());
      }
      targets.bind(path, target, options);
    } catch (IOException | RuntimeException e) {
      if (isNewInline) {
        inline.release(key); // The kubelet may never unpublish after a failure.
      }
      throw e;
    }
    LOG.info("published {} at {}", path, target);
    return Empty.getDefaultInstance();
  }

  private String persistentPath(String id) {
    return Layout.isDataset(id) ? layout.dataset(id) : layout.volume(id);
  }

  private static boolean isWritableDataset(NodePublishVolumeRequest request) {
    Arguments.requireKnownKeys(request.getVolumeContextMap(), List.of(WRITABLE));
    String writable = request.getVolumeContextOrDefault(WRITABLE, "false");
    if (!writable.equals("true") && !writable.equals("false")) {
      throw Errors.invalid("%s must be true or false, not %s", WRITABLE, Errors.quote(writable));
    }
    return writable.equals("true");
  }

  /** Returns false also if the target is left over from an earlier mount of the cluster. */
  private boolean isPublished(String path, Path target, MountOptions options) throws IOException {
    MountEntry shared =
        targets
            .shared()
            .orElseThrow(
                () ->
                    Errors.of(
                        Code.UNAVAILABLE,
                        "the cluster is not mounted on %s: check this machine's sandstore-csi-mount pod",
                        machine.mount()));
    MountEntry existing = MountEntry.at(target).orElse(null);
    if (existing == null) {
      return false;
    }
    if (!existing.isSandstore()
        || !existing.root().equals(path)
        || !MountOptions.of(existing.options()).equals(options)) {
      throw Errors.of(
          Code.ALREADY_EXISTS, "%s is mounted with another volume or other options", target);
    }
    return existing.device().equals(shared.device());
  }

  /** Contacts neither the cluster nor the mount, and removes only an empty, unmounted directory. */
  private Empty unpublish(PublishedVolume request) throws IOException {
    String id = Arguments.required("the volume id", request.getVolumeId());
    Path target = Arguments.targetPath(request.getTargetPath());
    targets.detach(target);
    inline.release(InlineVolumes.key(id, target));
    if (Files.isDirectory(target, LinkOption.NOFOLLOW_LINKS)) {
      try {
        Files.delete(target);
      } catch (DirectoryNotEmptyException e) {
        throw Errors.of(
            Code.FAILED_PRECONDITION,
            "%s is unmounted but contains local files: move them away",
            target);
      }
      LOG.info("unpublished {}", target);
    }
    return Empty.getDefaultInstance();
  }

  private NodeGetVolumeStatsResponse stats(PublishedVolume request) throws IOException {
    String id = Arguments.required("the volume id", request.getVolumeId());
    String text = Arguments.required("the volume path", request.getTargetPath());
    if (!text.startsWith("/")) {
      throw notPublished(id, text);
    }
    Path target = Arguments.targetPath(text);
    String key = InlineVolumes.key(id, target);
    String path = inline.isActive(key) ? inline.path(key) : persistentPath(id);
    if (MountEntry.at(target).filter(mount -> mount.root().equals(path)).isEmpty()) {
      throw notPublished(id, text);
    }

    var response = NodeGetVolumeStatsResponse.newBuilder();
    if (Layout.isDataset(id) && !inline.isActive(key)) {
      FileSystemStats stats = store.current().statfs(path);
      long total = stats.getCapacityBytes();
      long used = Math.max(0, total - stats.getAvailableBytes());
      return response.addUsage(usage(VolumeUsage.Unit.BYTES, total, used)).build();
    }
    Quotas.Quota quota = store.current().require(path);
    response.addUsage(usage(VolumeUsage.Unit.BYTES, quota.bytesMax(), quota.bytes()));
    if (quota.filesMax() != Quotas.UNLIMITED) {
      response.addUsage(usage(VolumeUsage.Unit.INODES, quota.filesMax(), quota.files()));
    }
    return response.build();
  }

  private static StatusRuntimeException notPublished(String id, String target) {
    return Errors.of(
        Code.NOT_FOUND, "volume %s is not published at %s", Errors.quote(id), Errors.quote(target));
  }

  private static VolumeUsage usage(VolumeUsage.Unit unit, long total, long used) {
    return VolumeUsage.newBuilder()
        .setUnit(unit)
        .setTotal(total)
        .setUsed(used)
        .setAvailable(Math.max(0, total - used))
        .build();
  }
}
