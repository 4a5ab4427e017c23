import { visible } from "../lib/format.js";
import { li, span, time, ul } from "../lib/tags.js";
import { panel } from "../lib/widgets.js";

/** @import { Child } from "../lib/types.js" */
/** @import { LiveNode } from "./types.js" */

const EVENTS_MAX = 60;

/**
 * Lists the mounts and gateways, the elections and other events.
 * @param {LiveNode[]} nodes
 */
export function activity(nodes) {
  // A mount or gateway may have spoken to several nodes.
  const doors = new Map(nodes.flatMap((node) => node.doors).map((d) => [d.kind + d.name, d]));
  const doorRows = [...doors.values()].map(({ kind, clients, name }) =>
    li(span(kind), span(`clients: ${clients}`), span(visible(name))),
  );
  const events = nodes
    .flatMap(({ name, events }) => events.map((event) => ({ ...event, node: name })))
    .sort((x, y) => y.time_ms - x.time_ms);
  const elections = events.filter(({ text }) => /^term \d+: PRIMARY/.test(text));
  return [
    list("doors", "Mounts and gateways", doorRows),
    list("primaries", "Primaries", elections.slice(0, EVENTS_MAX).map(eventRow)),
    list("events", "Recent events", events.slice(0, EVENTS_MAX).map(eventRow)),
  ];
}

/** @param {{ time_ms: number, node: string, text: string }} event */
function eventRow({ time_ms, node, text }) {
  return li(time(new Date(time_ms).toLocaleTimeString("en-GB")), span(node), span(visible(text)));
}

/**
 * @param {string} id
 * @param {string} title
 * @param {Child[]} rows
 */
function list(id, title, rows) {
  const content = rows.length > 0 ? rows : li({ class: "soft" }, "None.");
  return panel(title, null, ul({ id, class: "card log", tabIndex: 0 }, content));
}
