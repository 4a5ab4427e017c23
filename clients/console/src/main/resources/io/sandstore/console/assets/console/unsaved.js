// Asks before the user leaves work that only this page has.

import { useLayoutEffect } from "preact/hooks";
import { ask } from "./dialog.js";

const NOTHING = () => "";

let describeLoss = NOTHING;

addEventListener("beforeunload", (event) => describeLoss() && event.preventDefault());

/** @param {() => string} describe returns a sentence about what leaving drops, or "" */
export function useUnsavedWork(describe) {
  useLayoutEffect(() => {
    describeLoss = describe;
    return forgetUnsavedWork;
  });
}

export function forgetUnsavedWork() {
  describeLoss = NOTHING;
}

/**
 * Returns true if there is no such work, or the user gives it up.
 * @param {string} title
 * @param {string} verb
 */
export async function mayDropWork(title, verb) {
  const body = describeLoss();
  return !body || ask({ title, body, verb, destructive: true });
}
