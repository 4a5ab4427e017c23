import { loaded, useQuery } from "../console/load.js";
import { bytes, visible } from "../lib/format.js";
import { span } from "../lib/tags.js";
import { dataTable, notice, panel } from "../lib/widgets.js";

/** @import { Holder } from "../console/types.js" */

export function Holders() {
  return panel(
    "Other holders of space",
    "what deleting each one frees",
    loaded(useQuery("space/holders"), (rows) =>
      dataTable({
        rows,
        key: (row) => String(rows.indexOf(row)),
        empty: "No holders are reported.",
        columns: [
          { title: "Kind", cell: (row) => row.kind.replaceAll("_", " ") },
          { title: "Path", kind: "wide", cell: pathCell },
          { title: "Held", kind: "minor", cell: (row) => bytes(row.heldBytes) },
          { title: "Frees data", kind: "number", cell: (row) => freed(row, row.freedBytes) },
          { title: "Frees heap", kind: "minor", cell: (row) => freed(row, row.metadataBytes) },
        ],
      }),
    ),
    notice(
      "plain",
      "A snapshot or clone frees less than it holds if it shares blocks with other copies or ",
      "with live files. Delete the oldest first; compaction then frees mostly unused blocks.",
    ),
  );
}

/** @param {Holder} holder */
function pathCell({ path, command }) {
  return span({ title: visible(command) }, visible(path));
}

/**
 * @param {Holder} holder
 * @param {number} amount
 */
function freed({ complete }, amount) {
  return `${complete ? "" : "at least "}${bytes(amount)}`;
}
