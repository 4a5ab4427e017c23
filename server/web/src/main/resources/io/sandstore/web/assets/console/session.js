// The token of this console, and the name of its cluster.
//
// Local storage belongs to one origin, port included, and lets a link open in another tab.

const TOKEN_PREFIX = "#token=";

export const cluster = { name: "" };

/** Moves the token of a sign-in link out of the address bar. Returns false for other links. */
export function adoptToken() {
  if (!location.hash.startsWith(TOKEN_PREFIX)) return false;
  localStorage.setItem("token", location.hash.slice(TOKEN_PREFIX.length));
  history.replaceState(null, "", "/");
  return true;
}

export function authorization() {
  return `Bearer ${localStorage.getItem("token") ?? ""}`;
}
