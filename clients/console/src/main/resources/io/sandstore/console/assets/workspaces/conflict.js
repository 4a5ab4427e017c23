import { useState } from "preact/hooks";
import { get } from "../console/api.js";
import { errorText } from "../lib/format.js";
import { code, div, p, textarea } from "../lib/tags.js";
import { action, dataTable, notice, panel } from "../lib/widgets.js";
import { shown } from "./shown.js";

/** @import { Choice } from "../console/types.js" */
/** @import { Review } from "./review.js" */

const MARKER = /^(<{7}|>{7}) /m;

/** @type {Record<Choice, string>} */
const CHOICES = {
  ours: "the source's",
  theirs: "the workspace's",
  edited: "edited here",
  none: "unresolved",
};

/** Runs a request, and keeps its error. */
function useAttempt() {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState("");
  /** @param {() => Promise<unknown>} request */
  const attempt = async (request) => {
    setBusy(true);
    setError("");
    await request().catch((failure) => setError(errorText(failure)));
    setBusy(false);
  };
  return { busy, error, attempt };
}

/**
 * Offers the resolutions of one conflict.
 * @param {{ review: Review, path: string, hasFile: boolean }} props
 */
export function Conflict({ review: { plan, resolve, drafts }, path, hasFile }) {
  const { busy, error, attempt } = useAttempt();
  const [text, setText] = useState(/** @type {string | undefined} */ (undefined));
  const draft = `${plan.version}/${path}`;

  const edit = async () => {
    const params = { plan: plan.id, entry: path };
    setText(drafts.get(draft) ?? (await get("workspaces/editable", params)).text);
  };
  /** @param {string} typed */
  const type = (typed) => {
    drafts.set(draft, typed);
    setText(typed);
  };
  const cancel = () => {
    drafts.delete(draft);
    setText(undefined);
  };

  const choices = div(
    { class: "toolbar" },
    action("Take the workspace's", () => attempt(() => resolve(path, "theirs"))),
    action("Keep the source's", () => attempt(() => resolve(path, "ours"))),
    hasFile && action("Edit", () => attempt(edit)),
  );
  const editor = text !== undefined && [
    textarea({
      "aria-label": "Merged contents",
      rows: 16,
      spellcheck: false,
      value: text,
      onInput: (event) => type(event.currentTarget.value),
    }),
    p({ class: "soft small" }, "An escape such as <U+200B> or <0xE9> is saved as what it names."),
    MARKER.test(text) && notice("warning", "The text still has conflict markers."),
    div(
      { class: "toolbar" },
      action("Use this text", () => attempt(() => resolve(path, "edited", text)), "accent"),
      action("Drop the edit", cancel),
    ),
  ];
  return div(
    { class: "inset", "aria-busy": busy },
    error && notice("critical", error),
    editor || choices,
  );
}

/**
 * Lists the resolved conflicts. What they change is among the plan's changes.
 * @param {{ review: Review }} props
 */
export function Resolved({ review: { plan, resolve } }) {
  const { error, attempt } = useAttempt();
  return panel(
    "Resolved conflicts",
    null,
    error && notice("critical", error),
    dataTable({
      rows: plan.resolved,
      key: ({ path }) => path,
      empty: "",
      columns: [
        { title: "Path", kind: "wide", cell: (row) => code(shown(row.shown)) },
        { title: "Result", cell: ({ choice }) => CHOICES[choice] },
        {
          title: "Actions",
          kind: "actions",
          cell: ({ path }) => action("Reopen", () => attempt(() => resolve(path, "none"))),
        },
      ],
    }),
  );
}
