package io.sandstore.csi;

import com.google.protobuf.Timestamp;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status.Code;
import io.sandstore.client.Quotas;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.text.Units;
import io.sandstore.wire.csi.CapacityRange;
import io.sandstore.wire.csi.ControllerExpandVolumeRequest;
import io.sandstore.wire.csi.ControllerExpandVolumeResponse;
import io.sandstore.wire.csi.CreateSnapshotRequest;
import io.sandstore.wire.csi.CreateSnapshotResponse;
import io.sandstore.wire.csi.CreateVolumeRequest;
import io.sandstore.wire.csi.CreateVolumeResponse;
import io.sandstore.wire.csi.Empty;
import io.sandstore.wire.csi.Reference;
import io.sandstore.wire.csi.Snapshot;
import io.sandstore.wire.csi.ValidateVolumeCapabilitiesRequest;
import io.sandstore.wire.csi.ValidateVolumeCapabilitiesResponse;
import io.sandstore.wire.csi.Volume;
import io.sandstore.wire.csi.VolumeContentSource;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** The CSI controller service: creates, expands, snapshots, clones and deletes volumes. */
final class ControllerService {
  private final ClusterTracker<VolumeStore> store;
  private final Layout layout;

  ControllerService(ClusterTracker<VolumeStore> store, Layout layout) {
    this.store = store;
    this.layout = layout;
  }

  ServerServiceDefinition definition() {
    Reference reference = Reference.getDefaultInstance();
    return new GrpcService("csi.v1.Controller")
        .constant("ControllerGetCapabilities", Advertised.CONTROLLER)
        .method(
            "ValidateVolumeCapabilities",
            ValidateVolumeCapabilitiesRequest.getDefaultInstance(),
            this::validate)
        .exclusive(
            "CreateVolume",
            CreateVolumeRequest.getDefaultInstance(),
            request -> Layout.idOf(request.getName()),
            this::createVolume)
        .exclusive(
            "ControllerExpandVolume",
            ControllerExpandVolumeRequest.getDefaultInstance(),
            ControllerExpandVolumeRequest::getVolumeId,
            this::expand)
        .exclusive(
            "CreateSnapshot",
            CreateSnapshotRequest.getDefaultInstance(),
            request -> Layout.idOf(request.getName()),
            this::createSnapshot)
        .exclusive("DeleteVolume", reference, Reference::getId, it -> delete(it, layout::volume))
        .exclusive(
            "DeleteSnapshot", reference, Reference::getId, it -> delete(it, layout::snapshot))
        .build();
  }

  private CreateVolumeResponse createVolume(CreateVolumeRequest request) throws IOException {
    String id = Layout.idOf(Arguments.required("name", request.getName()));
    Arguments.requireSupported(request.getVolumeCapabilitiesList());
    Map<String, String> parameters = request.getParametersMap();
    Arguments.requireKnownKeys(parameters, List.of("maxFiles"));
    long files =
        Arguments.limit(parameters, "maxFiles", Units.COUNT, Quotas.UNLIMITED, Integer.MAX_VALUE);
    CapacityRange range = request.getCapacityRange();
    long bytesMax = upperBound(range);
    long bytes =
        range.getRequiredBytes() > 0
            ? range.getRequiredBytes()
            : Math.min(VolumeStore.DEFAULT_BYTES, bytesMax);

    String path = layout.volume(id);
    VolumeContentSource content = request.getVolumeContentSource();
    Optional<String> source = sourcePath(content);
    // A retry must succeed even if the source has since grown or been deleted.
    if (source.isPresent() && !store.current().exists(path)) {
      requireSourceFits(source.get(), content.hasSnapshot(), bytes, files);
    }
    Quotas.Quota quota = store.current().create(path, source, bytes, files);
    // Release 0.3.0 gave a volume without the parameter a file limit, and a retry may find that.
    if (quota.bytesMax() < range.getRequiredBytes()
        || quota.bytesMax() > bytesMax
        || (files != Quotas.UNLIMITED && quota.filesMax() != files)) {
      throw Errors.of(
          Code.ALREADY_EXISTS,
          "volume %s exists with other limits: %d bytes and %d files",
          id,
          quota.bytesMax(),
          quota.filesMax());
    }

    Volume.Builder volume = Volume.newBuilder().setVolumeId(id).setCapacityBytes(quota.bytesMax());
    if (source.isPresent()) {
      volume.setContentSource(content);
    }
    return CreateVolumeResponse.newBuilder().setVolume(volume).build();
  }

  private Optional<String> sourcePath(VolumeContentSource content) {
    return switch (content.getTypeCase()) {
      case SNAPSHOT -> Optional.of(layout.snapshot(content.getSnapshot().getId()));
      case VOLUME -> Optional.of(layout.volume(content.getVolume().getId()));
      case TYPE_NOT_SET -> Optional.empty();
    };
  }

