/**
 * @param {string} directory
 * @param {string} name
 */
export function join(directory, name) {
  return directory === "/" ? `/${name}` : `${directory}/${name}`;
}

/** @param {string} path */
export function nameOf(path) {
  return path.slice(path.lastIndexOf("/") + 1);
}

/**
 * Adds the first slash, and drops repeated and final ones.
 * @param {string} typed
 */
export function absolute(typed) {
  return `/${typed.split("/").filter(Boolean).join("/")}`;
}

/** @param {string} path */
export function parentOf(path) {
  return path.slice(0, path.lastIndexOf("/")) || "/";
}

/**
 * Reads a typed path as a shell in this directory would.
 * @param {string} directory
 * @param {string} typed
 */
export function resolve(directory, typed) {
  return typed
    .split("/")
    .filter((name) => name !== "" && name !== ".")
    .reduce(
      (path, name) => (name === ".." ? parentOf(path) : join(path, name)),
      typed.startsWith("/") ? "/" : directory,
    );
}

/**
 * @param {string} path below the directory
 * @param {string} directory
 */
export function relative(path, directory) {
  return path.slice(join(directory, "").length);
}

/**
 * @param {string} directory
 * @param {string} name
 */
export function snapshotPath(directory, name) {
  return join(directory, `.snapshots/${name}`);
}

/**
 * Returns the extension in lower case, also of a version that was recovered next to its file.
 * @param {string} path
 */
export function extensionOf(path) {
  const name = nameOf(path).replace(/\.undeleted-\d{8}T\d{6}Z[\d-]*$/, "");
  return name.includes(".") ? name.slice(name.lastIndexOf(".") + 1).toLowerCase() : "";
}
