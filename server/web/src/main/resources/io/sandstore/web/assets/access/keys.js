import { useState } from "preact/hooks";
import { post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { code, div, strong } from "../lib/tags.js";
import { action, dataTable, facts, iconAction, panel } from "../lib/widgets.js";

/** @import { Changes, User } from "../console/types.js" */
/** @typedef {Changes["keys/create"]} NewKey */

/** @param {{ users: User[] }} props */
export function Keys({ users }) {
  const [created, setCreated] = useState(/** @type {NewKey | undefined} */ (undefined));

  const [only] = users.length === 1 ? users : [];
  const value = only?.role === "admin" ? undefined : only?.name;
  const choices = users.map((user) => user.name);
  const create = () =>
    ask({
      title: "New access key",
      body: "The key has the permissions of its user at every S3 gateway.",
      verb: "Create",
      fields: [{ name: "user", title: "User", choices, value }],
      run: async (value) => setCreated(await post("keys/create", { user: value("user") })),
    });

  return panel(
    "S3 access keys",
    users.length > 0 && action("New key", create),
    created && secretOf(created, () => setCreated(undefined)),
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
