import { bytes, count } from "../lib/format.js";
import { div, path, svg } from "../lib/tags.js";

/** @import { Sample } from "./types.js" */

const HEIGHT = 40;

/** Fewer samples leave the left of a chart empty; more are drawn closer together. */
const WIDTH_MIN = 20;

/** @param {number} value */
const milliseconds = (value) => `${value.toFixed(1)} ms`;
/** @param {number} value */
const throughput = (value) => `${bytes(value)}/s`;

/** @param {Sample[]} samples */
export function loadCharts(samples) {
  /** @param {keyof Sample} figure */
  const series = (figure) => samples.map((sample) => sample[figure]);
  const median = `p50 ${milliseconds(samples.at(-1)?.p50 ?? 0)}`;
  return div(
    { class: "grid" },
    chart("ops", "Operations per second", series("operations"), count, "all clients"),
    chart("p99", "Latency p99, worst node", series("p99"), milliseconds, median),
    chart("received", "Network in", series("received"), throughput, "with replication"),
    chart("sent", "Network out", series("sent"), throughput, "with replication"),
  );
}

/**
 * @param {string} id
 * @param {string} title
 * @param {number[]} values oldest first; the newest is drawn at the right edge
 * @param {(value: number) => string} format
 * @param {string} remark
 */
function chart(id, title, values, format, remark) {
  const peak = Math.max(0, ...values);
  const right = Math.max(WIDTH_MIN, values.length - 1);
  const left = right - (values.length - 1);
  const line = values
    .map((value, i) => `${left + i},${HEIGHT - 1 - ((HEIGHT - 2) * value) / (peak || 1)}`)
    .join(" ");
  return div(
    { class: "card chart", tabIndex: 0 },
    div({ class: "soft" }, title),
    div({ class: "big", id }, format(values.at(-1) ?? 0)),
    svg(
      { viewBox: `0 0 ${right} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": true },
      path({ class: "area", d: `M${left},${HEIGHT} ${line} ${right},${HEIGHT}z` }),
      path({ class: "line", d: `M${line}` }),
    ),
    div({ class: "soft small" }, `peak ${format(peak)} · ${remark}`),
  );
}
