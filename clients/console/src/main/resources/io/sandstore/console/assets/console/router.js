// The address holds the page and its arguments, as in #/files?path=/data, so links and Back work.

import { useEffect, useState } from "preact/hooks";
import { queryString } from "./api.js";
import { mayDropWork } from "./unsaved.js";

/** @import { Params } from "./types.js" */
/** @typedef {"overview" | "files" | "space" | "history" | "workspaces" | "review" | "sharing" | "buckets" | "users"} PageName */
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
    let shown = hash;
    const follow = async () => {
      const wanted = location.hash;
      if (wanted === shown) return;
      if (await mayDropWork("Leave this page?", "Leave")) {
        shown = wanted;
        setHash(wanted);
      }
      if (location.hash !== shown) history.pushState(null, "", shown);
    };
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
