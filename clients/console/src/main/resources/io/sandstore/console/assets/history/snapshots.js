import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { searchNotices } from "../console/parts.js";
import { href } from "../console/router.js";
import { bytes, count, date, visible } from "../lib/format.js";
import { resolve, snapshotPath } from "../lib/paths.js";
import { a } from "../lib/tags.js";
import { action, badge, dataTable, iconAction, panel } from "../lib/widgets.js";
import { rollBack } from "./undo.js";

/** @import { Snapshot } from "../console/types.js" */

/** @param {{ path: string }} props */
export function Snapshots({ path }) {
  /** @param {Snapshot} snapshot */
  const link = ({ name, scheduled, removedPath }) => [
    a({ href: href("files", { path: snapshotPath(path, name) }) }, visible(name)),
    scheduled && badge("scheduled"),
    removedPath && badge(`only ${visible(removedPath)}`),
  ];
  /** @param {Snapshot} snapshot */
  const rowActions = ({ name, removedPath }) => [
    action("Roll back", () =>
      rollBack({ directory: path, snapshot: name, path: resolve(path, removedPath) }),
    ),
    iconAction("trash", `Delete ${visible(name)}`, () => remove(path, name)),
  ];
  return panel(
    "Snapshots",
    action("Take a snapshot", () => create(path), "accent"),
    loaded(useQuery("snapshots/list", { path }), (rows) =>
      dataTable({
        rows,
        key: (snapshot) => snapshot.name,
        empty: "This directory has no snapshots of its own.",
        columns: [
          { title: "Name", kind: "wide", cell: link },
          { title: "Taken", kind: "minor", cell: ({ created }) => date(created) },
          {
            title: "Expires",
            kind: "minor",
            cell: ({ expires }) => (expires ? date(expires) : "never"),
          },
          { title: "Holds", kind: "number", cell: ({ heldBytes }) => bytes(heldBytes) },
          { title: "Actions", kind: "actions", cell: rowActions },
        ],
      }),
    ),
  );
}

/** @param {{ path: string }} props */
export function SnapshotsBelow({ path }) {
  /** @param {{ path: string }} directory */
  const link = ({ path }) => a({ href: href("history", { path }) }, visible(path));
  return panel(
    "Snapshots of subdirectories",
    null,
    loaded(useQuery("snapshots/below", { path }), (found) => [
      searchNotices(found),
      dataTable({
        rows: found.entries,
        key: (directory) => directory.path,
        empty: "None were found.",
        columns: [
          { title: "Directory", kind: "wide", cell: link },
          { title: "Snapshots", kind: "number", cell: ({ snapshots }) => count(snapshots) },
        ],
      }),
    ]),
  );
}

/** @param {string} path */
function create(path) {
  const now = new Date().toISOString().replace(/[-:]|\.\d+/g, "");
  return ask({
    title: `Take a snapshot of ${path}`,
    verb: "Create",
    fields: [{ name: "name", title: "Name", value: now }],
    run: (value) => post("snapshots/create", { path, name: value("name") }),
  });
}

/**
 * @param {string} path
 * @param {string} name
 */
function remove(path, name) {
  return ask({
    title: `Delete the snapshot ${name} of ${path}?`,
    body: "Versions that only this snapshot has are lost.",
    verb: "Delete",
    destructive: true,
    run: () => post("snapshots/delete", { path, name }),
  });
}
