// The page that every node serves at /ui.

import { h, render } from "preact";
import { useEffect, useState } from "preact/hooks";
import {
  button,
  details,
  div,
  form,
  h1,
  header,
  input,
  label,
  main,
  p,
  summary,
} from "../lib/tags.js";
import { brand, facts, panel } from "../lib/widgets.js";
import { extend, liveNodes } from "../overview/feed.js";
import { Overview } from "../overview/overview.js";
import { listen } from "./events.js";

/** @import { Feed } from "../overview/types.js" */
/** @import { NodeMessage } from "./events.js" */

function Dashboard() {
  const [rejection, setRejection] = useState("");
  const [message, setMessage] = useState(/** @type {NodeMessage | undefined} */ (undefined));
  const [feed, setFeed] = useState(/** @type {Feed | undefined} */ (undefined));

  useEffect(() => {
    if (rejection) return;
    listen(sessionStorage.getItem("token") ?? "", (next) => {
      setMessage(next);
      setFeed((before) => extend(before, next));
    }).then(setRejection);
  }, [rejection]);

  if (rejection) {
    return loginForm(rejection, (token) => {
      sessionStorage.setItem("token", token);
      setRejection("");
    });
  }
  return main(
    header(brand(), message && div({ class: "soft" }, viewpoint(message))),
    h(Overview, { feed }),
    message && configuration(message),
    p({ class: "soft" }, "For files, snapshots and users, run 'sandstore ui'."),
  );
}

/** @param {NodeMessage} message */
function viewpoint(message) {
  const cluster = liveNodes(message)[0]?.cluster_id || "not bootstrapped";
  return `seen from ${message.from}, cluster ${cluster}`;
}

/** @param {NodeMessage} message */
function configuration(message) {
  const node = liveNodes(message)[0];
  const title = node ? `profile ${node.profile}, release ${node.version}` : "settings";
  const settings = Object.entries(message.configuration).map(([key, value]) => [key, value || "–"]);
  return panel(
    `Configuration of ${message.from}`,
    null,
    details({ class: "card" }, summary(title), facts(Object.fromEntries(settings))),
  );
}

/**
 * @param {string} rejection
 * @param {(token: string) => void} logIn
 */
function loginForm(rejection, logIn) {
  return form(
    {
      class: "card login",
      onSubmit: (event) => {
        event.preventDefault();
        logIn(String(new FormData(event.currentTarget).get("token")).trim());
      },
    },
    h1("Log in"),
    label(
      "Token",
      input({
        name: "token",
        type: "password",
        autocomplete: "off",
        autofocus: true,
        pattern: "\\s*[!-~]+\\s*",
        required: true,
      }),
    ),
    button({ class: "accent" }, "Show the cluster"),
    p({ class: "soft", role: "alert" }, rejection),
  );
}

render(h(Dashboard, {}), /** @type {HTMLElement} */ (document.getElementById("app")));
