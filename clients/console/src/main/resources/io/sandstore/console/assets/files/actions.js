import { get, hasCode, post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { warn } from "../console/toasts.js";
import { NO_SNAPSHOT, offerUndo, promised, waiver } from "../history/undo.js";
import { join, nameOf, parentOf, resolve } from "../lib/paths.js";

/** @import { FileInfo } from "../console/types.js" */

/** @param {string} path */
export async function download(path) {
  try {
    const link = document.createElement("a");
    link.href = (await post("files/download", { path })).url;
    link.download = ""; // Also an error response must not replace the page.
    link.click();
  } catch (failure) {
    warn(failure);
  }
}

/** @param {string} parent */
export function createDirectory(parent) {
  return ask({
    title: `New directory in ${parent}`,
    verb: "Create",
    fields: [{ name: "name", title: "Name" }],
    run: (value) => post("files/mkdir", { path: join(parent, value("name")) }),
  });
}

/** @param {FileInfo} file */
export function rename({ path, type }) {
  return ask({
    title: `Rename or move ${path}`,
    body: "A name stays in this directory. A path that ends with / is a directory to move into.",
    verb: "Rename",
    fields: [{ name: "to", title: "New name or path", value: path }],
    run: async (value) => {
      const typed = resolve(parentOf(path), value("to"));
      const to = /(^|\/)\.{0,2}$/.test(value("to")) ? join(typed, nameOf(path)) : typed;
      if (to === path) return;
      try {
        await post("files/rename", { path, to });
      } catch (failure) {
        const mayReplace = hasCode(failure, "EEXIST") && type !== "DIRECTORY";
        if (!mayReplace || !(await isFile(to)) || !(await askToReplace(to))) throw failure;
        await post("files/rename", { path, to, replace: true });
      }
    },
  });
}

/**
 * Returns false for a directory and for a path that does not exist.
 * @param {string} path
 */
export async function isFile(path) {
  try {
    return (await get("files/stat", { path })).type !== "DIRECTORY";
  } catch (failure) {
    if (hasCode(failure, "ENOENT")) return false;
    throw failure;
  }
}

/** @param {string} path */
export function askToReplace(path) {
  return ask({
    title: `Replace ${path}?`,
    body: "A file with this name exists. Cancel keeps it.",
    verb: "Replace",
    destructive: true,
  });
}

/** @param {FileInfo} file */
export function remove({ path, type }) {
  const recursive = type === "DIRECTORY";
  return ask({
    title: `Delete ${path}?`,
    body: recursive
      ? [
          "This deletes everything in it. ",
          promised("Unless it is a cache, a snapshot keeps it for seven days."),
        ]
      : "Only an earlier snapshot can bring it back.",
    verb: "Delete",
    fields: recursive ? [NO_SNAPSHOT] : [],
    destructive: true,
    run: async (value) =>
      offerUndo(
        `Deleted ${path}.`,
        await post("files/delete", { path, recursive, ...waiver(value) }),
      ),
  });
}