  private void requireSourceFits(String source, boolean isSnapshot, long bytesMax, long filesMax)
      throws IOException {
    long bytes;
    long files;
    if (isSnapshot) {
      Workspaces.Origin snapshot = snapshotAt(source);
      bytes = snapshot.bytes();
      files = snapshot.files();
    } else {
      Quotas.Quota volume = store.current().require(source);
      bytes = volume.bytes();
      files = volume.files();
    }
    requireFits(source, "bytes", bytes, bytesMax);
    requireFits(source, "files", files, filesMax);
  }

  private static void requireFits(String source, String unit, long count, long limit) {
    if (limit != Quotas.UNLIMITED && count > limit) {
      throw Errors.of(
          Code.OUT_OF_RANGE,
          "%s has %d %s, but the new volume allows %d",
          source,
          count,
          unit,
          limit);
    }
  }

  /** Validates a range and returns the largest size that it allows. */
  private static long upperBound(CapacityRange range) {
    long limit = range.getLimitBytes() == 0 ? Long.MAX_VALUE : range.getLimitBytes();
    if (range.getRequiredBytes() < 0 || range.getRequiredBytes() > limit) {
      throw Errors.invalid(
          "invalid capacity range: %d bytes required, limit %d",
          range.getRequiredBytes(), range.getLimitBytes());
    }
    return limit;
  }

  private ControllerExpandVolumeResponse expand(ControllerExpandVolumeRequest request)
      throws IOException {
    if (!request.hasCapacityRange()) {
      throw Errors.invalid("a capacity range is required");
    }
    long limit = upperBound(request.getCapacityRange());
    String path = layout.volume(request.getVolumeId());
    long current = store.current().require(path).bytesMax();
    if (current > limit) {
      throw Errors.of(
          Code.OUT_OF_RANGE, "cannot shrink %s from %d to %d bytes", path, current, limit);
    }
    long bytes = Math.max(current, request.getCapacityRange().getRequiredBytes());
    if (bytes > current) {
      store.current().resize(path, bytes);
    }
    return ControllerExpandVolumeResponse.newBuilder().setCapacityBytes(bytes).build();
  }

  private ValidateVolumeCapabilitiesResponse validate(ValidateVolumeCapabilitiesRequest request)
      throws IOException {
    Optional<String> reason = Arguments.whyUnsupported(request.getVolumeCapabilitiesList());
    if (Layout.isDataset(request.getVolumeId())) {
      store.current().requireDataset(layout.dataset(request.getVolumeId()));
    } else {
      store.current().require(layout.volume(request.getVolumeId()));
    }
    var response = ValidateVolumeCapabilitiesResponse.newBuilder();
    if (reason.isPresent()) {
      response.setMessage(reason.get());
    } else {
      response.getConfirmedBuilder().addAllVolumeCapabilities(request.getVolumeCapabilitiesList());
    }
    return response.build();
  }

  /** A CSI snapshot is a clone that is never published, so that it can outlive its volume. */
  private CreateSnapshotResponse createSnapshot(CreateSnapshotRequest request) throws IOException {
    String id = Layout.idOf(Arguments.required("name", request.getName()));
    Arguments.requireKnownKeys(request.getParametersMap(), List.of());
    String source = layout.volume(request.getSourceVolumeId());
    String path = layout.snapshot(id);
    if (!store.current().exists(path)) {
      store.current().require(source);
    }
    store.current().createDirectory(path, Optional.of(source));

    Workspaces.Origin origin = snapshotAt(path);
    Instant created = origin.created();
    Snapshot.Builder snapshot =
        Snapshot.newBuilder()
            .setSnapshotId(id)
            .setSourceVolumeId(request.getSourceVolumeId())
            .setSizeBytes(origin.bytes())
            .setCreationTime(
                Timestamp.newBuilder()
                    .setSeconds(created.getEpochSecond())
                    .setNanos(created.getNano()))
            .setReadyToUse(true);
    return CreateSnapshotResponse.newBuilder().setSnapshot(snapshot).build();
  }

  private Workspaces.Origin snapshotAt(String path) throws IOException {
    return store
        .current()
        .origin(path)
        .orElseThrow(() -> Errors.of(Code.NOT_FOUND, "snapshot %s does not exist", path));
  }

  /** Succeeds without deleting anything for a dataset or an invalid id. */
  private Empty delete(Reference request, UnaryOperator<String> pathOf) throws IOException {
    if (Layout.isId(Arguments.required("the id", request.getId()))) {
      store.current().delete(pathOf.apply(request.getId()));
    }
    return Empty.getDefaultInstance();
  }
}
