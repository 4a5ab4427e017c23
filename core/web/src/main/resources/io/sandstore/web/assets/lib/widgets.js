import { icon } from "./icons.js";
import {
  button,
  dd,
  div,
  dl,
  dt,
  h2,
  header,
  p,
  section,
  span,
  table,
  tbody,
  td,
  th,
  thead,
  tr,
} from "./tags.js";

/** @import { IconName } from "./icons.js" */
/** @import { Child, Column } from "./types.js" */
/** @typedef {"plain" | "ok" | "warning" | "critical"} Tone */

export function brand() {
  return div({ class: "brand" }, span({ "aria-hidden": true }, "◢"), " Sand Store");
}

/**
 * A titled part of a page.
 * @param {string} title
 * @param {Child} actions
 * @param {Child[]} body
 */
export function panel(title, actions, ...body) {
  return section(
    { class: "panel", "aria-label": title },
    header(h2(title), div({ class: "toolbar" }, actions)),
    ...body,
  );
}

/**
 * @param {string} title
 * @param {string} value
 */
export function tile(title, value) {
  return div(
    { class: "card", tabIndex: 0 },
    div({ class: "soft" }, title),
    div({ class: "big" }, value),
  );
}

/**
 * @param {string} text
 * @param {Tone} [tone]
 */
export function badge(text, tone = "plain") {
  return span({ class: `badge ${tone}` }, text);
}

/**
 * @param {Tone} tone
 * @param {Child[]} content
 */
export function notice(tone, ...content) {
  return p({ class: `notice ${tone}`, role: tone === "critical" ? "alert" : "note" }, ...content);
}

/**
 * A bar that illustrates a number next to it.
 * @param {number} fraction
 * @param {Tone} [tone]
 */
export function meter(fraction, tone = "plain") {
  const width = `${(100 * Math.min(1, fraction || 0)).toFixed(1)}%`;
  return div({ class: `meter ${tone}`, "aria-hidden": true }, div({ style: { width } }));
}

/**
 * Lists the values that are not empty.
 * @param {Record<string, string | undefined>} values
 */
export function facts(values) {
  return dl(Object.entries(values).map(([name, value]) => value && [dt(name), dd(value)]));
}

/**
 * @param {string} text
 * @param {() => unknown} onClick
 * @param {"accent" | "danger"} [kind]
 */
export function action(text, onClick, kind) {
  return button({ type: "button", class: kind, onClick }, text);
}

/**
 * @param {IconName} name
 * @param {string} title
 * @param {() => unknown} onClick
 */
export function iconAction(name, title, onClick) {
  return button(
    { type: "button", class: "quiet", title, "aria-label": title, onClick },
    icon(name),
  );
}

/**
 * @template Row
 * @param {{ rows: Row[], key: (row: Row) => string, empty: string, columns: Column<Row>[] }} spec
 */
export function dataTable({ rows, key, empty, columns }) {
  if (rows.length === 0) return p({ class: "empty" }, empty);
  const titles = columns.map(({ title, kind }) => th({ class: kind, scope: "col" }, span(title)));
  /** @param {Row} row */
  const cells = (row) => columns.map(({ cell, kind }) => td({ class: kind }, cell(row)));
  return div(
    { class: "table" },
    table(thead(tr(titles)), tbody(rows.map((row) => tr({ key: key(row) }, cells(row))))),
  );
}
