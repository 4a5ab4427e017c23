package io.sandstore.control;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.google.protobuf.Descriptors.FieldDescriptor;
import io.sandstore.health.internal.Condition;
import io.sandstore.health.internal.DiskChecks;
import io.sandstore.health.internal.Health;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.Door;
import io.sandstore.wire.Event;
import io.sandstore.wire.Member;
import io.sandstore.wire.MemberStatus;
import io.sandstore.wire.NodeStatus;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A cluster's status for programs: the command line's and the dashboard's. */
public final class StatusJson {

  private static final ObjectMapper JSON = new ObjectMapper();

  private StatusJson() {}

  /** Indented, for people who look. */
  public static String pretty(ClusterStatus all) throws JsonProcessingException {
    List<Map<String, Object>> nodes = nodes(all);
    Map<String, Object> health = health(all);
    // The document is an array in every release, so each element repeats the cluster's health.
    nodes.forEach(node -> node.put("health", health));
    return JSON.writer(SerializationFeature.INDENT_OUTPUT).writeValueAsString(nodes);
  }

  /** Returns the fields that the overview of the dashboard and the console shows. */
  public static Map<String, Object> overview(ClusterStatus all) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("nodes", nodes(all));
    fields.put("bytes_to_move", new MemberView(all).bytesToMove());
    fields.put("health", health(all));
    return fields;
  }

  static Map<String, Object> health(ClusterStatus all) {
    Health health = Health.of(all);
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("status", health.severity().label());
    fields.put("redundancy", health.redundancy());
    fields.put("conditions", health.conditions().stream().map(StatusJson::condition).toList());
    return fields;
  }

  private static Map<String, Object> condition(Condition condition) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("code", condition.code().label());
    fields.put("severity", condition.code().severity().label());
    fields.put("node", condition.node());
    fields.put("summary", condition.summary());
    fields.put("help", condition.help());
    return fields;
  }

  static String line(Map<String, ?> values) throws JsonProcessingException {
    return JSON.writeValueAsString(values);
  }

  static List<Map<String, Object>> nodes(ClusterStatus all) {
    List<Map<String, Object>> nodes = new ArrayList<>();
    MemberView view = new MemberView(all);
    for (ClusterStatus.Entry entry : all.getNodesList()) {
      Map<String, Object> node = new LinkedHashMap<>();
      node.put("name", entry.getName());
      node.put("address", entry.getAddress());
      node.put("answers", entry.hasStatus());
      if (entry.hasStatus()) {
        put(node, entry.getStatus());
      }
      view.member(entry.getName()).ifPresent(status -> node.put("member", member(status)));
      node.put("unavailable_blocks", all.getUnavailableBlocks());
      nodes.add(node);
    }
    return nodes;
  }

  private static void put(Map<String, Object> node, NodeStatus s) {
    for (FieldDescriptor field : s.getDescriptorForType().getFields()) {
      if (!field.isRepeated() && field.getJavaType() != FieldDescriptor.JavaType.MESSAGE) {
        node.put(field.getName(), s.getField(field));
      }
    }
    node.put("fill", MemberView.fill(s));
    node.put("not_ready", List.copyOf(s.getNotReadyList()));
    node.put("members", s.getMembersList().stream().map(Member::getName).toList());
    node.put("behind", s.getBehindMap());
    node.put("disks", s.getDisksList().stream().map(StatusJson::disk).toList());
    node.put("doors", s.getDoorsList().stream().map(StatusJson::door).toList());
    node.put("events", s.getEventsList().stream().map(StatusJson::event).toList());
  }

  private static Map<String, Object> member(MemberStatus status) {
    Member member = status.getMember();
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("role", Configurations.role(member));
    fields.put("state", Configurations.state(member));
    fields.put("leaving", member.getLeaving());
    fields.put("zone", member.getZone());
    fields.put("host", member.getHost());
    fields.put("weight", member.getWeight());
    fields.put("blocks", status.getBlocks());
    fields.put("bytes", status.getBytes());
    fields.put("last_copies", status.getLastCopies());
    fields.put("bytes_to_drain", status.getBytesToMove());
    fields.put("waiting_for", status.getWaitingFor());
    return fields;
  }

  /**
   * Returns the fields of a disk. No name repeats one of its node, for scripts that match lines.
   */
  public static Map<String, Object> disk(DiskStatus disk) {
    Map<String, Object> fields = new LinkedHashMap<>();
    fields.put("id", disk.getId());
    fields.put("directory", disk.getPath());
    fields.put("class", disk.getDiskClass());
    fields.put("disk_state", DiskChecks.label(disk.getState()));
    fields.put("detail", disk.getDetail());
    fields.put("stalled", disk.getStalled());
    fields.put("total_bytes", disk.getTotalBytes());
    fields.put("free_bytes", disk.getFreeBytes());
    fields.put("usable_bytes", disk.getAvailableBytes());
    fields.put("stored_blocks", disk.getBlocks());
    fields.put("load", disk.getLoad());
    fields.put("scrubbed_within_ms", disk.getScrubAgeMs());
    return fields;
  }

  private static Map<String, Object> event(Event event) {
    return Map.of("time_ms", event.getTimeMs(), "text", event.getText());
  }

  private static Map<String, Object> door(Door door) {
    return Map.of("kind", door.getKind(), "name", door.getName(), "clients", door.getClients());
  }
}
