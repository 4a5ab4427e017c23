// The page of `sandstore ui`.

import { h, render } from "preact";
import { errorText } from "../lib/format.js";
import { div, h1, p } from "../lib/tags.js";
import { action, brand } from "../lib/widgets.js";
import { get } from "./api.js";
import { installShortcuts } from "./keyboard.js";
import { isSignInLink, startSession } from "./session.js";
import { Shell } from "./shell.js";
import { applyTheme } from "./theme.js";

const root = /** @type {HTMLElement} */ (document.getElementById("app"));

async function signIn() {
  try {
    startSession((await get("cluster")).name);
    render(h(Shell, {}), root);
  } catch (failure) {
    const reason = [h1("Not signed in"), p(errorText(failure)), action("Retry", signIn)];
    render(div({ class: "card login" }, brand(), reason), root);
  }
}

applyTheme();
installShortcuts();
signIn();
addEventListener("hashchange", () => isSignInLink() && location.reload());
