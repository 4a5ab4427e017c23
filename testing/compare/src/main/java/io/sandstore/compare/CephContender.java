package io.sandstore.compare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;

/** CephFS on three OSDs, with one monitor and one MDS, and a configuration of its own. */
final class CephContender extends DirectoryContender {

  private static final String MONITOR = "[v2:127.0.0.1:9330]";

  private static final String FRESH = " --fuse_disable_pagecache=true";

  private final boolean cached;

  CephContender(boolean cached) {
    this.cached = cached;
  }

  @Override
  public String guarantees() {
    return "ceph-fuse, size 3, BlueStore on loop devices, one MDS and one monitor: fsync forces data"
        + " and the MDS's journal on all that are up, two at least; ceph-fuse caches under leases"
        + " that others' changes revoke; "
        + (cached ? "and so does the kernel, by default" : "the kernel does not:" + FRESH);
  }

  @Override
  public void requireMachine() throws IOException {
    Rig.requireRoot();
    Rig.requireInstalled(
        "ceph-mon ceph-osd ceph-mds ceph-fuse", "ceph-mon", "ceph-osd", "ceph-mds", "ceph-fuse");
  }

  @Override
  Path mount(Rig rig) throws IOException, InterruptedException {
    Path conf = rig.path("ceph.conf");
    UUID cluster = UUID.randomUUID();
    Files.writeString(conf, configuration(rig.path(""), cluster));
    Files.createFile(rig.path("keyring"));
    Path map = rig.path("monmap");
    rig.run("monmaptool -c %s --create --fsid %s --addv a %s %s", conf, cluster, MONITOR, map);
    rig.run("ceph-mon -c %s -i a --mkfs --monmap %s", conf, map);
    rig.daemon("mon", "ceph-mon -c %s -i a -f", conf);
    // By its id: nothing must be changed in another cluster that has the port.
    rig.awaitAnswer(cluster.toString(), "ceph -c %s --connect-timeout 10 fsid", conf);
    for (int i = 0; i < COPIES; i++) {
      startOsd(rig, conf, i);
    }
    rig.awaitAnswer(COPIES + " up", "ceph -c %s osd stat", conf);
    for (String pool : List.of("metadata", "data")) {
      rig.run("ceph -c %s osd pool create %s 32", conf, pool);
    }
    rig.run("ceph -c %s fs new compare metadata data", conf);
    rig.daemon("mds", "ceph-mds -c %s -i a -f", conf);
    rig.awaitAnswer("up:active", "ceph -c %s mds stat", conf);
    return rig.fuse("ceph-fuse -c %s -f" + (cached ? "" : FRESH), conf);
  }

  private static void startOsd(Rig rig, Path conf, int number) throws IOException {
    String name = "osd." + number;
    Path data = Files.createDirectory(rig.path(name));
    Files.createSymbolicLink(data.resolve("block"), Path.of(rig.loopDevice(name)));
    UUID id = UUID.randomUUID();
    rig.run("ceph -c %s osd new %s %s", conf, id, number);
    rig.run("ceph-osd -c %s -i %s --mkfs --osd-uuid %s", conf, number, id);
    rig.daemon(name, "ceph-osd -c %s -i %s -f", conf, number);
  }

  /** Without authentication, as the others are; and every path is the turn's own. */
  private static String configuration(Path directory, UUID cluster) {
    return """
      [global]
      fsid = %2$s
      mon host = %3$s
      public addr = 127.0.0.1
      auth cluster required = none
      auth service required = none
      auth client required = none
      ms mon client mode = crc
      keyring = %1$s/keyring
      run dir = %1$s
      crash dir = %1$s
      admin socket = ""
      log file = %1$s/$name.debug
      mon cluster log file = %1$s/cluster.debug
      mon data = %1$s/$name
      osd data = %1$s/$name
      mds data = %1$s/$name
      osd pool default size = 3
      osd pool default min size = 2
      osd pool default pg autoscale mode = off
      # The copies are on one host.
      osd crush chooseleaf type = 0
      # Loop devices and virtual disks say that they rotate, and would be treated so.
      bluestore debug enforce settings = ssd
      """
        .formatted(directory, cluster, MONITOR);
  }
}
