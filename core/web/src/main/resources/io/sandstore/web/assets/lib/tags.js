// Typed functions for elements, in place of JSX, which would need a compiler.
// `a({ href }, "text")` and `td("text")` both work. A string is always text, never markup.

import { h, isValidElement } from "preact";

/** @import { JSX, VNode } from "preact" */
/** @import { Child } from "./types.js" */

/**
 * @template {keyof JSX.IntrinsicElements} Name
 * @param {Name} name
 * @returns {(first?: JSX.IntrinsicElements[Name] | Child, ...rest: Child[]) => VNode}
 */
function tag(name) {
  const create = /** @type {(name: string, props: unknown, ...children: unknown[]) => VNode} */ (h);
  return (first, ...rest) =>
    isProps(first) ? create(name, first, ...rest) : create(name, null, first, ...rest);
}

/** @param {unknown} value */
function isProps(value) {
  return value instanceof Object && !Array.isArray(value) && !isValidElement(value);
}

export const a = tag("a");
export const aside = tag("aside");
export const button = tag("button");
export const code = tag("code");
export const dd = tag("dd");
export const details = tag("details");
export const dialog = tag("dialog");
export const div = tag("div");
export const dl = tag("dl");
export const dt = tag("dt");
export const form = tag("form");
export const h1 = tag("h1");
export const h2 = tag("h2");
export const h3 = tag("h3");
export const header = tag("header");
export const img = tag("img");
export const input = tag("input");
export const label = tag("label");
export const li = tag("li");
export const main = tag("main");
export const nav = tag("nav");
export const option = tag("option");
export const p = tag("p");
export const path = tag("path");
export const pre = tag("pre");
export const progress = tag("progress");
export const section = tag("section");
export const select = tag("select");
export const span = tag("span");
export const strong = tag("strong");
export const summary = tag("summary");
export const svg = tag("svg");
export const table = tag("table");
export const tbody = tag("tbody");
export const td = tag("td");
export const textarea = tag("textarea");
export const th = tag("th");
export const thead = tag("thead");
export const time = tag("time");
export const tr = tag("tr");
export const ul = tag("ul");
