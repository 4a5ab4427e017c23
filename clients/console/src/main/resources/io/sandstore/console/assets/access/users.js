import { h } from "preact";
import { get, hasCode, post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { pageHeader } from "../console/parts.js";
import { warn } from "../console/toasts.js";
import { visible } from "../lib/format.js";
import { absolute, nameOf } from "../lib/paths.js";
import { div } from "../lib/tags.js";
import { action, badge, dataTable, iconAction, notice, panel } from "../lib/widgets.js";
import { Keys } from "./keys.js";
import { isShareGroup, shareByRole } from "./sharing.js";

/** @import { User } from "../console/types.js" */

const ROLES = ["user", "reader", "operator", "admin"];

export function UsersPage() {
  const users = useQuery("users/list");
  return div(
    pageHeader("Users and keys"),
    hasCode(users.error, "EACCES", "EPERM")
      ? notice("plain", "Only an admin can see users and keys.")
      : loaded(users, (rows) => [
          panel("Users", action("New user", create), userTable(rows)),
          h(Keys, { users: rows }),
        ]),
  );
}

/** @param {User[]} rows */
function userTable(rows) {
  return dataTable({
    rows,
    key: (user) => user.name,
    empty: "No users.",
    columns: [
      { title: "Name", cell: (user) => user.name },
      { title: "Role", cell: (user) => badge(user.role) },
      { title: "User ID", kind: "number", cell: (user) => user.uid },
      {
        title: "Groups",
        kind: "minor",
        cell: (user) => user.groups.filter((group) => !isShareGroup(group)).join(", "),
      },
      { title: "Confined to", kind: "wide", cell: confinement },
      {
        title: "Actions",
        kind: "actions",
        cell: (user) => iconAction("trash", `Revoke ${user.name}`, () => revoke(user)),
      },
    ],
  });
}

/** @param {User} user */
function confinement({ trees, ended_trees: ended }) {
  const removed = ended.length > 0 ? ` (removed since: ${ended.join(", ")})` : "";
  return visible(trees.join(", ") + removed);
}

async function create() {
  const buckets = (await get("buckets/list").catch(() => undefined))?.entries ?? [];
  const choices = buckets.map((bucket) => nameOf(bucket.path));
  return ask({
    title: "New user",
    verb: "Create",
    fields: [
      { name: "name", title: "Name" },
      { name: "role", title: "Role", value: "user", choices: ROLES },
      {
        name: "bucket",
        title: "Share a bucket with it",
        hint: "No bucket",
        choices,
        optional: true,
      },
      { name: "tree", title: "Confine to a directory", hint: "optional", optional: true },
    ],
    run: async (value) => {
      const user = { name: value("name"), role: value("role") };
      const { warning } = await post("users/create", {
        ...user,
        tree: value("tree") && absolute(value("tree")),
      });
      const bucket = buckets.find(({ path }) => nameOf(path) === value("bucket"));
      if (bucket) await shareByRole(bucket.path, user);
      if (warning && bucket?.path !== absolute(value("tree"))) warn(warning);
    },
  });
}

/** @param {User} user */
function revoke({ name, role }) {
  const keepsCertificate = role === "admin" || role === "operator";
  const workspace = /^workspace\.(.+)/.exec(name)?.[1];
  return ask({
    title: `Revoke the user ${name}?`,
    body: [
      "Its tokens and keys are revoked too. Its files stay. ",
      workspace &&
        `No agent can run in the workspace ${workspace} again. You can still review, merge or discard it.`,
      keepsCertificate && "Its certificate stays valid until you run 'sandstore certs revoke'.",
    ],
    verb: "Revoke",
    destructive: true,
    run: () => post("users/revoke", { name }),
  });
}
