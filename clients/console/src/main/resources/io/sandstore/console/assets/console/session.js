// The token of this console, and the name of its cluster.
//
// Local storage belongs to one origin, port included, and lets a link open in another tab. A tab
// reads it only once, so it cannot act on a cluster that a later console serves on the same port.

const TOKEN_PREFIX = "#token=";

export const cluster = { name: "" };

const token = takeFromLink() ?? localStorage.getItem("token") ?? "";

export function isSignInLink() {
  return location.hash.startsWith(TOKEN_PREFIX);
}

/** Moves the token of a sign-in link out of the address bar. */
function takeFromLink() {
  if (!isSignInLink()) return undefined;
  const secret = location.hash.slice(TOKEN_PREFIX.length);
  history.replaceState(null, "", "/");
  return secret;
}

/**
 * Starts the session after the server has accepted the token. A wrong link signs no other tab out.
 * @param {string} clusterName
 */
export function startSession(clusterName) {
  cluster.name = clusterName;
  localStorage.setItem("token", token);
}

export function authorization() {
  return `Bearer ${token}`;
}
