// Derives the figures of the whole cluster from the statuses of its nodes.

/** @import { Feed, LiveNode, Sample, Status } from "./types.js" */

const SAMPLES_MAX = 120;

/**
 * @param {Status} status
 * @returns {LiveNode[]}
 */
export function liveNodes(status) {
  return status.nodes.filter((node) => node.answers);
}

/**
 * @param {LiveNode[]} nodes
 * @returns {LiveNode | undefined}
 */
export function primaryOf(nodes) {
  return nodes.filter((node) => node.primary === node.name).sort((x, y) => y.term - x.term)[0];
}

/**
 * @param {LiveNode[]} nodes
 * @param {(node: LiveNode) => number} value
 */
export function total(nodes, value) {
  return nodes.reduce((sum, node) => sum + value(node), 0);
}

/**
 * @param {LiveNode[]} nodes
 * @param {(node: LiveNode) => number} value
 */
export function highest(nodes, value) {
  return Math.max(0, ...nodes.map(value));
}

/**
 * @param {Feed | undefined} feed
 * @param {Status} status
 * @returns {Feed}
 */
export function extend(feed, status) {
  const sample = sampleOf(liveNodes(status), feed ? liveNodes(feed.status) : []);
  const samples = [...(feed?.samples ?? []), sample].slice(-SAMPLES_MAX);
  return { status, arrivedMs: Date.now(), samples };
}

/**
 * @param {LiveNode[]} nodes
 * @param {LiveNode[]} earlier
 * @returns {Sample}
 */
function sampleOf(nodes, earlier) {
  /** @param {"network_sent_bytes" | "network_received_bytes"} counter */
  const rate = (counter) =>
    total(nodes, (node) => {
      const before = earlier.find(({ name }) => name === node.name);
      if (!before || node.uptime_ms <= before.uptime_ms) return 0; // It has just started.
      const seconds = (node.uptime_ms - before.uptime_ms) / 1000;
      return Math.max(0, node[counter] - before[counter]) / seconds;
    });
  return {
    operations: total(nodes, (node) => node.operations_per_second),
    p50: highest(nodes, (node) => node.p50_ms),
    p99: highest(nodes, (node) => node.p99_ms),
    sent: rate("network_sent_bytes"),
    received: rate("network_received_bytes"),
  };
}
