import { h } from "preact";
import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { fileLink, pathHeader } from "../console/parts.js";
import { notify, warn } from "../console/toasts.js";
import { bytes, count, date } from "../lib/format.js";
import { relative } from "../lib/paths.js";
import { div } from "../lib/tags.js";
import { action, dataTable, notice, panel } from "../lib/widgets.js";
import { Snapshots, SnapshotsBelow } from "./snapshots.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { Version } from "../console/types.js" */

/**
 * Shows the past of a path, which need not exist any more.
 * @param {PageProps} props
 */
export function HistoryPage({ path }) {
  const isDirectory = useQuery("files/stat", { path }).data?.type === "DIRECTORY";
  return div(
    pathHeader("history", path, isDirectory),
    isDirectory && [h(Snapshots, { path }), h(SnapshotsBelow, { path }), h(DeletedFiles, { path })],
    h(Versions, { path }),
  );
}

/** @param {{ path: string }} props */
function DeletedFiles({ path }) {
  return panel(
    "Deleted files",
    null,
    loaded(useQuery("history/deleted", { path }), ({ entries, complete }) => [
      !complete &&
        notice("warning", "There may be more. Open the history of a subdirectory or file."),
      dataTable({
        rows: entries,
        key: (version) => version.path,
        empty: "No snapshot has anything that is missing here.",
        columns: [
          { title: "Name", kind: "wide", cell: (v) => fileLink(v.file, relative(v.path, path)) },
          { title: "Last seen", kind: "minor", cell: (version) => date(version.time) },
          { title: "Actions", kind: "actions", cell: (v) => action("Undelete", () => undelete(v)) },
        ],
      }),
    ]),
  );
}

/** @param {{ path: string }} props */
function Versions({ path }) {
  return panel(
    "Versions",
    null,
    loaded(useQuery("history/versions", { path }), (rows) =>
      dataTable({
        rows,
        key: (version) => version.file.path,
        empty: "No snapshot that you can read has this path.",
        columns: [
          { title: "Time", kind: "wide", cell: ({ file, time }) => fileLink(file, date(time)) },
          { title: "Contents", kind: "number", cell: contents },
          { title: "Actions", kind: "actions", cell: (v) => action("Recover", () => undelete(v)) },
        ],
      }),
    ),
  );
}

/** @param {Version} version */
function contents({ file, changes }) {
  return file.type === "DIRECTORY" ? changes : bytes(file.size);
}

/** @param {Version} version */
function undelete({ path, time, file }) {
  const ifPresent =
    file.type === "DIRECTORY"
      ? "If the directory exists, it gets only its missing entries."
      : "If the file exists, this version is put next to it.";
  return ask({
    title: `Recover ${path} from ${date(time)}?`,
    body: `Nothing is replaced. ${ifPresent}`,
    verb: "Recover",
    run: async () => {
      const restored = await post("history/undelete", { path, version: file.path });
      notify(`Paths recovered: ${count(restored.count)}.`);
      for (const note of restored.notes) warn(note);
    },
  });
}
