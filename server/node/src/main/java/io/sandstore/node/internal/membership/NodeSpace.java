package io.sandstore.node.internal.membership;

import io.sandstore.wire.DiskShare;
import io.sandstore.wire.NodeStatus;

/** One node's disk space, and its part of it if several nodes fill the file system evenly. */
record NodeSpace(
    long member, String diskId, long totalBytes, long availableBytes, DiskShare share) {

  static NodeSpace of(NodeStatus node, long availableBytes) {
    return new NodeSpace(
        node.getMemberId(),
        node.getDiskId(),
        node.getDiskTotalBytes(),
        availableBytes,
        node.getDiskShare());
  }

  long totalAmong(long nodes) {
    return Math.min(totalBytes, Math.max(totalBytes, share.getTotalBytes()) / nodes);
  }

  long availableAmong(long nodes) {
    long own = share.getAllocatedFreeBytes();
    long shared = availableBytes + share.getBeyondCapacityBytes() - own;
    return Math.min(availableBytes, own + shared / nodes);
  }
}
