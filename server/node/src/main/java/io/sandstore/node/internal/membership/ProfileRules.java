package io.sandstore.node.internal.membership;

import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.ChangeMembers;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Decides whether a cluster may change its profile (decision 79). Pure.
 *
 * @param running this node's profile
 * @param nodes the status of the nodes that responded
 */
public record ProfileRules(Profile running, List<NodeStatus> nodes) {

  /** What the JVM (276 MiB) and RocksDB (192 MiB) take outside the heap with default settings. */
  static final long SPARE_MEMORY_BYTES = 468L << 20;

  /** One for new blocks, one for the cleaner, and one that new blocks leave free. */
  private static final int SEGMENTS = 3;

  private static final long SEGMENT_BYTES_MAX = 256L << 20;
  private static final int SEGMENTS_OF_A_DISK = 16;

  /** The most that one compaction of RocksDB writes before it frees anything. */
  static final long COMPACTION_BYTES = 64L << 20;

  public static boolean hasMetadataOnDisk(Profile profile) {
    return "rocksdb".equals(parts(profile).get("metadata"));
  }

  private static boolean hasSegments(Profile profile) {
    return "segments".equals(parts(profile).get("blocks"));
  }

  private static Map<String, String> parts(Profile profile) {
    Map<String, String> parts = new TreeMap<>();
    profile.parts().forEach(part -> parts.put(part.key(), part.value()));
    return parts;
  }

  /** Returns the members with the target profile recorded. A repeated request changes nothing. */
  Configuration apply(Configuration members, ChangeMembers request) throws PosixException {
    Profile target = target(request);
    String recorded = members.getTargetProfile();
    if (recorded.equals(target.id()) || (recorded.isEmpty() && running.id().equals(target.id()))) {
      return members;
    }
    if (!recorded.isEmpty()) {
      throw new PosixException(
          Errno.EPERM,
          "cannot change to profile %s: a cluster changes its profile only once, and this one chose %s"
              .formatted(target.id(), recorded));
    }
    requireConvertible(target);
    List<NodeStatus> all = new ArrayList<>();
    for (Member member : members.getMembersList()) {
      all.add(statusOf(member));
    }
    if (!request.getMemoryAdded() && !hasMetadataOnDisk(running)) {
      requireMemory(all);
    }
    requireSpace(all);
    return members.toBuilder().setTargetProfile(target.id()).build();
  }

  private static Profile target(ChangeMembers request) throws PosixException {
    String name = request.getProfile();
    try {
      boolean builtIn =
          Profile.names().contains(name)
              && Profile.named(name).line().equals(request.getProfileParts());
      return builtIn ? Profile.named(name) : Profile.of(name, request.getProfileParts());
    } catch (IllegalArgumentException e) {
      throw new PosixException(Errno.EINVAL, "cannot change the profile: " + e.getMessage());
    }
  }

  private void requireConvertible(Profile target) throws PosixException {
    String refusal = "cannot change profile %s to %s: ".formatted(running.name(), target.name());
    if (!hasMetadataOnDisk(target)
        || !hasSegments(target)
        || target.form().equals(running.form())) {
      throw new PosixException(
          Errno.EINVAL,
          refusal
              + "the only conversion is to metadata = rocksdb and blocks = segments, as in 'large';"
              + " for any other change, back up and restore into a new cluster");
    }
    Map<String, String> from = parts(running);
    Map<String, String> to = parts(target);
    String blocks = from.getOrDefault("blocks", "files");
    if (!Set.of("files", "segments", "memory").contains(blocks)) {
      throw new PosixException(
          Errno.EINVAL,
          refusal
              + "the medium %s cannot be converted; back up and restore into a new cluster"
                  .formatted(blocks));
    }
    Set<String> kept = new TreeSet<>(from.keySet());
    kept.addAll(to.keySet());
    kept.removeAll(Set.of("metadata", "blocks"));
    for (String key : kept) {
      if (!Objects.equals(from.get(key), to.get(key))) {
        throw new PosixException(
            Errno.EINVAL,
            refusal
                + "a conversion keeps '%s', which is %s here and %s there; name a profile with the same value (see docs/operations/scaling.md)"
                    .formatted(
                        key,
                        from.getOrDefault(key, "the default"),
                        to.getOrDefault(key, "the default")));
      }
    }
  }

