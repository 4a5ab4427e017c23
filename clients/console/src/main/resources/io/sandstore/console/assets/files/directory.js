import { h } from "preact";
import { get } from "../console/api.js";
import { loaded, useLoad, useQuery } from "../console/load.js";
import { fileLink, pager, pathHeader, scanNotices } from "../console/parts.js";
import { go } from "../console/router.js";
import { bytes, date, visible } from "../lib/format.js";
import { nameOf, relative } from "../lib/paths.js";
import { div, form, input } from "../lib/tags.js";
import { action, badge, dataTable, iconAction } from "../lib/widgets.js";
import { createDirectory, download, remove, rename } from "./actions.js";
import { chooseFiles, DropZone } from "./upload.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { FileInfo } from "../console/types.js" */

/** @param {PageProps} props */
export function Directory({ path, after, search }) {
  const mayBeFrozen = path.split("/").includes(".snapshots");
  const check = useLoad(
    path,
    async (signal) => mayBeFrozen && (await get("history/frozen", { path }, signal)).frozen,
  );
  const frozen = check.data ?? mayBeFrozen;
  const actions = frozen
    ? [badge("read-only snapshot")]
    : [
        action("New directory", () => createDirectory(path)),
        action("Upload", () => chooseFiles(path), "accent"),
      ];
  return h(
    DropZone,
    { directory: path },
    pathHeader("files", path, true, ...actions),
    div(
      { class: "filters" },
      filter("Search names below this directory", search, (text) =>
        go("files", { path, search: text }),
      ),
      filter("Jump to a name", "", (name) => go("files", { path, after: justBefore(name) })),
    ),
    search ? h(Matches, { path, search, frozen }) : h(Listing, { path, after, frozen }),
  );
}

/**
 * @param {string} title
 * @param {string} defaultValue
 * @param {(text: string) => void} apply
 */
function filter(title, defaultValue, apply) {
  return form(
    {
      onSubmit: (event) => {
        event.preventDefault();
        apply(String(new FormData(event.currentTarget).get("text")));
      },
    },
    input({ type: "search", name: "text", placeholder: title, "aria-label": title, defaultValue }),
  );
}

/**
 * Returns a position from which a listing starts with this name.
 * @param {string} name
 */
function justBefore(name) {
  const codes = Array.from(name, (character) => character.codePointAt(0) ?? 0);
  const last = codes.pop();
  return last ? String.fromCodePoint(...codes, last - 1, 0x10ffff) : "";
}

/** @param {{ path: string, after: string, frozen: boolean }} props */
function Listing({ path, after, frozen }) {
  return div(
    loaded(useQuery("files/list", { path, after }), (listing) => [
      fileTable(
        path,
        frozen,
        listing.entries,
        after ? "No further entries." : "This directory is empty.",
      ),
      pager("files", path, after, listing),
    ]),
  );
}

/** @param {{ path: string, search: string, frozen: boolean }} props */
function Matches({ path, search, frozen }) {
  return div(
    loaded(useQuery("files/search", { path, text: search }), ({ entries, scan }) => [
      scanNotices(scan, "Search in a subdirectory, or for a longer text."),
      fileTable(path, frozen, entries, "No name contains this text."),
    ]),
  );
}

/**
 * @param {string} directory
 * @param {boolean} frozen in a snapshot
 * @param {FileInfo[]} rows
 * @param {string} empty
 */
function fileTable(directory, frozen, rows, empty) {
  return dataTable({
    rows,
    empty,
    key: (file) => file.path,
    columns: [
      {
        title: "Name",
        kind: "wide",
        cell: (file) => fileLink(file, relative(file.path, directory)),
      },
      { title: "Size", kind: "number", cell: (file) => file.type === "FILE" && bytes(file.size) },
      { title: "Modified", kind: "minor", cell: (file) => date(file.modified) },
      { title: "Actions", kind: "actions", cell: (file) => rowActions(file, frozen) },
    ],
  });
}

/**
 * @param {FileInfo} file
 * @param {boolean} frozen
 */
function rowActions(file, frozen) {
  const { path } = file;
  const name = visible(nameOf(path));
  return [
    file.type === "FILE" && iconAction("download", `Download ${name}`, () => download(path)),
    !frozen && [
      iconAction("pencil", `Rename ${name}`, () => rename(file)),
      iconAction("trash", `Delete ${name}`, () => remove(file)),
    ],
  ];
}
