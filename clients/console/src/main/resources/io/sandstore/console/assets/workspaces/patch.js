import { useState } from "preact/hooks";
import { loaded, useQuery } from "../console/load.js";
import { count } from "../lib/format.js";
import { div, span } from "../lib/tags.js";
import { action } from "../lib/widgets.js";
import { shown } from "./shown.js";

/** @typedef {{ kind: "note" | "same" | "added" | "removed", text: string, old?: number, now?: number }} Line */

const LINES_AT_ONCE = 5000;

/**
 * Shows how the merge changes the contents of one file, with line numbers.
 * @param {{ plan: string, entry: string }} props
 */
export function Patch({ plan, entry }) {
  const [limit, setLimit] = useState(LINES_AT_ONCE);
  return div(
    loaded(useQuery("workspaces/contents", { plan, entry }), ({ remark, hunks }) => {
      const lines = parse(hunks);
      if (remark) lines.unshift({ kind: "note", text: remark });
      const rest = lines.length - limit;
      return [
        lines.length > 0 && div({ class: "patch" }, lines.slice(0, limit).map(row)),
        rest > 0 &&
          div(
            { class: "toolbar inset" },
            `${count(rest)} more lines`,
            action("Show more lines", () => setLimit(limit + LINES_AT_ONCE)),
          ),
      ];
    }),
  );
}

/** @param {Line} line */
function row({ kind, text, old, now }) {
  return div({ class: kind }, span(old), span(now), span(shown(text)));
}

/** @param {string} hunks */
function parse(hunks) {
  /** @type {Line[]} */
  const lines = [];
  let old = 0;
  let now = 0;
  for (const text of hunks.split("\n").slice(0, -1)) {
    const hunk = /^@@ -(\d+)\S* \+(\d+)/.exec(text);
    if (hunk) {
      old = Number(hunk[1]);
      now = Number(hunk[2]);
    }
    if (text.startsWith("+")) lines.push({ kind: "added", text, now: now++ });
    else if (text.startsWith("-")) lines.push({ kind: "removed", text, old: old++ });
    else if (text.startsWith(" ")) lines.push({ kind: "same", text, old: old++, now: now++ });
    else lines.push({ kind: "note", text });
  }
  return lines;
}
