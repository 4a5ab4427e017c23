import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { warn } from "../console/toasts.js";
import { absolute, join } from "../lib/paths.js";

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

/** @param {string} path */
export function rename(path) {
  return ask({
    title: `Rename or move ${path}`,
    verb: "Rename",
    fields: [{ name: "to", title: "New path", value: path }],
    run: (value) => post("files/rename", { path, to: absolute(value("to")) }),
  });
}

/** @param {FileInfo} file */
export function remove({ path, type }) {
  const recursive = type === "DIRECTORY";
  const scope = recursive ? "This deletes the directory and everything in it. " : "";
  return ask({
    title: `Delete ${path}?`,
    body: `${scope}Only a snapshot can bring it back.`,
    verb: "Delete",
    destructive: true,
    run: () => post("files/delete", { path, recursive }),
  });
}
