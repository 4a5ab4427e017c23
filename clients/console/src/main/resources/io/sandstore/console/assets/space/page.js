import { h } from "preact";
import { loaded, useQuery } from "../console/load.js";
import { fileLink, pathHeader, scanNotices } from "../console/parts.js";
import { bytes, count } from "../lib/format.js";
import { nameOf } from "../lib/paths.js";
import { div } from "../lib/tags.js";
import { dataTable, meter, panel, tile } from "../lib/widgets.js";
import { Holders } from "./holders.js";
import { Quotas } from "./quotas.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { Share } from "../console/types.js" */

/** @param {PageProps} props */
export function SpacePage({ path }) {
  return div(
    pathHeader("space", path, true),
    path === "/" && h(Capacity, {}),
    h(Usage, { path }),
    path === "/" && h(Holders, {}),
    h(Quotas, { path }),
  );
}

function Capacity() {
  return div(
    loaded(useQuery("space/capacity"), (space) =>
      div(
        { class: "grid" },
        tile("Stored data", bytes(space.fileBytes)),
        tile("Available", bytes(space.availableBytes)),
        tile("Files", count(space.files)),
        tile("Held by snapshots", bytes(space.snapshotBytes)),
      ),
    ),
  );
}

/** @param {{ path: string }} props */
function Usage({ path }) {
  const usage = useQuery("space/usage", { path });
  const { data } = usage;
  return panel(
    "Largest entries",
    data && `${data.scan.complete ? "" : "at least "}${bytes(data.bytes)} in all`,
    loaded(usage, ({ bytes: total, largest, scan }) => [
      scanNotices(scan, "Open a subdirectory, or run 'sandstore du' for all of it."),
      dataTable({
        rows: largest,
        key: (share) => share.file.path,
        empty: "This directory is empty.",
        columns: [
          { title: "Name", kind: "wide", cell: shareLink },
          { title: "Share", kind: "minor", cell: (share) => meter(share.bytes / total) },
          { title: "Size", kind: "number", cell: (share) => bytes(share.bytes) },
          { title: "Entries", kind: "number", cell: (share) => count(share.entries) },
        ],
      }),
    ]),
  );
}

/** @param {Share} share */
function shareLink({ file }) {
  return fileLink(file, nameOf(file.path), file.type === "DIRECTORY" ? "space" : "files");
}
