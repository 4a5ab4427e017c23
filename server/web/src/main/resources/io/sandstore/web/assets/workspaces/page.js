import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { pathHeader, scanNotices } from "../console/parts.js";
import { go, href } from "../console/router.js";
import { date, visible } from "../lib/format.js";
import { absolute } from "../lib/paths.js";
import { a, div, p } from "../lib/tags.js";
import { action, dataTable } from "../lib/widgets.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { Workspace } from "../console/types.js" */

/** @param {PageProps} props */
export function WorkspacesPage({ path }) {
  return div(
    pathHeader(
      "workspaces",
      path,
      true,
      action("New workspace", () => create(path), "accent"),
    ),
    p({ class: "soft" }, "Clones at this path and up to three levels below it."),
    loaded(useQuery("workspaces/list", { path }), ({ entries, scan }) => [
      scanNotices(scan, "Go to the directory that has the workspaces."),
      dataTable({
        rows: entries,
        key: (workspace) => workspace.path,
        empty: "No workspaces here.",
        columns: [
          { title: "Workspace", kind: "wide", cell: reviewLink },
          { title: "Source", cell: ({ source }) => visible(source) },
          { title: "Created", kind: "minor", cell: ({ created }) => date(created) },
        ],
      }),
    ]),
  );
}

/** @param {Workspace} workspace */
function reviewLink({ path }) {
  return a({ href: href("review", { path }) }, visible(path));
}

/** @param {string} path */
function create(path) {
  return ask({
    title: "New workspace",
    body: "A writable clone that shares all data with its source.",
    verb: "Create",
    fields: [
      { name: "source", title: "Source directory", value: path === "/" ? "" : path },
      { name: "to", title: "Path of the workspace", hint: "/agents/a" },
    ],
    run: async (value) => {
      const to = absolute(value("to"));
      await post("workspaces/create", { path: absolute(value("source")), to });
      go("review", { path: to });
    },
  });
}
