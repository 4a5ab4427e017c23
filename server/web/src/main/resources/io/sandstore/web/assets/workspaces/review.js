// The review of a workspace. The page holds the ID of one merge plan, and never refreshes it:
// merging names that ID, so it cannot include a later change.

import { h } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { get, hasCode, post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useLoad } from "../console/load.js";
import { pageHeader } from "../console/parts.js";
import { go, href } from "../console/router.js";
import { announce, notify } from "../console/toasts.js";
import { forgetUnsavedWork, mayDropWork, useUnsavedWork } from "../console/unsaved.js";
import { count, visible } from "../lib/format.js";
import { snapshotPath } from "../lib/paths.js";
import { a, button, code, div, li, p, ul } from "../lib/tags.js";
import { action, notice, panel } from "../lib/widgets.js";
import { Resolved } from "./conflict.js";
import { Differences } from "./differences.js";
import { IgnoredFiles } from "./ignored.js";
import { shown } from "./shown.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { Branch, Choice, Merged, Plan } from "../console/types.js" */
/** @import { Child } from "../lib/types.js" */

/**
 * @typedef {object} Review
 * @property {Plan} plan
 * @property {(path: string, choice: Choice, text?: string) => Promise<void>} resolve
 * @property {Map<string, string>} drafts edited texts, which outlive their editors
 */

const WORK_IS_LOST = "Your resolutions and edits of conflicts are dropped.";

/** @param {PageProps} props */
export function ReviewPage({ path }) {
  return h(WorkspaceReview, { key: path, path });
}

/** @param {{ path: string }} props */
function WorkspaceReview({ path }) {
  const [ignored, setIgnored] = useState(false);
  const kept = useMemo(() => /** @type {{ plan?: Plan }} */ ({}), [ignored]);
  const load = useLoad(String(ignored), async (signal) => {
    kept.plan ??= await get("workspaces/plan", { path, ignored }, signal);
    return kept.plan;
  });
  const { data: first } = load;
  if (first) {
    return h(PlanReview, { key: first.id, first, ignored, setIgnored });
  }
  return div(
    header(path),
    loaded(load, () => null),
  );
}

/**
 * @param {string} path
 * @param {Child} [mergeButton]
 */
function header(path, mergeButton) {
  return pageHeader(
    `Review ${visible(path)}`,
    action("Reload", () => location.reload()),
    action("Discard", () => discard(path), "danger"),
    mergeButton,
  );
}

/**
 * Holds the plan, and sends resolutions one after another, each for the plan before it.
 * @param {Plan} first
 */
function useResolutions(first) {
  const [plan, setPlan] = useState(first);
  const [pending, setPending] = useState(0);
  const latest = useRef(Promise.resolve(first));
  /** @type {Review["resolve"]} */
  const resolve = async (entry, choice, text) => {
    const before = latest.current;
    const after = before.then(({ id }) =>
      post("workspaces/resolve", { plan: id, entry, choice }, text),
    );
    latest.current = after.catch(() => before);
    setPending((number) => number + 1);
    setPlan(await after.finally(() => setPending((number) => number - 1)));
  };
  return { plan, resolve, isResolving: pending > 0 };
}

/** @param {{ first: Plan, ignored: boolean, setIgnored: (land: boolean) => void }} props */
function PlanReview({ first, ignored, setIgnored }) {
  const { plan, resolve, isResolving } = useResolutions(first);
  const [merged, setMerged] = useState(/** @type {Merged | undefined} */ (undefined));
  const drafts = useMemo(() => new Map(), []);
  const hasWork = () => !merged && (isResolving || plan.resolved.length > 0 || drafts.size > 0);
  useUnsavedWork(() => (hasWork() ? WORK_IS_LOST : ""));
  if (merged) return result(plan, merged);

  const switchIgnored = async () => {
    if (await mayDropWork("Start the review again?", "Start again")) setIgnored(!ignored);
  };

  /** @type {Review} */
  const review = { plan, drafts, resolve };
  const { workspace, source, conflicts, total } = plan;
  const onClick = () => merge(plan, setMerged);
  const disabled = conflicts > 0 || isResolving;
  return div(
    header(workspace, button({ type: "button", class: "accent", disabled, onClick }, "Merge")),
    p({ class: "soft" }, "What merging ", browse(workspace), " changes in ", browse(source)),
    conflicts > 0 && notice("warning", `Conflicts to resolve before merging: ${count(conflicts)}.`),
    plan.resolved.length > 0 && h(Resolved, { review }),
    total === 0 && p({ class: "empty" }, "No changes."),
    h(Differences, { review, page: plan.changes, offset: 0 }),
    plan.ignored.length > 0 &&
      panel(
        "Ignored files",
        action(ignored ? "Drop ignored files" : "Land ignored files", switchIgnored),
        plan.ignored.map((ignored, index) => h(IgnoredFiles, { plan: plan.id, index, ignored })),
      ),
    branches(plan.branches),
    plan.notes.length > 0 && panel("Notes", null, lines(plan.notes)),
    p({ class: "soft small" }, "Version ", code(plan.version)),
  );
}

/** @param {string[]} texts */
function lines(texts) {
  return ul(
    { class: "lines" },
    texts.map((text) => li(shown(text))),
  );
}

/** @param {Branch[]} all */
function branches(all) {
  const items = all.map((branch) => li(shown(branch.shown), lines(branch.subjects)));
  return all.length > 0 && panel("Branches", null, ul({ class: "lines" }, items));
}

/** @param {string} path */
function browse(path) {
  return a({ href: href("files", { path }) }, visible(path));
}

/**
 * @param {Plan} plan
 * @param {Merged} merged
 */
function result(plan, merged) {
  return div(
    pageHeader(`Merged ${visible(plan.workspace)}`),
    notice("ok", "The changes are in ", browse(plan.source), ", and the workspace is removed."),
    p(wayBack(plan, merged)),
    branches(merged.branches),
  );
}

/**
 * @param {Plan} plan
 * @param {Merged} merged
 */
function wayBack({ source }, { snapshot }) {
  if (!snapshot) return "No snapshot of the earlier state could be taken.";
  return [
    "The state before the merge is in ",
    browse(snapshotPath(source, snapshot)),
    ". To undo the merge, roll back to it in the ",
    a({ href: href("history", { path: source }) }, "history"),
    ".",
  ];
}

/**
 * @param {Plan} plan
 * @param {(merged: Merged) => void} onMerged
 */
function merge(plan, onMerged) {
  const { id, workspace, source } = plan;
  const address = location.hash;
  return ask({
    title: `Merge ${workspace} into ${source}?`,
    body: "The changes on this page are applied in one step, and the workspace is removed.",
    verb: "Merge",
    destructive: true,
    run: async () => {
      // The server answers a repeated request with the result of the first.
      const send = () => post("workspaces/merge", { plan: id });
      const merged = await send().catch((failure) => {
        if (!hasCode(failure, "UNCONFIRMED")) throw failure;
        return send();
      });
      onMerged(merged);
      if (location.hash !== address)
        announce(`Merged ${visible(workspace)}. `, wayBack(plan, merged));
    },
  });
}

/** @param {string} path */
function discard(path) {
  return ask({
    title: `Discard ${path}?`,
    body: "The workspace is deleted with all its changes and snapshots. Its source stays as it is.",
    verb: "Discard",
    destructive: true,
    run: async () => {
      await post("workspaces/discard", { path });
      notify(`Discarded ${visible(path)}.`);
      forgetUnsavedWork();
      go("workspaces");
    },
  });
}
