package io.sandstore.csi;

import io.sandstore.wire.csi.Capabilities;
import io.sandstore.wire.csi.Capability;

/** The capabilities of each service, with the numbers of the CSI specification. */
final class Advertised {
  private static final int CONTROLLER_SERVICE = 1;
  private static final int ONLINE_EXPANSION = 1;
  private static final int CREATE_DELETE_VOLUME = 1;
  private static final int CREATE_DELETE_SNAPSHOT = 5;
  private static final int CLONE_VOLUME = 7;
  private static final int EXPAND_VOLUME = 9;
  private static final int GET_VOLUME_STATS = 2;
  private static final int VOLUME_MOUNT_GROUP = 6;

  static final Capabilities PLUGIN =
      of(CONTROLLER_SERVICE)
          .addCapabilities(Capability.newBuilder().setVolumeExpansion(kind(ONLINE_EXPANSION)))
          .build();
  static final Capabilities CONTROLLER =
      of(CREATE_DELETE_VOLUME, CREATE_DELETE_SNAPSHOT, CLONE_VOLUME, EXPAND_VOLUME).build();
  static final Capabilities NODE = of(GET_VOLUME_STATS, VOLUME_MOUNT_GROUP).build();

  private Advertised() {}

  private static Capabilities.Builder of(int... types) {
    Capabilities.Builder all = Capabilities.newBuilder();
    for (int type : types) {
      all.addCapabilities(Capability.newBuilder().setService(kind(type)));
    }
    return all;
  }

  private static Capability.Kind kind(int type) {
    return Capability.Kind.newBuilder().setType(type).build();
  }
}
