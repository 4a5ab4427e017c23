import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { pathHeader, searchNotices } from "../console/parts.js";
import { go, href } from "../console/router.js";
import { announce } from "../console/toasts.js";
import { date, visible } from "../lib/format.js";
import { resolve } from "../lib/paths.js";
import { a, code, div, p } from "../lib/tags.js";
import { action, dataTable } from "../lib/widgets.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { Workspace } from "../console/types.js" */

const HOME = "/workspaces";

/** @param {PageProps} props */
export function WorkspacesPage({ path }) {
  return div(
    pathHeader(
      "workspaces",
      path,
      true,
      action("New workspace", () => create(path), "accent"),
    ),
    p({ class: "soft" }, "Clones that are in this directory, or whose source is."),
    loaded(useQuery("workspaces/list", { path }), (found) => [
      searchNotices(found),
      dataTable({
        rows: found.entries,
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
    body: [
      "A writable clone that shares all data with its source. ",
      `With a name and no owner, it is in ${HOME}, and an admin's gets its own user and quota.`,
    ],
    verb: "Create",
    fields: [
      { name: "source", title: "Source directory", value: path === "/" ? "" : path },
      { name: "to", title: "Name or path", hint: "fix-tests" },
      { name: "user", title: "Owner", hint: "optional: an existing user", optional: true },
      { name: "bytes", title: "Size limit", hint: "optional, such as 10GiB", optional: true },
    ],
    run: async (value) => {
      const to = resolve(value("to").includes("/") ? path : HOME, value("to"));
      const { name } = await post("workspaces/create", {
        path: resolve(path, value("source")),
        to,
        user: value("user"),
        bytes: value("bytes"),
      });
      if (name) showCommands(name);
      go("review", { path: to });
    },
  });
}

/** @param {string} name needs no quotes in a shell */
function showCommands(name) {
  announce(
    p("Start an agent with ", code(`sandstore workspace run ${name} -- COMMAND`)),
    p("For its MCP configuration, run ", code(`sandstore workspace create ${name}`)),
  );
}