  private NodeStatus statusOf(Member member) throws PosixException {
    return nodes.stream()
        .filter(node -> node.getMemberId() == member.getId() && node.hasDiskAvailableBytes())
        .findFirst()
        .orElseThrow(
            () ->
                new PosixException(
                    Errno.EAGAIN,
                    "cannot change the profile while %s is down: start or remove it"
                        .formatted(member.getName())));
  }

  private static void requireMemory(List<NodeStatus> all) throws PosixException {
    for (NodeStatus node : all) {
      long spare = node.getConversion().getSpareMemoryBytes();
      if (spare < SPARE_MEMORY_BYTES) {
        throw new PosixException(
            Errno.ENOSPC,
            "cannot change the profile: %s has %d MiB of memory in addition to its heap and needs %d; add memory, or pass --memory-added if the restart adds it"
                .formatted(node.getName(), spare >> 20, SPARE_MEMORY_BYTES >> 20));
      }
    }
  }

  private void requireSpace(List<NodeStatus> all) throws PosixException {
    Map<String, List<NodeStatus>> byDisk = new TreeMap<>();
    for (NodeStatus node : all) {
      requireSpaceForMetadata(node);
      String disk = node.getDiskId().isEmpty() ? node.getName() : node.getDiskId();
      byDisk.computeIfAbsent(disk, _ -> new ArrayList<>()).add(node);
    }
    for (List<NodeStatus> sharing : byDisk.values()) {
      long needed = sharing.stream().mapToLong(this::spaceNeeded).sum();
      long available =
          sharing.stream()
              .mapToLong(node -> availableToAll(node, sharing.size()))
              .min()
              .orElseThrow();
      if (available < needed) {
        throw new PosixException(
            Errno.ENOSPC,
            "cannot change the profile: the disk of %s has %d MiB available and needs %d; delete files or enlarge it"
                .formatted(
                    String.join(" and ", sharing.stream().map(NodeStatus::getName).toList()),
                    available >> 20,
                    Math.ceilDiv(needed, 1 << 20)));
      }
    }
  }

  /** With several disks, the node's figures do not show the space in its data directory. */
  private void requireSpaceForMetadata(NodeStatus node) throws PosixException {
    long needed = node.getConversion().getStateBytes() + COMPACTION_BYTES;
    if (node.getDisksCount() > 1
        && !hasMetadataOnDisk(running)
        && node.getDisks(0).getAvailableBytes() < needed) {
      throw new PosixException(
          Errno.ENOSPC,
          "cannot change the profile: the data directory of %s has %d MiB available and needs %d; enlarge it"
              .formatted(
                  node.getName(),
                  node.getDisks(0).getAvailableBytes() >> 20,
                  Math.ceilDiv(needed, 1 << 20)));
    }
  }

  /** Returns the space of so many nodes like this one, on its file system. */
  private static long availableToAll(NodeStatus node, int nodes) {
    long own = node.getDiskAvailableBytes();
    return Math.min(own * nodes, own + node.getDiskShare().getBeyondCapacityBytes());
  }

  /** Rows take less space in RocksDB than on the heap. */
  private long spaceNeeded(NodeStatus node) {
    long segment = Math.min(SEGMENT_BYTES_MAX, node.getDiskTotalBytes() / SEGMENTS_OF_A_DISK);
    return (hasSegments(running) ? 0 : SEGMENTS * segment)
        + (hasMetadataOnDisk(running)
            ? 0
            : node.getConversion().getStateBytes() + COMPACTION_BYTES);
  }
}
