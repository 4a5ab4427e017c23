// Pieces that several pages of the console share.

import { count, visible } from "../lib/format.js";
import { icon } from "../lib/icons.js";
import { absolute, nameOf, parentOf, resolve } from "../lib/paths.js";
import { a, div, h1, header, nav, span } from "../lib/tags.js";
import { iconAction, notice } from "../lib/widgets.js";
import { ask } from "./dialog.js";
import { go, href } from "./router.js";

/** @import { Child } from "../lib/types.js" */
/** @import { PageName } from "./router.js" */
/** @import { FileInfo, Found, Page, Scan } from "./types.js" */

/** @type {[PageName, string][]} */
const FILE_TABS = [
  ["files", "Contents"],
  ["history", "History"],
];

/** @type {[PageName, string][]} */
const DIRECTORY_TABS = [
  ...FILE_TABS,
  ["space", "Usage"],
  ["workspaces", "Workspaces"],
  ["sharing", "Sharing"],
];

/**
 * @param {string} title
 * @param {Child[]} actions
 */
export function pageHeader(title, ...actions) {
  return header({ class: "page-header" }, h1(title), div({ class: "toolbar" }, ...actions));
}

/**
 * Heads a page that is about a path, with links to its ancestors and to its other views.
 * @param {PageName} page
 * @param {string} path
 * @param {boolean} isDirectory
 * @param {Child[]} actions
 */
export function pathHeader(page, path, isDirectory, ...actions) {
  const tabs = (isDirectory ? DIRECTORY_TABS : FILE_TABS).map(([target, title]) =>
    a({ href: href(target, { path }), "aria-current": target === page && "page" }, title),
  );
  return [
    header(
      { class: "page-header" },
      h1({ class: "crumbs" }, breadcrumbs(page, path)),
      iconAction("pencil", "Go to path", () => askForPath(page, path, isDirectory)),
      div({ class: "toolbar" }, ...actions),
    ),
    nav({ class: "tabs", "aria-label": "Views of this path" }, tabs),
  ];
}

/**
 * @param {PageName} page
 * @param {string} path
 */
function breadcrumbs(page, path) {
  const names = path.split("/").filter(Boolean);
  const links = names.map((name, i) => [
    span({ class: "soft" }, "/"),
    a({ href: href(page, { path: absolute(names.slice(0, i + 1).join("/")) }) }, visible(name)),
  ]);
  return [a({ href: href(page) }, "Root"), links];
}

/**
 * @param {PageName} page
 * @param {string} path
 * @param {boolean} isDirectory
 */
function askForPath(page, path, isDirectory) {
  const directory = isDirectory ? path : parentOf(path);
  return ask({
    title: "Go to path",
    verb: "Go",
    fields: [{ name: "path", title: "Path", value: path }],
    run: (value) => go(page, { path: resolve(directory, value("path")) }),
  });
}

/**
 * @param {FileInfo} file
 * @param {string} [text]
 * @param {PageName} [page]
 */
export function fileLink({ path, type }, text = nameOf(path), page = "files") {
  const shape = type === "DIRECTORY" ? "folder" : type === "SYMLINK" ? "link" : "file";
  return a({ class: "file", href: href(page, { path }) }, icon(shape), span(visible(text)));
}

/**
 * Links to the first and the next page of a listing. The browser's Back leads to the previous one.
 * @param {PageName} page
 * @param {string} path
 * @param {string} after
 * @param {Page<FileInfo>} listing
 */
export function pager(page, path, after, { entries, more }) {
  const last = nameOf(entries.at(-1)?.path ?? "");
  return nav(
    { class: "toolbar pager", "aria-label": "Pages" },
    after && a({ class: "button", href: href(page, { path }) }, "First page"),
    more && a({ class: "button", href: href(page, { path, after: last }) }, "Next page"),
  );
}

/**
 * Says where a search for snapshots or workspaces has not looked.
 * @param {Found<unknown>} found
 */
export function searchNotices({ scan, depth }) {
  return [
    depth > 0 && notice("plain", `Searched ${depth} levels deep. Only admins get a complete list.`),
    scanNotices(scan, "Open a subdirectory."),
  ];
}

/**
 * Says what a scan has left out.
 * @param {Scan} scan
 * @param {string} advice
 */
export function scanNotices({ entries, complete, unreadable }, advice) {
  return [
    !complete && notice("warning", `Stopped after ${count(entries)} entries. ${advice}`),
    unreadable > 0 && notice("warning", `Directories that you cannot read: ${count(unreadable)}.`),
  ];
}
