// Requests to the console's server.

import { authorization } from "./session.js";

/** @import { Changes, Params, Queries } from "./types.js" */

const UNREACHABLE = "The console does not respond. Is 'sandstore ui' still running?";
const UNCONFIRMED = {
  code: "UNCONFIRMED",
  message: "The console did not respond, so the change may or may not have been made.",
};

class ApiError extends Error {
  /** @param {{ code: string, message: string }} reply an errno, or the name of a guard */
  constructor({ code, message }) {
    super(message);
    this.code = code;
  }
}

/**
 * @param {unknown} failure
 * @param {string[]} codes
 */
export function hasCode(failure, ...codes) {
  return failure instanceof ApiError && codes.includes(failure.code);
}

/**
 * Leaves out empty values.
 * @param {Params} params
 */
export function queryString(params) {
  const given = Object.entries(params).filter(([, value]) => value !== undefined && value !== "");
  return new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
}

/**
 * @template {keyof Queries} Route
 * @param {Route} route
 * @param {Params} [params]
 * @param {AbortSignal} [signal]
 * @returns {Promise<Queries[Route]>}
 */
export async function get(route, params = {}, signal) {
  return (await send("GET", route, params, signal)).json();
}

/**
 * @template {keyof Changes} Route
 * @param {Route} route
 * @param {Params} params
 * @param {string} [body]
 * @returns {Promise<Changes[Route]>}
 */
export async function post(route, params, body) {
  return (await send("POST", route, params, undefined, body)).json();
}

/**
 * @param {string} path
 * @param {number} offset
 * @param {number} length
 * @param {AbortSignal} signal
 */
export async function read(path, offset, length, signal) {
  return (await send("GET", "files/read", { path, offset, length }, signal)).arrayBuffer();
}

/**
 * @param {string} method
 * @param {string} route
 * @param {Params} params
 * @param {AbortSignal} [signal]
 * @param {string} [body]
 */
async function send(method, route, params, signal, body) {
  const headers = { Authorization: authorization() };
  const url = `/api/${route}?${queryString(params)}`;
  const response = await fetch(url, { method, headers, signal, body }).catch((cause) => {
    throw method === "GET" ? new Error(UNREACHABLE, { cause }) : new ApiError(UNCONFIRMED);
  });
  if (!response.ok) throw new ApiError(await response.json());
  return response;
}

/**
 * Uses XMLHttpRequest, because fetch reports no progress of an upload. The server decides whether
 * the signal came in time: then this fails with EINTR, and otherwise the upload completes.
 * @param {Params} params
 * @param {File} file
 * @param {(fraction: number) => void} onProgress
 * @param {AbortSignal} signal
 * @returns {Promise<void>}
 */
export function upload(params, file, onProgress, signal) {
  return new Promise((resolve, reject) => {
    const id = crypto.randomUUID();
    const request = new XMLHttpRequest();
    const cancel = async () => {
      const outcome = await post("files/cancel", { upload: id }).catch(() => undefined);
      if (outcome?.cancelled) reject(new ApiError({ code: "EINTR", message: "cancelled" }));
      if (outcome?.cancelled !== false) request.abort();
    };
    request.open("POST", `/api/files/upload?${queryString({ ...params, upload: id })}`);
    request.setRequestHeader("Authorization", authorization());
    request.responseType = "json";
    request.upload.onprogress = ({ loaded, total }) => onProgress(loaded / (total || 1));
    request.onloadend = () => {
      signal.removeEventListener("abort", cancel);
      if (request.status === 200) resolve();
      else if (request.response) reject(new ApiError(request.response));
      else reject(new ApiError(UNCONFIRMED));
    };
    signal.addEventListener("abort", cancel);
    request.send(file);
  });
}
