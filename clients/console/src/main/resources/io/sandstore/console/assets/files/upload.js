import { useState } from "preact/hooks";
import { hasCode, upload } from "../console/api.js";
import { refresh } from "../console/load.js";
import { notify, openToast, warn } from "../console/toasts.js";
import { errorText, visible } from "../lib/format.js";
import { join } from "../lib/paths.js";
import { div, li, progress, span, ul } from "../lib/tags.js";
import { action } from "../lib/widgets.js";
import { askToReplace, isFile } from "./actions.js";

/** @import { ComponentChildren } from "preact" */
/** @typedef {{ file: File, reason: string }} Omission */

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
      const files = [];
      for (const item of event.dataTransfer?.items ?? []) {
        const file = item.getAsFile();
        if (file && item.webkitGetAsEntry()?.isDirectory) {
          warn(`${file.name} is a directory. To upload it, run 'sandstore put'.`);
        } else if (file) {
          files.push(file);
        }
      }
      uploadAll(directory, files);
    },
  });
}

/**
 * Uploads one file at a time. A failure does not stop the others.
 * @param {string} directory
 * @param {File[]} files
 */
async function uploadAll(directory, files) {
  if (files.length === 0) return;
  const toast = openToast();
  const cancel = new AbortController();
  /** @param {Event} event */
  const askBeforeLeaving = (event) => event.preventDefault();
  addEventListener("beforeunload", askBeforeLeaving);
  /** @type {Omission[]} */
  const omitted = [];
  for (const [i, file] of files.entries()) {
    /** @param {number} value */
    const showProgress = (value) =>
      toast.show(
        span(`Uploading ${visible(file.name)} (${i + 1} of ${files.length})`, progress({ value })),
        action("Cancel", () => cancel.abort()),
      );
    const reason = await uploadOne(join(directory, file.name), file, showProgress, cancel.signal);
    if (reason) omitted.push({ file, reason });
  }
  removeEventListener("beforeunload", askBeforeLeaving);
  toast.close();
  const late = cancel.signal.aborted && omitted.length === 0 ? " It was too late to cancel." : "";
  const summary = `Uploaded ${files.length - omitted.length} of ${files.length}.${late}`;
  if (omitted.length > 0) report(directory, summary, omitted);
  else notify(summary);
  refresh();
}

/**
 * Returns why the file was not uploaded, or "".
 * @param {string} path
 * @param {File} file
 * @param {(fraction: number) => void} showProgress
 * @param {AbortSignal} signal
 */
async function uploadOne(path, file, showProgress, signal) {
  try {
    const replace = !signal.aborted && (await isFile(path));
    if (replace && !(await askToReplace(path))) return "the existing file was kept";
    if (signal.aborted) return "cancelled";
    showProgress(0);
    await upload({ path, replace }, file, showProgress, signal);
    return "";
  } catch (failure) {
    return hasCode(failure, "EINTR") ? "cancelled" : errorText(failure);
  }
}

/**
 * @param {string} directory
 * @param {string} summary
 * @param {Omission[]} omitted
 */
function report(directory, summary, omitted) {
  const toast = openToast();
  const files = omitted.map(({ file }) => file);
  const lines = omitted.map(({ file, reason }) =>
    li(`${visible(join(directory, file.name))}: ${reason}`),
  );
  const retry = () => {
    toast.close();
    uploadAll(directory, files);
  };
  toast.show(
    span(summary, ul(lines)),
    div({ class: "stack" }, action("Retry", retry), action("Dismiss", toast.close)),
  );
}
