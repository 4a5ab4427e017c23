import { useEffect, useState } from "preact/hooks";
import { extend } from "../overview/feed.js";
import { get } from "./api.js";

/** @import { Feed } from "../overview/types.js" */

const POLL_MS = 1000;

/** Polls the cluster's status while the tab is visible. `error` is that of the last attempt. */
export function useStatus() {
  const [state, setState] = useState(/** @type {{ feed?: Feed, error?: unknown }} */ ({}));
  useEffect(() => {
    const stop = new AbortController();
    async function poll() {
      while (!stop.signal.aborted) {
        if (!document.hidden) {
          await get("status", {}, stop.signal).then(
            (status) => setState(({ feed }) => ({ feed: extend(feed, status) })),
            (error) => setState(({ feed }) => ({ feed, error })),
          );
        }
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      }
    }
    poll();
    return () => stop.abort();
  }, []);
  return state;
}
