import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { fileLink, pageHeader, pager } from "../console/parts.js";
import { go, href } from "../console/router.js";
import { date, visible } from "../lib/format.js";
import { nameOf } from "../lib/paths.js";
import { a, code, div, p } from "../lib/tags.js";
import { action, dataTable, iconAction } from "../lib/widgets.js";
import { recipients, share, shareByRole } from "./sharing.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { FileInfo } from "../console/types.js" */

/** @param {PageProps} props */
export function BucketsPage({ after }) {
  return div(
    pageHeader("Buckets", action("New bucket", create, "accent")),
    loaded(useQuery("buckets/list", { after }), (listing) => [
      p({ class: "soft" }, "S3 gateways serve the directories in ", code(visible(listing.root))),
      dataTable({
        rows: listing.entries,
        key: (bucket) => bucket.path,
        empty: "No buckets.",
        columns: [
          { title: "Name", kind: "wide", cell: (bucket) => fileLink(bucket) },
          {
            title: "Shared with",
            cell: (bucket) => members(bucket, listing.members[listing.entries.indexOf(bucket)]),
          },
          { title: "Owner", kind: "number", cell: (bucket) => bucket.uid },
          { title: "Modified", kind: "minor", cell: (bucket) => date(bucket.modified) },
          { title: "Actions", kind: "actions", cell: rowActions },
        ],
      }),
      pager("buckets", "", after, listing),
    ]),
  );
}

/**
 * @param {FileInfo} bucket
 * @param {string[]} names
 */
function members({ path }, names = []) {
  return names.length > 0 && a({ href: href("sharing", { path }) }, names.join(", "));
}

/** @param {FileInfo} bucket */
function rowActions({ path }) {
  const name = nameOf(path);
  return [
    action("Share", () => share(path)),
    iconAction("chart", `Usage and quota of ${name}`, () => go("space", { path })),
    iconAction("trash", `Delete ${name}`, () => remove(name)),
  ];
}

async function create() {
  const users = await recipients();
  const choices = users.map((user) => user.name);
  return ask({
    title: "New bucket",
    body: "Only you, admins and the users that you share it with can use it.",
    verb: "Create",
    fields: [
      { name: "name", title: "Name", hint: "lower-case letters, digits, dots and hyphens" },
      { name: "user", title: "Share with", hint: "No user", choices, optional: true },
    ],
    run: async (value) => {
      const { path } = await post("buckets/create", { name: value("name") });
      const user = users.find(({ name }) => name === value("user"));
      if (user) await shareByRole(path, user);
    },
  });
}

/** @param {string} name */
function remove(name) {
  return ask({
    title: `Delete the bucket ${name}?`,
    body: "It must be empty. Its policy and its other settings are deleted with it.",
    verb: "Delete",
    destructive: true,
    run: () => post("buckets/delete", { name }),
  });
}
