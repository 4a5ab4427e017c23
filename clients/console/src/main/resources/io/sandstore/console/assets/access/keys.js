import { useState } from "preact/hooks";
import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { href } from "../console/router.js";
import { a, code, div, strong } from "../lib/tags.js";
import { action, dataTable, facts, iconAction, notice, panel } from "../lib/widgets.js";
import { isShareGroup, needsShares } from "./sharing.js";

/** @import { Changes, User } from "../console/types.js" */
/** @typedef {Changes["keys/create"] & { user: string }} NewKey */

/** @param {{ users: User[] }} props */
export function Keys({ users }) {
  const [created, setCreated] = useState(/** @type {NewKey | undefined} */ (undefined));

  const [only] = users.length === 1 ? users : [];
  const preselected = only && needsShares(only) ? only.name : "";
  const choices = users.map((user) => user.name);
  const create = () =>
    ask({
      title: "New access key",
      body: "The key has the permissions of its user at every S3 gateway.",
      verb: "Create",
      fields: [{ name: "user", title: "User", choices, value: preselected }],
      run: async (value) => {
        const user = value("user");
        setCreated({ ...(await post("keys/create", { user })), user });
      },
    });

  return panel(
    "S3 access keys",
    users.length > 0 && action("New key", create),
    created && secretOf(created, () => setCreated(undefined)),
    users.filter((user) => user.name === created?.user).map(adviceFor),
    loaded(useQuery("keys/list"), (rows) =>
      dataTable({
        rows,
        key: (key) => key.name,
        empty: "No keys.",
        columns: [
          { title: "Access key", cell: (key) => code(key.name) },
          { title: "User", kind: "wide", cell: (key) => key.user },
          {
            title: "Actions",
            kind: "actions",
            cell: ({ name }) => iconAction("trash", `Revoke ${name}`, () => revoke(name)),
          },
        ],
      }),
    ),
  );
}

/** @param {User} user */
function adviceFor(user) {
  const hasNothing =
    needsShares(user) && user.trees.length === 0 && !user.groups.some(isShareGroup);
  const buckets = a({ href: href("buckets") }, "Buckets");
  return (
    hasNothing &&
    notice("warning", `No bucket is shared with ${user.name}. Select Share under `, buckets, ".")
  );
}

/**
 * @param {NewKey} key
 * @param {() => void} hide
 */
function secretOf({ name, secret }, hide) {
  return div(
    { class: "notice ok secret", role: "status" },
    strong("Copy the secret now. It is not shown again."),
    facts({ "Access key": name, Secret: secret }),
    action("Hide", hide),
  );
}

/** @param {string} name */
function revoke(name) {
  return ask({
    title: `Revoke the key ${name}?`,
    body: "Programs that use it lose access within a second.",
    verb: "Revoke",
    destructive: true,
    run: () => post("keys/revoke", { name }),
  });
}
