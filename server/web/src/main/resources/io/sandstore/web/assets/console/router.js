// The address holds the page and its arguments, as in #/files?path=/data, so links and Back work.

import { useEffect, useState } from "preact/hooks";
import { queryString } from "./api.js";

/** @import { Params } from "./types.js" */
/** @typedef {"overview" | "files" | "space" | "history" | "workspaces" | "review" | "buckets" | "users"} PageName */
/** @typedef {{ path: string, after: string, search: string }} PageProps */

/**
 * @param {PageName} page
 * @param {Params} [params]
 */
export function href(page, params = {}) {
  const query = queryString(params).replaceAll("%2F", "/");
  return query ? `#/${page}?${query}` : `#/${page}`;
}

/**
 * @param {PageName} page
 * @param {Params} [params]
 */
export function go(page, params) {
  location.hash = href(page, params);
}

/** @returns {{ page: string, props: PageProps }} */
export function useRoute() {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => {
    const follow = () => setHash(location.hash);
    follow();
    addEventListener("hashchange", follow);
    return () => removeEventListener("hashchange", follow);
  }, []);
  const [, page, query] = /^#\/(\w+)\??(.*)/.exec(hash) ?? [];
  const params = new URLSearchParams(query);
  /** @param {string} name */
  const param = (name) => params.get(name) ?? "";
  return {
    page: page ?? "overview",
    props: { path: param("path") || "/", after: param("after"), search: param("search") },
  };
}
