const BYTE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
const DATE = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

/** @param {number} value */
export function bytes(value) {
  const power = Math.min(Math.floor(Math.log2(Math.max(1, value)) / 10), BYTE_UNITS.length - 1);
  const scaled = value / 1024 ** power;
  return `${scaled.toFixed(power > 0 && scaled < 10 ? 1 : 0)} ${BYTE_UNITS[power]}`;
}

/** @param {number} value */
export function count(value) {
  return Math.round(value).toLocaleString("en");
}

/** @param {number} ms since 1970; a file's owner can set a time that no calendar has */
export function date(ms) {
  return Number.isNaN(new Date(ms).getTime()) ? "out of range" : DATE.format(ms);
}

/** @param {number} ms */
export function duration(ms) {
  const seconds = Math.floor(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 172800) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86400)} d`;
}

/**
 * Spells out the characters that would hide or reorder text, except for tabs and line ends.
 * @param {string} text
 */
export function visibleText(text) {
  return text.replace(/(?![\t\n]|\r\n)[\p{Cc}\p{Bidi_Control}]/gu, codeOf);
}

/**
 * As `visibleText`, for a name, which must stay on one line.
 * @param {string} name
 */
export function visible(name) {
  return name.replace(/[\p{Cc}\p{Bidi_Control}]/gu, codeOf);
}

/** @param {string} character */
function codeOf(character) {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/** @param {unknown} failure */
export function errorText(failure) {
  return visibleText(failure instanceof Error ? failure.message : String(failure));
}
