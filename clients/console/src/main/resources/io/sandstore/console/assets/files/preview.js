// Shows stored bytes as text or as an image. Nothing stored ever becomes part of the page's markup.

import { read } from "../console/api.js";
import { loaded, useLoad } from "../console/load.js";
import { bytes, visible, visibleText } from "../lib/format.js";
import { extensionOf } from "../lib/paths.js";
import { div, img, p, pre } from "../lib/tags.js";
import { notice } from "../lib/widgets.js";

/** @import { ShardMember } from "../console/types.js" */
/** @typedef {{ image?: string, text?: string }} Content */

const TEXT_BYTES_MAX = 256 * 1024;
const IMAGE_BYTES_MAX = 16 * 1024 * 1024;
const IMAGE_TYPES = new Map([
  ["avif", "image/avif"],
  ["bmp", "image/bmp"],
  ["gif", "image/gif"],
  ["jpeg", "image/jpeg"],
  ["jpg", "image/jpeg"],
  ["png", "image/png"],
  ["svg", "image/svg+xml"],
  ["webp", "image/webp"],
]);

/** @param {{ path: string, part: ShardMember }} props a whole file, or one member of a shard */
export function Preview({ path, part }) {
  const content = useLoad(JSON.stringify([path, part]), (signal) => load(path, part, signal));
  return div(
    { class: "preview" },
    loaded(content, ({ image, text }) => {
      if (image) return img({ src: image, alt: visible(part.name) });
      if (text === undefined) return p({ class: "empty" }, "No preview for this file.");
      return [
        part.size > TEXT_BYTES_MAX &&
          notice("plain", `Showing the first ${bytes(TEXT_BYTES_MAX)}.`),
        text
          ? pre({ tabIndex: 0 }, visibleText(text))
          : p({ class: "empty" }, "This file is empty."),
      ];
    }),
  );
}

/**
 * @param {string} path
 * @param {ShardMember} part
 * @param {AbortSignal} signal
 * @returns {Promise<Content>}
 */
async function load(path, { name, offset, size }, signal) {
  const type = IMAGE_TYPES.get(extensionOf(name));
  if (type && size <= IMAGE_BYTES_MAX) {
    return { image: await dataUrl(new Blob([await read(path, offset, size, signal)], { type })) };
  }
  return { text: decode(await read(path, offset, Math.min(size, TEXT_BYTES_MAX), signal)) };
}

/**
 * An image element runs no scripts. And unlike a blob URL, a data URL does not have the console's
 * origin, so an SVG file stays harmless if the user opens the image in a tab of its own.
 * @param {Blob} blob
 * @returns {Promise<string>}
 */
function dataUrl(blob) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result));
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(blob);
  });
}

/**
 * Returns undefined unless the bytes are UTF-8, which may end within a character.
 * @param {ArrayBuffer} data
 */
function decode(data) {
  try {
    const text = new TextDecoder("utf-8", { fatal: true }).decode(data, { stream: true });
    return text.includes("\0") ? undefined : text;
  } catch {
    return undefined;
  }
}
