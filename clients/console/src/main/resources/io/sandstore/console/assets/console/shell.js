// The frame of the console: the sidebar, and the page that the address selects.

import { h } from "preact";
import { useEffect, useMemo, useRef } from "preact/hooks";
import { BucketsPage } from "../access/buckets.js";
import { SharingPage } from "../access/sharing.js";
import { UsersPage } from "../access/users.js";
import { FilesPage } from "../files/page.js";
import { HistoryPage } from "../history/page.js";
import { errorText } from "../lib/format.js";
import { icon } from "../lib/icons.js";
import { a, aside, div, main, nav } from "../lib/tags.js";
import { badge, brand, iconAction, notice } from "../lib/widgets.js";
import { Overview } from "../overview/overview.js";
import { SpacePage } from "../space/page.js";
import { WorkspacesPage } from "../workspaces/page.js";
import { ReviewPage } from "../workspaces/review.js";
import { pageHeader } from "./parts.js";
import { href, useRoute } from "./router.js";
import { cluster } from "./session.js";
import { useStatus } from "./status.js";
import { toggleTheme } from "./theme.js";

/** @import { FunctionComponent } from "preact" */
/** @import { IconName } from "../lib/icons.js" */
/** @import { Severity } from "../overview/types.js" */
/** @import { PageName, PageProps } from "./router.js" */

/** @type {[PageName, string, IconName][]} */
const MENU = [
  ["overview", "Overview", "pulse"],
  ["files", "Files", "folder"],
  ["space", "Space", "chart"],
  ["history", "Snapshots", "clock"],
  ["workspaces", "Workspaces", "diff"],
  ["buckets", "Buckets", "bucket"],
  ["users", "Users and keys", "user"],
];

/** Every other address shows the overview. */
const PAGES = new Map(
  /** @type {[string, FunctionComponent<PageProps>][]} */ ([
    ["files", FilesPage],
    ["space", SpacePage],
    ["history", HistoryPage],
    ["workspaces", WorkspacesPage],
    ["review", ReviewPage],
    ["sharing", SharingPage],
    ["buckets", BucketsPage],
    ["users", UsersPage],
  ]),
);

/** The menu entries of the pages that have none of their own. */
const SECTIONS = new Map([
  ["review", "workspaces"],
  ["sharing", "files"],
]);

export function Shell() {
  const { page, props } = useRoute();
  const { feed, error } = useStatus();
  const content = useRef(/** @type {HTMLElement | null} */ (null));
  const address = JSON.stringify([page, props]);

  // A page starts with fresh state at each address, and is not rendered again for each status.
  const view = useMemo(() => {
    const Page = PAGES.get(page);
    return Page && h(Page, { ...props, key: address });
  }, [address]);

  useEffect(() => {
    content.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [address]);

  return div(
    { class: "shell" },
    sidebar(SECTIONS.get(page) ?? page, error ? undefined : feed?.status.health.status),
    main(
      { ref: content, tabIndex: -1 },
      Boolean(error) && notice("critical", errorText(error)),
      view ?? [pageHeader("Overview"), h(Overview, { feed })],
    ),
  );
}

/**
 * @param {string} current
 * @param {Severity | undefined} health
 */
function sidebar(current, health) {
  const links = MENU.map(([page, title, shape]) =>
    a({ href: href(page), "aria-current": page === current && "page" }, icon(shape), title),
  );
  return aside(
    brand(),
    nav({ "aria-label": "Main" }, links),
    div(
      { class: "cluster" },
      div({ class: "soft small" }, cluster.name),
      badge(`health: ${health ?? "unknown"}`, health),
      iconAction("theme", "Switch between light and dark", toggleTheme),
    ),
  );
}
