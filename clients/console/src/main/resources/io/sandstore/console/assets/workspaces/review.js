// The review of a workspace. The page holds the ID of one merge plan, and never refreshes it:
// merging names that ID, so it cannot include a later change.

import { h } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { get, post } from "../console/api.js";
import { loaded, useLoadOnce } from "../console/load.js";
import { pageHeader } from "../console/parts.js";
import { href } from "../console/router.js";
import { mayDropWork, useUnsavedWork } from "../console/unsaved.js";
import { rollBack } from "../history/undo.js";
import { count, visible } from "../lib/format.js";
import { snapshotPath } from "../lib/paths.js";
import { a, button, code, div, li, p, ul } from "../lib/tags.js";
import { action, notice, panel } from "../lib/widgets.js";
import { Resolved } from "./conflict.js";
import { Differences } from "./differences.js";
import { discard, merge, undosOf } from "./finish.js";
import { IgnoredFiles } from "./ignored.js";
import { shown } from "./shown.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { Branch, Choice, FileInfo, Merged, Plan } from "../console/types.js" */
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
  const [ignored, setIgnored] = useState(false);
  const stat = useLoadOnce(path, (signal) => get("files/stat", { path }, signal));
  const load = useLoadOnce(String(ignored), (signal) =>
    get("workspaces/plan", { path, ignored }, signal),
  );
  const { data: workspace } = stat;
  const { data: first } = load;
  if (workspace && first) {
    return h(PlanReview, { key: first.id, workspace, first, ignored, setIgnored });
  }
  return div(
    header(path, workspace),
    loaded(load, () => loaded(stat, () => null)),
  );
}

/**
 * @param {string} path
 * @param {FileInfo | undefined} workspace
 * @param {Child} [mergeButton]
 */
function header(path, workspace, mergeButton) {
  return pageHeader(
    `Review ${visible(path)}`,
    action("Reload", () => location.reload()),
    workspace && action("Discard", () => discard(workspace), "danger"),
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

/** @param {{ workspace: FileInfo, first: Plan, ignored: boolean, setIgnored: (land: boolean) => void }} props */
function PlanReview({ workspace, first, ignored, setIgnored }) {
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
  const { source, conflicts, total } = plan;
  const { path } = workspace;
  const onClick = () => merge(workspace, plan, setMerged);
  const disabled = conflicts > 0 || isResolving;
  return div(
    header(
      path,
      workspace,
      button({ type: "button", class: "accent", disabled, onClick }, "Merge"),
    ),
    p({ class: "soft" }, "What merging ", browse(path), " changes in ", browse(source)),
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
  const [undo] = undosOf(plan, merged);
  return div(
    pageHeader(`Merged ${visible(plan.workspace)}`, undo && action("Undo", () => rollBack(undo))),
    notice("ok", "The changes are in ", browse(plan.source), ", and the workspace is removed."),
    undo
      ? p(
          "The state before the merge is in ",
          browse(snapshotPath(undo.directory, undo.snapshot)),
          " for seven days.",
        )
      : notice("warning", "No snapshot of the earlier state was taken."),
    branches(merged.branches),
  );
}
