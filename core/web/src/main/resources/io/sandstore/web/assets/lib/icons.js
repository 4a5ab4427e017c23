import { path, svg } from "./tags.js";

/** Outlines on a grid of 24 by 24. */
const SHAPES = {
  bucket: "M4 6c0-3.5 16-3.5 16 0S4 9.5 4 6l2 13c0 2.5 12 2.5 12 0l2-13",
  chart: "M5 20v-8M12 20V4M19 20V9",
  clock: "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18M12 7v5l3 2",
  diff: "M12 4v10M7 9h10M7 19h10",
  download: "M12 4v11M7 11l5 5 5-5M5 20h14",
  file: "M6 3h8l5 5v13H6zM14 3v5h5",
  folder: "M3 5h6l2 3h10v11H3z",
  link: "M5 19v-5a5 5 0 0 1 5-5h9M15 5l4 4-4 4",
  pencil: "M4 20l1-5L16 4l4 4L9 19zM14 6l4 4",
  pulse: "M3 12h4l3-7 4 14 3-7h4",
  theme: "M20 14.5A8.5 8.5 0 1 1 9.5 4a7 7 0 0 0 10.5 10.5",
  trash: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13",
  user: "M12 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8M4 21c0-8 16-8 16 0",
};

/** @typedef {keyof typeof SHAPES} IconName */

/** @param {IconName} name */
export function icon(name) {
  return svg(
    { class: `icon icon-${name}`, viewBox: "0 0 24 24", "aria-hidden": true },
    path({ d: SHAPES[name] }),
  );
}
