package io.sandstore.csi;

import io.sandstore.wire.csi.NodePublishVolumeRequest;
import io.sandstore.wire.csi.VolumeCapability;
import java.util.List;
import java.util.Set;

/** The options in which one bind mount of a volume differs from another. */
record MountOptions(boolean readOnly) {

  /**
   * All but ro state what holds anyway: reads never update the access time. A container runtime
   * would drop noexec.
   */
  static final Set<String> ACCEPTED =
      Set.of(
          "ro",
          "rw",
          "exec",
          "nosuid",
          "nodev",
          "noatime",
          "nodiratime",
          "relatime",
          "lazytime",
          "async",
          "defaults",
          "nofail",
          "_netdev");

  static MountOptions of(List<String> flags) {
    return new MountOptions(flags.contains("ro"));
  }

  static MountOptions of(NodePublishVolumeRequest request) {
    MountOptions flags = of(request.getVolumeCapability().getMount().getMountFlagsList());
    VolumeCapability.Mode mode = request.getVolumeCapability().getAccessMode().getMode();
    boolean reader =
        mode == VolumeCapability.Mode.SINGLE_NODE_READER_ONLY
            || mode == VolumeCapability.Mode.MULTI_NODE_READER_ONLY;
    return new MountOptions(request.getReadonly() || reader || flags.readOnly);
  }
}
