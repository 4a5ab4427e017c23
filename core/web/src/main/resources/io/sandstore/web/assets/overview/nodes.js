import { bytes, count, duration } from "../lib/format.js";
import { div, h3, p } from "../lib/tags.js";
import { badge, facts, meter } from "../lib/widgets.js";
import { highest, liveNodes, primaryOf } from "./feed.js";

/** @import { ClusterNode, Disk, LiveNode, Status } from "./types.js" */

/** @param {Status} status */
export function nodeCards(status) {
  const live = liveNodes(status);
  const committed = highest(live, (node) => node.commit_index);
  /** @param {LiveNode} node */
  const lag = (node) =>
    primaryOf(live)?.behind[node.name] ?? Math.max(0, committed - node.applied_index);
  return div(
    { class: "grid", id: "nodes" },
    status.nodes.map((node) => (node.answers ? liveCard(node, lag(node)) : silentCard(node))),
  );
}

/**
 * @param {LiveNode} node
 * @param {number} lag
 */
function liveCard(node, lag) {
  const isPrimary = node.primary === node.name;
  const toRepair = node.under_replicated_blocks - node.lost_blocks;
  return div(
    { key: node.address, class: isPrimary ? "card primary" : "card", tabIndex: 0 },
    h3(
      node.name,
      !node.ready && badge("not ready", "warning"),
      badge(node.role.toLowerCase(), isPrimary ? "ok" : "plain"),
    ),
    facts({
      ...membership(node),
      log: `term ${node.term}, applied ${count(node.applied_index)}`,
      lag: `${count(lag)} entries`,
      blocks: count(node.blocks) + (toRepair > 0 ? `, ${count(toRepair)} to repair` : ""),
      operations: `${count(node.operations_per_second)}/s`,
      uptime: duration(node.uptime_ms),
      fill: `${(100 * node.fill).toFixed(0)} %`,
      disk: `${bytes(node.disk_free_bytes)} free of ${bytes(node.disk_total_bytes)}`,
    }),
    meter(1 - node.disk_free_bytes / node.disk_total_bytes),
    node.disks.length > 1 && node.disks.map(diskRow),
  );
}

/** @param {Disk} disk */
function diskRow(disk) {
  const onlyLog = disk.id === "data" && disk.disk_state === "drained";
  const isLost = ["missing", "failed", "refused"].includes(disk.disk_state);
  const state = disk.stalled ? "unresponsive" : onlyLog ? "log only" : disk.disk_state;
  const isMeasured = disk.total_bytes > 0;
  return div(
    { class: "disk" },
    p(disk.directory, " ", badge(state, isLost || disk.stalled ? "warning" : "plain")),
    facts({
      class: disk.class,
      space: isMeasured ? `${bytes(disk.free_bytes)} free of ${bytes(disk.total_bytes)}` : "",
      blocks: isMeasured ? count(disk.stored_blocks) : "",
      note: disk.detail,
    }),
    isMeasured && meter(1 - disk.free_bytes / disk.total_bytes),
  );
}

/** @param {ClusterNode} node */
function silentCard(node) {
  return div(
    { key: node.address, class: "card silent", tabIndex: 0 },
    h3(node.name, badge("unresponsive", "critical")),
    facts({ address: node.address, ...membership(node) }),
  );
}

/**
 * @param {ClusterNode} node
 * @returns {Record<string, string>}
 */
function membership(node) {
  const { member } = node;
  if (!member) return {};
  const toMove = Math.max(member.bytes_to_drain, node.answers ? node.bytes_to_move : 0);
  return {
    member: `${member.role}, ${member.state}`,
    zone: member.zone,
    host: member.host,
    stored: bytes(member.bytes),
    "to move": toMove > 0 ? bytes(toMove) : "",
    "waiting for": member.waiting_for,
  };
}
