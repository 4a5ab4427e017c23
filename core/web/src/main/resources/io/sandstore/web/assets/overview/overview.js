// Health, load and nodes: the whole of a node's dashboard, and the first page of the console.

import { useEffect, useState } from "preact/hooks";
import { bytes, count, duration } from "../lib/format.js";
import { div, li, p, span, strong, ul } from "../lib/tags.js";
import { notice, panel, tile } from "../lib/widgets.js";
import { activity } from "./activity.js";
import { loadCharts } from "./charts.js";
import { highest, liveNodes, primaryOf, total } from "./feed.js";
import { nodeCards } from "./nodes.js";

/** @import { Condition, Feed, Status } from "./types.js" */

const STALE_MS = 4000;

/** @param {{ feed: Feed | undefined }} props */
export function Overview({ feed }) {
  const now = useClock();
  if (!feed) return p({ id: "state", class: "notice" }, "Waiting for the first update.");
  const { status, samples } = feed;
  const age = now - feed.arrivedMs;
  return div(
    age > STALE_MS && notice("warning", `The last update is ${duration(age)} old; retrying.`),
    healthSummary(status),
    ul({ id: "conditions", "aria-label": "Conditions" }, conditionGroups(status.health.conditions)),
    panel("Load", null, loadCharts(samples)),
    panel("Nodes", null, nodeCards(status)),
    panel("Maintenance", null, maintenance(status)),
    activity(liveNodes(status)),
  );
}

/** Returns the time, and renders again every second. */
function useClock() {
  const [now, setNow] = useState(Date.now());
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  return now;
}

/** @param {Status} status */
function healthSummary(status) {
  const { health, nodes } = status;
  const live = liveNodes(status);
  const primary = primaryOf(live);
  return p(
    { id: "state", class: `notice ${health.status}`, role: "status" },
    strong(`Health: ${health.status}. `),
    `${live.filter((node) => node.ready).length} of ${nodes.length} nodes are ready`,
    primary ? `; ${primary.name} is the primary in term ${primary.term}. ` : ". ",
    health.redundancy && span({ class: "soft" }, `${health.redundancy}.`),
  );
}

/**
 * Conditions with the same remedy, such as one for each node, share a notice.
 * @param {Condition[]} conditions
 */
function conditionGroups(conditions) {
  /** @param {Condition} condition */
  const remedyOf = ({ code, help }) => `${code}; help: ${help}`;
  const severities = new Map(conditions.map((each) => [remedyOf(each), each.severity]));
  return [...severities].map(([remedy, severity]) =>
    li(
      { class: `notice ${severity}` },
      conditions
        .filter((each) => remedyOf(each) === remedy)
        .map(({ summary }) => div(`${severity}: ${summary}`)),
      div({ class: "soft small" }, remedy),
    ),
  );
}

/** @param {Status} status */
function maintenance(status) {
  const live = liveNodes(status);
  const toRepair = highest(live, (node) => node.under_replicated_blocks - node.lost_blocks);
  return div(
    { class: "grid" },
    tile("Blocks to repair", count(toRepair)),
    tile("Data to move", bytes(status.bytes_to_move)),
    tile("Corrupt blocks found", count(total(live, (node) => node.corrupt_found))),
    tile("Corrupt blocks repaired", count(total(live, (node) => node.corrupt_repaired))),
  );
}
