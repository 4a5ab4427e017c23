import { h } from "preact";
import { useState } from "preact/hooks";
import { loaded, useQuery } from "../console/load.js";
import { visible } from "../lib/format.js";
import { code, details, div, p, span, summary } from "../lib/tags.js";
import { action, badge } from "../lib/widgets.js";
import { Patch } from "./patch.js";

/** @import { VNode } from "preact" */
/** @import { Difference } from "../console/types.js" */
/** @import { Tone } from "../lib/widgets.js" */

/** Later entries load their patches only when they are opened. */
const OPEN_AT_FIRST = 10;

/** @type {Record<Difference["kind"], [string, Tone]>} */
const BADGES = {
  ADDED: ["added", "ok"],
  REMOVED: ["deleted", "critical"],
  CHANGED: ["modified", "warning"],
  ATTRIBUTES: ["attributes", "plain"],
};

/**
 * Shows one page of a workspace's changes, and on request the following ones.
 * @param {{ path: string, after: string }} props
 * @returns {VNode}
 */
export function Differences({ path, after }) {
  const [continued, setContinued] = useState(false);
  return div(
    loaded(useQuery("workspaces/diff", { path, after }), ({ entries, more }) => {
      const last = entries.at(-1);
      if (!last) return p({ class: "empty" }, "No changes.");
      const rest = continued
        ? h(Differences, { path, after: last.file.path })
        : action("Show more changes", () => setContinued(true));
      const rows = entries.map((entry, i) =>
        h(Entry, { key: entry.file.path, path, entry, startsOpen: !after && i < OPEN_AT_FIRST }),
      );
      return [rows, more && rest];
    }),
  );
}

/** @param {{ path: string, entry: Difference, startsOpen: boolean }} props */
function Entry({ path, entry, startsOpen }) {
  const [open, setOpen] = useState(startsOpen);
  const { kind, file, attributes } = entry;
  const isDirectory = file.type === "DIRECTORY";
  const title = [
    badge(...BADGES[kind]),
    code(visible(file.path), isDirectory && "/"),
    span({ class: "soft small" }, visible(attributes.join(", "))),
  ];
  if (kind === "ATTRIBUTES" || (isDirectory && kind !== "CHANGED")) {
    return div({ class: "difference" }, div({ class: "title" }, title));
  }
  return details(
    { class: "difference", open, onToggle: (event) => setOpen(event.currentTarget.open) },
    summary({ class: "title" }, title),
    open && h(Patch, { path, entry }),
  );
}
