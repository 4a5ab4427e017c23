import { h } from "preact";
import { useState } from "preact/hooks";
import { loaded, useQuery } from "../console/load.js";
import { bytes, visible } from "../lib/format.js";
import { button, div, p } from "../lib/tags.js";
import { action, dataTable } from "../lib/widgets.js";
import { Preview } from "./preview.js";

/** @import { ShardMember } from "../console/types.js" */

/**
 * Lists the members of a tar shard, and previews the chosen one.
 * @param {{ path: string }} props
 */
export function Shard({ path }) {
  const [offsets, setOffsets] = useState([0]); // Of the pages up to the current one.
  const [chosen, setChosen] = useState(/** @type {ShardMember | undefined} */ (undefined));
  const page = useQuery("files/shard", { path, offset: offsets.at(-1) });
  const shown = chosen ?? page.data?.members[0];

  /** @param {ShardMember} member */
  const chooser = (member) =>
    button(
      {
        class: "quiet",
        "aria-pressed": member.offset === shown?.offset,
        onClick: () => setChosen(member),
      },
      visible(member.name),
    );

  return div(
    loaded(page, ({ members, next }) =>
      div(
        { class: "split" },
        div(
          dataTable({
            rows: members,
            key: (member) => String(member.offset),
            empty: "No files here.",
            columns: [
              { title: "Member", kind: "wide", cell: chooser },
              { title: "Size", kind: "number", cell: (member) => bytes(member.size) },
            ],
          }),
          div(
            { class: "toolbar pager" },
            offsets.length > 1 && action("Previous page", () => setOffsets(offsets.slice(0, -1))),
            next > 0 && action("Next page", () => setOffsets([...offsets, next])),
          ),
        ),
        shown && div(p({ class: "soft" }, visible(shown.name)), h(Preview, { path, part: shown })),
      ),
    ),
  );
}
