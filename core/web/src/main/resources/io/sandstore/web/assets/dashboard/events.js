// Reads a node's server-sent events with fetch, because an EventSource cannot send a token.

/** @import { Status } from "../overview/types.js" */
/** @typedef {Status & { from: string, configuration: Record<string, string> }} NodeMessage */

const RETRY_MS = 1000;

/**
 * Delivers the node's messages, and reconnects until the node rejects the token.
 * @param {string} token
 * @param {(message: NodeMessage) => void} deliver
 * @returns {Promise<string>} the reason for the rejection
 */
export async function listen(token, deliver) {
  for (;;) {
    try {
      const response = await fetch("/ui/events", { headers: { Authorization: `Bearer ${token}` } });
      if (response.status === 401) return await response.text();
      for await (const line of lines(response)) {
        if (line.startsWith("data: ")) deliver(JSON.parse(line.slice("data: ".length)));
      }
    } catch (failure) {
      console.warn(failure); // The overview shows how old its figures are.
    }
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
  }
}

/** @param {Response} response */
async function* lines(response) {
  if (!response.body) return;
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const complete = (rest + part.value).split("\n");
    rest = complete.pop() ?? "";
    yield* complete;
  }
}
