// Rollbacks, and the way back from them and from every other change that a snapshot undoes.

import { h } from "preact";
import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { useQuery } from "../console/load.js";
import { href } from "../console/router.js";
import { announce, notify, openToast } from "../console/toasts.js";
import { count, visible } from "../lib/format.js";
import { snapshotPath } from "../lib/paths.js";
import { a, div, li, span, strong, ul } from "../lib/tags.js";
import { action } from "../lib/widgets.js";

/** @import { Field } from "../console/dialog.js" */
/** @import { Undo, WayBack } from "../console/types.js" */

/**
 * The way out of a full cluster.
 * @type {Field}
 */
export const NO_SNAPSHOT = {
  name: "no-snapshot",
  title: "Take no snapshot first, so this cannot be undone",
  isSwitch: true,
};

/**
 * Returns the parameter for the field `NO_SNAPSHOT`.
 * @param {(field: string) => string} value
 */
export function waiver(value) {
  return { [NO_SNAPSHOT.name]: value(NO_SNAPSHOT.name) };
}

/**
 * Promises a snapshot in a question, unless the cluster is too old to take it.
 * @param {string} text
 */
export function promised(text) {
  return h(SnapshotPromise, { text });
}

/** @param {{ text: string }} props */
function SnapshotPromise({ text }) {
  return useQuery("history/undoable").data?.undoable === false
    ? strong("Until the cluster's upgrade is finalized, this can be undone only under a schedule.")
    : span(text);
}

/** @param {Omit<Undo, "deletion">} target */
export function rollBack({ directory, snapshot, path }) {
  return ask({
    title: `Roll ${path} back to ${snapshot}?`,
    body: ["This undoes all later changes. ", promised("A snapshot keeps them for seven days.")],
    verb: "Roll back",
    fields: [NO_SNAPSHOT],
    destructive: true,
    run: async (value) => {
      const params = { path: directory, name: snapshot, ...waiver(value) };
      offerUndo(`Rolled ${path} back to ${snapshot}.`, await post("snapshots/restore", params));
    },
  });
}

/**
 * Reports a change. If a snapshot undoes it, the message stays until it is dismissed.
 * @param {string} done
 * @param {WayBack} wayBack
 */
export function offerUndo(done, { undos: [undo] }) {
  if (!undo) return notify(visible(done));
  const toast = openToast();
  const history = a({ href: href("history", { path: undo.directory }) }, "history");
  const goBack = async () =>
    (await (undo.deletion ? undelete(undo) : rollBack(undo))) && toast.close();
  toast.show(
    span(`${visible(done)} The `, history, " keeps the earlier state for seven days."),
    div({ class: "stack" }, action("Undo", goBack), action("Dismiss", toast.close)),
  );
}

/** @param {Undo} undo */
function undelete({ directory, snapshot, path }) {
  return ask({
    title: `Bring ${path} back?`,
    body: "Nothing is replaced.",
    verb: "Undelete",
    run: () => recover(path, snapshotPath(directory, snapshot)),
  });
}

/**
 * @param {string} path
 * @param {string} version a path in a snapshot
 */
export async function recover(path, version) {
  const restored = await post("history/undelete", { path, version });
  notify(`Paths recovered: ${count(restored.count)}.`);
  if (restored.notes.length > 0) announce(ul(restored.notes.map((note) => li(visible(note)))));
}
