// Merging and discarding. Both name the inode that the page has seen, so that they cannot reach a
// later workspace of the same name.

import { hasCode, post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { go } from "../console/router.js";
import { forgetUnsavedWork } from "../console/unsaved.js";
import { NO_SNAPSHOT, offerUndo, promised, waiver } from "../history/undo.js";

/** @import { FileInfo, Merged, Plan, Undo } from "../console/types.js" */

/**
 * @param {FileInfo} workspace
 * @param {Plan} plan
 * @param {(merged: Merged) => void} onMerged
 */
export function merge({ path, inode }, plan, onMerged) {
  const address = location.hash;
  return ask({
    title: `Merge ${path} into ${plan.source}?`,
    body: "The changes on this page are applied in one step, and the workspace is removed.",
    verb: "Merge",
    fields: [NO_SNAPSHOT],
    destructive: true,
    run: async (value) => {
      // The server answers a repeated request with the result of the first.
      const send = () => post("workspaces/merge", { plan: plan.id, inode, ...waiver(value) });
      const merged = await send().catch((failure) => {
        if (!hasCode(failure, "UNCONFIRMED")) throw failure;
        return send();
      });
      onMerged(merged);
      if (location.hash !== address) offerUndo(`Merged ${path}.`, { undos: undosOf(plan, merged) });
    },
  });
}

/**
 * @param {Plan} plan
 * @param {Merged} merged
 * @returns {Undo[]}
 */
export function undosOf({ source }, { snapshot }) {
  return snapshot ? [{ directory: source, snapshot, path: source, deletion: false }] : [];
}

/** @param {FileInfo} workspace */
export function discard({ path, inode }) {
  return ask({
    title: `Discard ${path}?`,
    body: ["Its source stays as it is. ", promised("A snapshot keeps its files for seven days.")],
    verb: "Discard",
    fields: [NO_SNAPSHOT],
    destructive: true,
    run: async (value) => {
      const wayBack = await post("workspaces/discard", { path, inode, ...waiver(value) });
      offerUndo(`Discarded ${path}.`, wayBack);
      forgetUnsavedWork();
      go("workspaces");
    },
  });
}
