import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { bytes, count, visible } from "../lib/format.js";
import { absolute } from "../lib/paths.js";
import { action, dataTable, iconAction, meter, panel } from "../lib/widgets.js";

/** @import { Field } from "../console/dialog.js" */
/** @import { Quota } from "../console/types.js" */

const NEARLY_FULL = 0.9;

/** @param {{ path: string }} props */
export function Quotas({ path }) {
  return panel(
    "Quotas",
    [
      action("Limit a directory", () => create({ name: "path", title: "Directory", value: path })),
      action("Limit a user", () => create({ name: "uid", title: "User ID", hint: "1000" })),
    ],
    loaded(useQuery("quotas/list", { path }), (rows) =>
      dataTable({
        rows,
        key: (quota) => `${quota.directory}:${quota.uid}`,
        empty: "No quotas.",
        columns: [
          { title: "Applies to", kind: "wide", cell: subject },
          { title: "Size", kind: "number", cell: (q) => use(q.bytes, q.bytesMax, bytes) },
          { title: "Files", kind: "number", cell: (q) => use(q.files, q.filesMax, count) },
          { title: "Actions", kind: "actions", cell: rowActions },
        ],
      }),
    ),
  );
}

/** @param {Quota} quota */
function subject({ directory, uid, path }) {
  return directory ? visible(path) || `directory ${directory}` : `user ${uid}`;
}

/**
 * @param {number} used
 * @param {number} limit 0 for none
 * @param {(n: number) => string} format
 */
function use(used, limit, format) {
  if (limit === 0) return format(used);
  const tone = used / limit >= NEARLY_FULL ? "critical" : "plain";
  return [`${format(used)} of ${format(limit)}`, meter(used / limit, tone)];
}

/** @param {Quota} quota */
function rowActions(quota) {
  const isAddressable = !quota.directory || quota.path !== "";
  return (
    isAddressable && [
      iconAction("pencil", `Change the quota of ${subject(quota)}`, () => change(quota)),
      iconAction("trash", `Remove the quota of ${subject(quota)}`, () => remove(quota)),
    ]
  );
}

/**
 * @param {Quota} [quota]
 * @returns {Field[]}
 */
function limitFields(quota) {
  const size = String(quota?.bytesMax || "");
  const files = String(quota?.filesMax || "");
  return [
    {
      name: "bytes",
      title: "Size",
      value: size,
      hint: "10GiB; empty for no limit",
      optional: true,
    },
    { name: "files", title: "Files", value: files, hint: "empty for no limit", optional: true },
  ];
}

/** @param {Field} target asks for the path or the uid */
function create(target) {
  return ask({
    title: "Set a quota",
    verb: "Set",
    fields: [target, ...limitFields()],
    run: (value) =>
      post("quotas/set", {
        ...(target.name === "uid" ? { uid: value("uid") } : { path: absolute(value("path")) }),
        bytes: value("bytes"),
        files: value("files"),
      }),
  });
}

/** @param {Quota} quota */
function change(quota) {
  return ask({
    title: `Change the quota of ${subject(quota)}`,
    verb: "Set",
    fields: limitFields(quota),
    run: (value) =>
      post("quotas/set", { ...targetOf(quota), bytes: value("bytes"), files: value("files") }),
  });
}

/** @param {Quota} quota */
function remove(quota) {
  return ask({
    title: `Remove the quota of ${subject(quota)}?`,
    body: "No files are deleted.",
    verb: "Remove",
    destructive: true,
    run: () => post("quotas/set", targetOf(quota)),
  });
}

/** @param {Quota} quota */
function targetOf({ directory, uid, path }) {
  return directory ? { directory, path } : { uid };
}
