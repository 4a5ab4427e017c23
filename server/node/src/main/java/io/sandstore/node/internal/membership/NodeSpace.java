package io.sandstore.node.internal.membership;

import io.sandstore.replication.BlockDisks;
import io.sandstore.replication.BlockPlane;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.NodeStatus;
import java.util.List;

/** The disks on which one node stores new blocks. */
record NodeSpace(long member, List<DiskStatus> disks) {

  /** Counts a node that lists no disks as one. */
  static NodeSpace of(NodeStatus node, long availableBytes) {
    return node.getDisksCount() > 0
        ? new NodeSpace(
            node.getMemberId(),
            node.getDisksList().stream()
                .filter(disk -> disk.getState() == DiskStatus.State.ACTIVE)
                .toList())
        : new NodeSpace(
            node.getMemberId(),
            List.of(
                DiskStatus.newBuilder()
                    .setFileSystem(node.getDiskId())
                    .setTotalBytes(node.getDiskTotalBytes())
                    .setAvailableBytes(availableBytes)
                    .setShare(node.getDiskShare())
                    .build()));
  }

  /** Returns this node's part of the space, if all disks on a file system fill it evenly. */
  BlockPlane.Capacity among(List<NodeSpace> nodes) {
    return BlockDisks.capacity(disks, nodes.stream().flatMap(node -> node.disks.stream()).toList());
  }
}
