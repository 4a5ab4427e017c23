import { h } from "preact";
import { useState } from "preact/hooks";
import { loaded, useQuery } from "../console/load.js";
import { count } from "../lib/format.js";
import { code, details, div, h2, span, summary } from "../lib/tags.js";
import { action, badge } from "../lib/widgets.js";
import { Conflict } from "./conflict.js";
import { Patch } from "./patch.js";
import { shown } from "./shown.js";

/** @import { VNode } from "preact" */
/** @import { Change, Page } from "../console/types.js" */
/** @import { Tone } from "../lib/widgets.js" */
/** @import { Review } from "./review.js" */

/** Later entries load their patches only when they are opened. */
const OPEN_AT_FIRST = 10;

/** @type {Record<Change["change"], [string, Tone]>} */
export const BADGES = {
  added: ["added", "ok"],
  removed: ["deleted", "critical"],
  changed: ["modified", "warning"],
  attributes: ["attributes", "plain"],
};

/** @type {Record<Change["group"], string>} */
const GROUPS = {
  conflict: "Conflicts",
  source: "Changes",
  generated: "Lock files and generated files",
};

/**
 * Shows one page of a plan's changes, and on request the following ones.
 * @param {{ review: Review, page: Page<Change>, offset: number, previous?: Change }} props
 * @returns {VNode}
 */
export function Differences({ review, page: { entries, more }, offset, previous }) {
  const [continued, setContinued] = useState(false);
  const rows = entries.flatMap((entry, i) => [
    entry.group !== (entries[i - 1] ?? previous)?.group &&
      h2({ class: "group", key: entry.group }, GROUPS[entry.group]),
    h(Entry, {
      key: `${entry.group}/${entry.path}`,
      review,
      entry,
      startsOpen: offset + i < OPEN_AT_FIRST && entry.group !== "generated",
    }),
  ]);
  const next = offset + entries.length;
  const rest = continued
    ? h(NextPage, { review, offset: next, previous: entries.at(-1) })
    : div(
        { class: "toolbar inset" },
        `${count(review.plan.total - next)} more changes`,
        action("Show more changes", () => setContinued(true)),
      );
  return div(rows, more && rest);
}

/** @param {{ review: Review, offset: number, previous?: Change }} props */
function NextPage({ review, offset, previous }) {
  const load = useQuery("workspaces/changes", { plan: review.plan.id, offset });
  return div(loaded(load, (page) => h(Differences, { review, page, offset, previous })));
}

/** @param {{ review: Review, entry: Change, startsOpen: boolean }} props */
function Entry({ review, entry, startsOpen }) {
  const [open, setOpen] = useState(startsOpen);
  const title = [
    badge(...badgeOf(entry)),
    code(shown(entry.shown)),
    entry.details.map((detail) => span({ class: "detail small" }, shown(detail))),
  ];
  const hasFile = entry.before?.type === "file" || entry.after?.type === "file";
  const hasContents = hasFile && entry.change !== "attributes";
  if (!hasContents && !entry.conflict) {
    return div({ class: "difference" }, div({ class: "title" }, title));
  }
  return details(
    { class: "difference", open, onToggle: (event) => setOpen(event.currentTarget.open) },
    summary({ class: "title" }, title),
    open && entry.conflict && h(Conflict, { review, path: entry.path, hasFile }),
    open && h(Patch, { plan: review.plan.id, entry: entry.path }),
  );
}

/**
 * @param {Change} entry
 * @returns {[string, Tone]}
 */
function badgeOf({ conflict, renamedFrom, change }) {
  if (conflict) return ["conflict", "critical"];
  return renamedFrom ? ["renamed", "warning"] : BADGES[change];
}
