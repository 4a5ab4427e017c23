import { h } from "preact";
import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { fileLink, pathHeader } from "../console/parts.js";
import { notify } from "../console/toasts.js";
import { bytes, date, visible } from "../lib/format.js";
import { relative } from "../lib/paths.js";
import { div } from "../lib/tags.js";
import { action, dataTable, notice, panel } from "../lib/widgets.js";
import { Snapshots, SnapshotsBelow } from "./snapshots.js";
import { NO_SNAPSHOT, promised, recover, waiver } from "./undo.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { Version } from "../console/types.js" */

/**
 * Shows the past of a path, which need not exist any more.
 * @param {PageProps} props
 */
export function HistoryPage({ path }) {
  const type = useQuery("files/stat", { path }).data?.type;
  const isDirectory = type === "DIRECTORY";
  return div(
    pathHeader("history", path, isDirectory),
    isDirectory && [h(Snapshots, { path }), h(SnapshotsBelow, { path }), h(DeletedFiles, { path })],
    h(Versions, { path, isFile: type === "FILE" }),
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

/** @param {{ path: string, isFile: boolean }} props */
function Versions({ path, isFile }) {
  /** @param {Version} version */
  const rowActions = (version) => [
    isFile && version.file.type === "FILE" && action("Put in place", () => putInPlace(version)),
    action("Recover", () => undelete(version)),
  ];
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
          { title: "Actions", kind: "actions", cell: rowActions },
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
    run: () => recover(path, file.path),
  });
}

/** @param {Version} version */
function putInPlace({ path, time, file }) {
  return ask({
    title: `Replace ${path} with its version of ${date(time)}?`,
    body: promised("The present contents stay among the versions for seven days."),
    verb: "Replace",
    fields: [NO_SNAPSHOT],
    destructive: true,
    run: async (value) => {
      await post("history/replace", { path, version: file.path, ...waiver(value) });
      notify(`Replaced ${visible(path)}.`);
    },
  });
}
