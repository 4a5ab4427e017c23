// Hooks that load the data of a page, and load it again after a change.

import { useEffect, useMemo, useState } from "preact/hooks";
import { errorText } from "../lib/format.js";
import { p } from "../lib/tags.js";
import { action, notice } from "../lib/widgets.js";
import { get, queryString } from "./api.js";

/** @import { Child } from "../lib/types.js" */
/** @import { Load, Params, Queries } from "./types.js" */

const changes = new EventTarget();

/** Loads everything on the page again. The old data stays until the new has arrived. */
export function refresh() {
  changes.dispatchEvent(new Event("change"));
}

/**
 * @template Data
 * @param {string} key identifies the request; a result is never shown under another key
 * @param {(signal: AbortSignal) => Promise<Data>} request
 * @returns {Load<Data>}
 */
export function useLoad(key, request) {
  const [result, setResult] = useState(/** @type {Load<Data> & { key?: string }} */ ({}));
  useEffect(() => {
    let latest = new AbortController();
    const start = () => {
      latest.abort();
      latest = new AbortController();
      const { signal } = latest;
      request(signal).then(
        (data) => signal.aborted || setResult({ key, data }),
        (error) => signal.aborted || setResult({ key, error }),
      );
    };
    start();
    changes.addEventListener("change", start);
    return () => {
      changes.removeEventListener("change", start);
      latest.abort();
    };
  }, [key]);
  return result.key === key ? result : {};
}

/**
 * As `useLoad`, but `refresh` repeats only a request that has failed.
 * @template Data
 * @param {string} key
 * @param {(signal: AbortSignal) => Promise<Data>} request
 */
export function useLoadOnce(key, request) {
  const kept = useMemo(() => /** @type {{ data?: Data }} */ ({}), [key]);
  return useLoad(key, async (signal) => {
    kept.data ??= await request(signal);
    return kept.data;
  });
}

/**
 * @template {keyof Queries} Route
 * @param {Route} route
 * @param {Params} [params]
 * @returns {Load<Queries[Route]>}
 */
export function useQuery(route, params = {}) {
  return useLoad(`${route}?${queryString(params)}`, (signal) => get(route, params, signal));
}

/**
 * Shows the data of a request, its error, or that it is pending.
 * @template Data
 * @param {Load<Data>} load
 * @param {(data: Data) => Child} show
 * @returns {Child}
 */
export function loaded({ data, error }, show) {
  if (error) return notice("critical", errorText(error), action("Retry", refresh));
  return data === undefined
    ? p({ class: "empty pending", role: "status" }, "Loading…")
    : show(data);
}
