// Messages about work that continues while the user moves between pages.

import { render } from "preact";
import { errorText } from "../lib/format.js";
import { div, span } from "../lib/tags.js";
import { action } from "../lib/widgets.js";

/** @import { Child } from "../lib/types.js" */

const SHOWN_MS = 6000;

const area = document.body.appendChild(document.createElement("div"));
area.className = "toasts";
area.setAttribute("role", "status");

/** Adds an empty message, which the caller fills and closes. */
export function openToast() {
  const container = area.appendChild(document.createElement("div"));
  return {
    /** @param {Child[]} content */
    show: (...content) => render(div({ class: "card toast" }, ...content), container),
    close: () => container.remove(),
  };
}

/** @param {string} text */
export function notify(text) {
  const toast = openToast();
  toast.show(span(text));
  setTimeout(toast.close, SHOWN_MS);
}

/**
 * Shows a message until it is dismissed.
 * @param {Child[]} content
 */
export function announce(...content) {
  const toast = openToast();
  toast.show(span(...content), action("Dismiss", toast.close));
}

/** @param {unknown} problem an error or a sentence */
export function warn(problem) {
  announce(errorText(problem));
}
