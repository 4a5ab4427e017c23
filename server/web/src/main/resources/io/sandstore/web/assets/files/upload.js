import { useState } from "preact/hooks";
import { get, hasCode, upload } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { refresh } from "../console/load.js";
import { notify, openToast, warn } from "../console/toasts.js";
import { errorText, visible } from "../lib/format.js";
import { join } from "../lib/paths.js";
import { div, progress, span } from "../lib/tags.js";
import { action } from "../lib/widgets.js";

/** @import { ComponentChildren } from "preact" */

/**
 * Opens the browser's file chooser.
 * @param {string} directory
 */
export function chooseFiles(directory) {
  const chooser = document.body.appendChild(document.createElement("input"));
  Object.assign(chooser, { type: "file", multiple: true, hidden: true });
  chooser.oncancel = () => chooser.remove();
  chooser.onchange = () => {
    uploadAll(directory, [...(chooser.files ?? [])]);
    chooser.remove();
  };
  chooser.click();
}

/**
 * Uploads the files dropped on it.
 * @param {{ directory: string, children?: ComponentChildren }} props
 */
export function DropZone({ directory, children }) {
  const [hovering, setHovering] = useState(false);
  return div({
    class: hovering ? "drop-zone hovering" : "drop-zone",
    children,
    onDragOver: (event) => {
      event.preventDefault();
      setHovering(event.dataTransfer?.types.includes("Files") ?? false);
    },
    onDragLeave: () => setHovering(false),
    onDrop: (event) => {
      event.preventDefault();
      setHovering(false);
      const items = [...(event.dataTransfer?.items ?? [])];
      if (items.some((item) => item.webkitGetAsEntry()?.isDirectory)) {
        warn("Drop files only. To upload a directory, run 'sandstore put -r'.");
      } else {
        uploadAll(directory, [...(event.dataTransfer?.files ?? [])]);
      }
    },
  });
}

/**
 * Uploads one file at a time, and stops at a failure.
 * @param {string} directory
 * @param {File[]} files
 */
async function uploadAll(directory, files) {
  const toast = openToast();
  const cancel = new AbortController();
  /** @param {Event} event */
  const askBeforeLeaving = (event) => event.preventDefault();
  addEventListener("beforeunload", askBeforeLeaving);
  let uploaded = 0;
  for (const [i, file] of files.entries()) {
    /** @param {number} value */
    const showProgress = (value) =>
      toast.show(
        span(`Uploading ${visible(file.name)} (${i + 1} of ${files.length})`, progress({ value })),
        action("Cancel", () => cancel.abort()),
      );
    try {
      const path = join(directory, file.name);
      const replace = await exists(path);
      if (replace && !(await askToReplace(path))) continue;
      cancel.signal.throwIfAborted();
      showProgress(0);
      await upload({ path, replace }, file, showProgress, cancel.signal);
      uploaded++;
    } catch (failure) {
      if (!cancel.signal.aborted) warn(`Cannot upload ${file.name}: ${errorText(failure)}`);
      break;
    }
  }
  removeEventListener("beforeunload", askBeforeLeaving);
  toast.close();
  if (files.length > 0) notify(`Uploaded ${uploaded} of ${files.length}.`);
  refresh();
}

/** @param {string} path */
async function exists(path) {
  try {
    await get("files/stat", { path });
    return true;
  } catch (failure) {
    if (hasCode(failure, "ENOENT")) return false;
    throw failure;
  }
}

/** @param {string} path */
function askToReplace(path) {
  return ask({
    title: `Replace ${path}?`,
    body: "A file with this name exists. Cancel keeps it, and skips this upload.",
    verb: "Replace",
    destructive: true,
  });
}
