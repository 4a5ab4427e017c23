import { span } from "../lib/tags.js";

const ESCAPE = /(<U\+[0-9A-F]{4,6}>|<0x[0-9A-F]{2}>)/;

/**
 * Highlights the escapes in a text that the server has escaped. Literal text cannot match them.
 * @param {string} text
 */
export function shown(text) {
  return text.split(ESCAPE).map((part, i) => (i % 2 ? span({ class: "escape" }, part) : part));
}
