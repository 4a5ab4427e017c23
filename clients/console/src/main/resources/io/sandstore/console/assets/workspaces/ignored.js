import { h } from "preact";
import { useState } from "preact/hooks";
import { loaded, useQuery } from "../console/load.js";
import { count } from "../lib/format.js";
import { code, details, div, summary } from "../lib/tags.js";
import { action, badge } from "../lib/widgets.js";
import { BADGES } from "./differences.js";
import { shown } from "./shown.js";

/** @import { VNode } from "preact" */
/** @import { Ignored } from "../console/types.js" */

/**
 * Shows a directory of ignored files. It starts open if the merge deletes some of them.
 * @param {{ plan: string, index: number, ignored: Ignored }} props
 */
export function IgnoredFiles({ plan, index, ignored }) {
  const [open, setOpen] = useState(ignored.deletes > 0);
  return details(
    { class: "difference", open, onToggle: (event) => setOpen(event.currentTarget.open) },
    summary(
      { class: "title" },
      ignored.deletes > 0 && badge(`deletes ${count(ignored.deletes)}`, "critical"),
      code(shown(ignored.shown)),
    ),
    open && div({ class: "inset" }, h(Paths, { plan, index, offset: 0 })),
  );
}

/**
 * @param {{ plan: string, index: number, offset: number }} props
 * @returns {VNode}
 */
function Paths({ plan, index, offset }) {
  const [continued, setContinued] = useState(false);
  return div(
    { class: "stack" },
    loaded(useQuery("workspaces/ignored", { plan, index, offset }), ({ entries, more }) => [
      entries.map((entry) => div(badge(...BADGES[entry.change]), code(shown(entry.shown)))),
      more &&
        (continued
          ? h(Paths, { plan, index, offset: offset + entries.length })
          : div(action("Show more files", () => setContinued(true)))),
    ]),
  );
}
