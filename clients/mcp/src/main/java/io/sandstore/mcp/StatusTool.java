package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.Quotas;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** The tool {@code status}: the nodes, the root's quotas, and an explanation of each problem. */
final class StatusTool {
  /** A JVM's first TLS handshake can take longer than a status request waits. */
  private static final int ATTEMPTS = 3;

  private final Cluster cluster;

  StatusTool(Cluster cluster) {
    this.cluster = cluster;
  }

  Tool tool() {
    return Tool.reading(
        "status",
        "Show the cluster's health and the root's quotas, and explain what is wrong. Call it after"
            + " timeouts, EDQUOT or ENOSPC.",
        _ -> status());
  }

  private ObjectNode status() throws IOException {
    ClusterStatus status = cluster.client().status();
    for (int i = 1; i < ATTEMPTS && !anyResponds(status); i++) {
      status = cluster.client().status();
    }
    List<String> problems = problems(status);
    ObjectNode result =
        Json.object()
            .put(
                "health",
                !hasPrimary(status) ? "unavailable" : problems.isEmpty() ? "healthy" : "degraded");
    ArrayNode nodes = result.putArray("nodes");
    for (ClusterStatus.Entry node : status.getNodesList()) {
      nodes
          .addObject()
          .put("name", name(node))
          .put("role", node.hasStatus() ? node.getStatus().getRole() : "unresponsive")
          .put("ready", node.getStatus().getReady())
          .put("free_bytes", node.getStatus().getDiskFreeBytes());
    }
    if (hasPrimary(status)) {
      addQuotas(result.putArray("quotas"), problems);
    }
    problems.forEach(result.putArray("problems")::add);
    status.getNodesList().stream()
        .map(node -> node.getStatus().getWarning())
        .filter(warning -> !warning.isEmpty())
        .distinct()
        .forEach(result.putArray("warnings")::add);
    return result;
  }

  private void addQuotas(ArrayNode quotas, List<String> problems) {
    try {
      for (Quotas.Quota quota : new Quotas(cluster.client()).at(cluster.resolve(""))) {
        String subject =
            quota.isOfUser() ? "uid " + Integer.toUnsignedString(quota.uid()) : quota.path();
        ObjectNode entry =
            quotas
                .addObject()
                .put("of", subject)
                .put("bytes", quota.bytes())
                .put("files", quota.files());
        boolean full = false;
        if (quota.bytesMax() != Quotas.UNLIMITED) {
          entry.put("bytes_max", quota.bytesMax());
          full = quota.bytes() >= quota.bytesMax();
        }
        if (quota.filesMax() != Quotas.UNLIMITED) {
          entry.put("files_max", quota.filesMax());
          full |= quota.files() >= quota.filesMax();
        }
        if (full) {
          problems.add(
              "The quota of "
                  + subject
                  + " is used up. Delete files, or ask an admin to raise it.");
        }
      }
    } catch (IOException e) {
      problems.add(
          Json.clip(
              "The root directory is inaccessible: " + Tool.errno(e) + ": " + e.getMessage()));
    }
  }

  static List<String> problems(ClusterStatus status) {
    List<String> problems = new ArrayList<>();
    if (!anyResponds(status)) {
      problems.add(
          "No node responds. The cluster is down or unreachable, has no quorum to authenticate"
              + " users, or rejects this server's credentials. An operator should run 'sandstore"
              + " status' and check --target and --certs.");
      return problems;
    }
    if (!hasPrimary(status)) {
      problems.add(
          "There is no primary, so reads and writes time out. A failover takes seconds. If this"
              + " lasts longer, an operator must start the nodes that are down.");
    }
    for (ClusterStatus.Entry entry : status.getNodesList()) {
      NodeStatus node = entry.getStatus();
      if (!entry.hasStatus()) {
        problems.add(
            name(entry)
                + " does not respond. The cluster tolerates fewer failures until an operator starts"
                + " or reconnects it.");
      } else if (!node.getReady()) {
        problems.add(name(entry) + " is not ready: " + String.join("; ", node.getNotReadyList()));
      }
      if (!node.getDegraded().isEmpty()) {
        problems.add(name(entry) + " cannot store its replicas: " + node.getDegraded());
      }
      if (node.getUnderReplicatedBlocks() > 0) {
        problems.add(
            "%s reports %s blocks with too few replicas, which await automatic repair."
                .formatted(name(entry), node.getUnderReplicatedBlocks()));
      }
    }
    return problems;
  }

  private static String name(ClusterStatus.Entry node) {
    return node.getName().isEmpty() ? node.getAddress() : node.getName();
  }

  private static boolean anyResponds(ClusterStatus status) {
    return status.getNodesList().stream().anyMatch(ClusterStatus.Entry::hasStatus);
  }

  private static boolean hasPrimary(ClusterStatus status) {
    return status.getNodesList().stream()
        .anyMatch(node -> !node.getStatus().getPrimary().isEmpty());
  }
}
