import { loaded, useQuery } from "../console/load.js";
import { count, visibleText } from "../lib/format.js";
import { div, span } from "../lib/tags.js";
import { notice } from "../lib/widgets.js";

/** @import { Difference } from "../console/types.js" */
/** @typedef {{ kind: "note" | "same" | "added" | "removed", text: string, old?: number, now?: number }} Line */

const LINES_MAX = 5000;

/**
 * Shows the unified diff of one file, with line numbers.
 * @param {{ path: string, entry: Difference }} props
 */
export function Patch({ path, entry }) {
  const patch = useQuery("workspaces/patch", { path, entry: entry.file.path, kind: entry.kind });
  return div(
    loaded(patch, ({ text }) => {
      const lines = parse(text);
      const hidden = lines.length - LINES_MAX;
      return [
        div({ class: "patch" }, lines.slice(0, LINES_MAX).map(row)),
        hidden > 0 &&
          notice(
            "warning",
            `${count(hidden)} more lines: run 'sandstore diff --patch' to see them.`,
          ),
      ];
    }),
  );
}

/** @param {Line} line */
function row({ kind, text, old, now }) {
  return div({ class: kind }, span(old), span(now), span(visibleText(text)));
}

/**
 * Before the first hunk, the names of the files are dropped and remarks are kept.
 * @param {string} patch
 */
function parse(patch) {
  /** @type {Line[]} */
  const lines = [];
  let inHunk = false;
  let old = 0;
  let now = 0;
  for (const text of patch.split("\n").slice(0, -1)) {
    const hunk = /^@@ -(\d+)\S* \+(\d+)/.exec(text);
    if (hunk) {
      inHunk = true;
      old = Number(hunk[1]);
      now = Number(hunk[2]);
      lines.push({ kind: "note", text });
    } else if (!inHunk || text.startsWith("\\")) {
      if (!/^(---|\+\+\+) /.test(text)) lines.push({ kind: "note", text });
    } else if (text.startsWith("+")) {
      lines.push({ kind: "added", text, now: now++ });
    } else if (text.startsWith("-")) {
      lines.push({ kind: "removed", text, old: old++ });
    } else {
      lines.push({ kind: "same", text, old: old++, now: now++ });
    }
  }
  return lines;
}
