import { get, hasCode, post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useQuery } from "../console/load.js";
import { pathHeader } from "../console/parts.js";
import { warn } from "../console/toasts.js";
import { errorText } from "../lib/format.js";
import { div, p } from "../lib/tags.js";
import { action, dataTable, iconAction, notice } from "../lib/widgets.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { Member, User } from "../console/types.js" */

const READ = "Read";
const WRITE = "Read and write";
const OTHERS_READ = 0o4;

/** @param {PageProps} props */
export function SharingPage({ path }) {
  const shares = useQuery("shares/list", { path });
  const shareButton = shares.data && path !== "/" && action("Share", () => share(path), "accent");
  return div(
    pathHeader("sharing", path, true, shareButton),
    hasCode(shares.error, "EACCES", "EPERM")
      ? notice("plain", "Only an admin can share a directory here.")
      : loaded(shares, ({ directory: { mode, uid }, members }) => [
          p(
            { class: "soft" },
            `Owner ${uid}, mode ${mode.toString(8)}. `,
            mode & OTHERS_READ ? "Every user who can reach it may read it." : "",
          ),
          memberTable(path, members),
        ]),
  );
}

/**
 * @param {string} path
 * @param {Member[]} rows
 */
function memberTable(path, rows) {
  return dataTable({
    rows,
    key: (member) => member.name,
    empty: "This directory is not shared with any user by name.",
    columns: [
      { title: "User", kind: "wide", cell: (member) => member.name },
      { title: "Access", cell: (member) => (member.writes ? WRITE : READ) },
      {
        title: "Actions",
        kind: "actions",
        cell: ({ name }) => iconAction("trash", `Stop sharing with ${name}`, () => end(path, name)),
      },
    ],
  });
}

/**
 * Returns false for an admin, who has all files, and for an operator, who has none.
 * @param {Pick<User, "role">} user
 */
export function needsShares({ role }) {
  return role === "user" || role === "reader";
}

/** @param {string} group */
export function isShareGroup(group) {
  return /^share\.\d+$/.test(group);
}

/** Returns the users to offer. A caller who is not an admin gets none. */
export async function recipients() {
  return (await get("users/list").catch(() => [])).filter(needsShares);
}

/** @param {string} path */
export async function share(path) {
  const choices = (await recipients()).map((user) => user.name);
  if (choices.length === 0) return warn("An admin must first add a user under 'Users and keys'.");
  return ask({
    title: `Share ${path}`,
    body: "This covers what is added later. Entries with a private mode of their own stay private.",
    verb: "Share",
    fields: [
      { name: "user", title: "User", choices, value: choices.length === 1 ? choices[0] : "" },
      { name: "access", title: "Access", choices: [READ, WRITE] },
    ],
    run: (value) =>
      post("shares/set", { path, user: value("user"), writes: value("access") === WRITE }),
  });
}

/**
 * Gives a user what its role allows, after the user or the directory was created. That step stays
 * done if this fails, so the failure is only shown.
 * @param {string} path
 * @param {Pick<User, "name" | "role">} user
 */
export function shareByRole(path, { name, role }) {
  return post("shares/set", { path, user: name, writes: role === "user" }).catch((failure) =>
    warn(`${path} is not shared with ${name}: ${errorText(failure)}`),
  );
}

/**
 * @param {string} path
 * @param {string} user
 */
function end(path, user) {
  return ask({
    title: `Stop sharing ${path} with ${user}?`,
    body: "No files are deleted.",
    verb: "Stop sharing",
    destructive: true,
    run: () => post("shares/end", { path, user }),
  });
}
