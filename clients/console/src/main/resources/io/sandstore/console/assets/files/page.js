import { h } from "preact";
import { loaded, useQuery } from "../console/load.js";
import { pathHeader } from "../console/parts.js";
import { bytes, date } from "../lib/format.js";
import { extensionOf } from "../lib/paths.js";
import { div, p } from "../lib/tags.js";
import { action } from "../lib/widgets.js";
import { download } from "./actions.js";
import { Directory } from "./directory.js";
import { Preview } from "./preview.js";
import { Shard } from "./shard.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { FileInfo } from "../console/types.js" */

/**
 * Shows a directory or a file, and for a symbolic link its target.
 * @param {PageProps} props
 */
export function FilesPage(props) {
  const stat = useQuery("files/stat", { path: props.path });
  return div(
    !stat.data && pathHeader("files", props.path, false),
    loaded(stat, (file) => (file.type === "DIRECTORY" ? h(Directory, props) : fileView(file))),
  );
}

/** @param {FileInfo} file */
function fileView(file) {
  const { path, size, type, mode, uid, modified } = file;
  const isRegular = type === "FILE";
  const summary = [bytes(size), date(modified), `mode ${mode.toString(8)}`, `owner ${uid}`];
  return [
    pathHeader(
      "files",
      path,
      false,
      isRegular && action("Download", () => download(path), "accent"),
    ),
    p({ class: "soft" }, summary.join(" · ")),
    isRegular ? contents(file) : p({ class: "empty" }, "A special file has no contents."),
  ];
}

/** @param {FileInfo} file */
function contents({ path, size }) {
  return extensionOf(path) === "tar"
    ? h(Shard, { path })
    : h(Preview, { path, part: { name: path, offset: 0, size } });
}
