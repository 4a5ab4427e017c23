import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { fileLink, pageHeader, pager } from "../console/parts.js";
import { go } from "../console/router.js";
import { date, visible } from "../lib/format.js";
import { nameOf } from "../lib/paths.js";
import { code, div, p } from "../lib/tags.js";
import { action, dataTable, iconAction } from "../lib/widgets.js";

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
          { title: "Owner", kind: "number", cell: (bucket) => bucket.uid },
          { title: "Modified", kind: "minor", cell: (bucket) => date(bucket.modified) },
          { title: "Actions", kind: "actions", cell: rowActions },
        ],
      }),
      pager("buckets", "", after, listing),
    ]),
  );
}

/** @param {FileInfo} bucket */
function rowActions({ path }) {
  const name = nameOf(path);
  return [
    iconAction("chart", `Usage and quota of ${name}`, () => go("space", { path })),
    iconAction("trash", `Delete ${name}`, () => remove(name)),
  ];
}

function create() {
  return ask({
    title: "New bucket",
    verb: "Create",
    fields: [{ name: "name", title: "Name", hint: "lower-case letters, digits, dots and hyphens" }],
    run: (value) => post("buckets/create", { name: value("name") }),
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
