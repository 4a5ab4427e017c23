// The review of a workspace. Its version is read once, before any difference, and is never
// refreshed: a promotion names that version, so it cannot include a later change.

import { h } from "preact";
import { useMemo } from "preact/hooks";
import { get, post } from "../console/api.js";
import { ask } from "../console/dialog.js";
import { loaded, useLoad } from "../console/load.js";
import { pageHeader } from "../console/parts.js";
import { go, href } from "../console/router.js";
import { notify } from "../console/toasts.js";
import { visible } from "../lib/format.js";
import { a, div, p } from "../lib/tags.js";
import { action, notice } from "../lib/widgets.js";
import { Differences } from "./differences.js";

/** @import { PageProps } from "../console/router.js" */
/** @import { Review } from "../console/types.js" */

const SOURCE_CHANGED =
  "The source has changed since this workspace was created. Its changes appear below in reverse. " +
  "Merging keeps them, and fails if both sides have changed the same path.";
const NO_VERSION =
  "This workspace is too large to have a version. Stop the agent before you promote it: " +
  "a promotion includes changes made after this review.";

/** @param {PageProps} props */
export function ReviewPage({ path }) {
  const request = useMemo(() => get("workspaces/review", { path }), [path]);
  const review = useLoad(path, () => request);
  const { data } = review;
  return div(
    pageHeader(
      `Review ${visible(path)}`,
      action("Reload", () => location.reload()),
      action("Discard", () => discard(path), "danger"),
      data && action(data.sourceChanged ? "Merge" : "Promote", () => promote(path, data), "accent"),
    ),
    loaded(review, ({ source, sourceChanged, version }) => [
      p({ class: "soft" }, "Changes of ", browse(path), " against ", browse(source)),
      sourceChanged && notice("warning", SOURCE_CHANGED),
      !version && notice("warning", NO_VERSION),
      h(Differences, { path, after: "" }),
    ]),
  );
}

/** @param {string} path */
function browse(path) {
  return a({ href: href("files", { path }) }, visible(path));
}

/**
 * @param {string} path
 * @param {Review} review
 */
function promote(path, { source, version, sourceChanged: merge }) {
  const verb = merge ? "Merge" : "Promote";
  return ask({
    title: `${verb} ${path} into ${source}?`,
    body: "All its changes are applied in one step, and the workspace is removed.",
    verb,
    destructive: true,
    run: async () => {
      await post("workspaces/promote", { path, source, version, merge });
      notify(`Applied ${visible(path)} to ${visible(source)}.`);
      go("files", { path: source });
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
      go("workspaces");
    },
  });
}
