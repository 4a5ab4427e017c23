// Modal questions. The browser's dialog element keeps the focus inside, and closes on Escape.

import { h, render } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { errorText, visible } from "../lib/format.js";
import { button, dialog, div, form, h2, input, label, option, p, select } from "../lib/tags.js";
import { notice } from "../lib/widgets.js";
import { refresh } from "./load.js";
import { cluster } from "./session.js";

/** @import { Child } from "../lib/types.js" */

/**
 * @typedef {object} Field
 * @property {string} name
 * @property {string} title
 * @property {string} [value]
 * @property {string} [hint]
 * @property {string[]} [choices] without a value, none is selected; without any, the field is omitted
 * @property {boolean} [optional]
 * @property {boolean} [isSwitch] has the value "true" or ""
 */

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {string} verb the text of the button that confirms
 * @property {Child} [body]
 * @property {Field[]} [fields]
 * @property {boolean} [destructive] names the cluster, and starts with the focus on Cancel
 * @property {(value: (field: string) => string) => unknown} [run] makes the change. If it fails,
 *   the dialog shows the error and stays open; in both cases the page is refreshed.
 */

/**
 * @param {Question} question
 * @returns {Promise<boolean>} whether the user confirmed, and the change succeeded
 */
export function ask(question) {
  const container = document.body.appendChild(document.createElement("div"));
  return new Promise((resolve) => {
    /** @param {boolean} confirmed */
    const onClose = (confirmed) => {
      render(null, container);
      container.remove();
      resolve(confirmed);
    };
    render(h(Dialog, { question, onClose }), container);
  });
}

/** @param {{ question: Question, onClose: (confirmed: boolean) => void }} props */
function Dialog({ question, onClose }) {
  const { title, verb, body, fields = [], destructive = false, run } = question;
  const element = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState("");
  useLayoutEffect(() => element.current?.showModal(), []);

  // A question belongs to its page.
  const cancel = () => busy || element.current?.close();
  useLayoutEffect(() => {
    addEventListener("hashchange", cancel);
    return () => removeEventListener("hashchange", cancel);
  });

  /** @param {FormData} values */
  async function submit(values) {
    setBusy(true);
    setError("");
    try {
      await run?.((field) => String(values.get(field) ?? ""));
      element.current?.close("confirmed");
    } catch (failure) {
      setError(errorText(failure));
      setBusy(false);
    }
    if (run) refresh();
  }

  return dialog(
    {
      ref: element,
      "aria-label": visible(title),
      onCancel: (event) => busy && event.preventDefault(),
      onClose: (event) => onClose(event.currentTarget.returnValue === "confirmed"),
    },
    form(
      {
        "aria-busy": busy,
        onSubmit: (event) => {
          event.preventDefault();
          if (!busy) submit(new FormData(event.currentTarget));
        },
      },
      h2(visible(title)),
      body && div(body),
      fields.filter(({ choices }) => choices?.length !== 0).map(field),
      destructive && p({ class: "soft" }, `Cluster: ${cluster.name}`),
      error && notice("critical", error),
      div(
        { class: "toolbar" },
        button({ type: "button", autofocus: destructive, onClick: cancel }, "Cancel"),
        button({ class: destructive ? "danger" : "accent" }, busy ? "Working…" : verb),
      ),
    ),
  );
}

/** @param {Field} field */
function field({ name, title, value, hint, choices, optional, isSwitch }) {
  if (isSwitch)
    return label({ class: "switch" }, input({ type: "checkbox", name, value: "true" }), title);
  const control = choices
    ? select(
        { name, required: !optional },
        !value && option({ value: "" }, hint ?? "Choose…"),
        choices.map((choice) => option({ selected: choice === value }, choice)),
      )
    : input({
        name,
        defaultValue: value,
        placeholder: hint,
        required: !optional,
        autocomplete: "off",
      });
  return label(title, control);
}
