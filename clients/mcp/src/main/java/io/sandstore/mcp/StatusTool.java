package io.sandstore.mcp;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.client.Quotas;
import io.sandstore.health.internal.Code;
import io.sandstore.health.internal.Condition;
import io.sandstore.health.internal.Health;
import io.sandstore.health.internal.Severity;
import io.sandstore.host.Failures;
import io.sandstore.wire.ClusterStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/** The tool {@code status}: the nodes, the root's quotas, and an explanation of each problem. */
final class StatusTool {
  /** A JVM's first TLS handshake can take longer than a status request waits. */
  private static final int ATTEMPTS = 3;

  /** The warnings under which the cluster tolerates fewer failures, and counts as degraded. */
  private static final Set<Code> REDUCED =
      Set.of(Code.NODE_DOWN, Code.MEMBER_OUT, Code.NODE_NOT_READY, Code.REPLICAS_MISSING);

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
    Health health = Health.of(status);
    boolean available = !health.has(Code.NO_PRIMARY);
    List<String> problems = new ArrayList<>();
    List<String> warnings = new ArrayList<>();
    for (Condition condition : health.conditions()) {
      boolean problem =
          condition.code().severity() == Severity.CRITICAL || REDUCED.contains(condition.code());
      (problem ? problems : warnings)
          .add(condition.summary() + " For an operator: " + condition.help() + ".");
    }
    ObjectNode result =
        Json.object()
            .put(
                "health", !available ? "unavailable" : problems.isEmpty() ? "healthy" : "degraded");
    ArrayNode nodes = result.putArray("nodes");
    for (ClusterStatus.Entry node : status.getNodesList()) {
      nodes
          .addObject()
          .put("name", name(node))
          .put("role", node.hasStatus() ? node.getStatus().getRole() : "unresponsive")
          .put("ready", node.getStatus().getReady())
          .put("free_bytes", node.getStatus().getDiskFreeBytes());
    }
    if (available) {
      addQuotas(result.putArray("quotas"), problems);
    }
    problems.forEach(result.putArray("problems")::add);
    warnings.forEach(result.putArray("warnings")::add);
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
              "The root directory is inaccessible: "
                  + Tool.errno(e)
                  + ": "
                  + Failures.describe(e)));
    }
  }

  private static String name(ClusterStatus.Entry node) {
    return node.getName().isEmpty() ? node.getAddress() : node.getName();
  }

  private static boolean anyResponds(ClusterStatus status) {
    return status.getNodesList().stream().anyMatch(ClusterStatus.Entry::hasStatus);
  }
}
