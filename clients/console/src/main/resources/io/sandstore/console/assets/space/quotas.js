import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { bytes, count, visible } from "../lib/format.js";
import { resolve } from "../lib/paths.js";
import { code } from "../lib/tags.js";
import { action, dataTable, iconAction, meter, panel } from "../lib/widgets.js";

/** @import { Field } from "../console/dialog.js" */
/** @import { Params, Quota } from "../console/types.js" */

const NEARLY_FULL = 0.9;

/** @param {{ path: string }} props */
export function Quotas({ path }) {
  const quotas = useQuery("quotas/list", { path });
  return panel(
    "Quotas",
    [
      action("Limit a directory", () => limitDirectory(path, quotas.data ?? [])),
      action("Limit a user", limitUser),
    ],
    loaded(quotas, (rows) =>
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
 * Asks for the limits. One that is left empty stays as it is.
 * @param {string} title
 * @param {Quota | undefined} present
 * @param {Field[]} fields ask for the target
 * @param {(value: (field: string) => string) => Params} target
 */
function askForLimits(title, present, fields, target) {
  const size = String(present?.bytesMax || "");
  const files = String(present?.filesMax || "");
  return ask({
    title,
    body: ["An empty field keeps its limit. To remove one, enter ", code("none"), "."],
    verb: "Set",
    fields: [
      ...fields,
      { name: "bytes", title: "Size", value: size, hint: "such as 10GiB", optional: true },
      { name: "files", title: "Files", value: files, hint: "such as 100000", optional: true },
    ],
    run: (value) =>
      post("quotas/set", { ...target(value), bytes: value("bytes"), files: value("files") }),
  });
}

/**
 * @param {string} path
 * @param {Quota[]} quotas
 */
function limitDirectory(path, quotas) {
  const present = quotas.find((quota) => quota.path === path);
  const field = { name: "path", title: "Directory", value: path };
  return askForLimits("Set a quota", present, [field], (value) => ({
    path: resolve(path, value("path")),
  }));
}

function limitUser() {
  const field = { name: "uid", title: "User ID", hint: "1000" };
  return askForLimits("Set a quota", undefined, [field], (value) => ({ uid: value("uid") }));
}

/** @param {Quota} quota */
function change(quota) {
  return askForLimits(`Change the quota of ${subject(quota)}`, quota, [], () => targetOf(quota));
}

/** @param {Quota} quota */
function remove(quota) {
  return ask({
    title: `Remove the quota of ${subject(quota)}?`,
    body: "No files are deleted.",
    verb: "Remove",
    destructive: true,
    run: () => post("quotas/remove", targetOf(quota)),
  });
}

/** @param {Quota} quota */
function targetOf({ directory, uid, path }) {
  return directory ? { directory, path } : { uid };
}
