// The names that a definition can refer to, as far as the user may see them.

import {get} from "../api.js";
import {may, me} from "../state.js";

/** @typedef {{name: string, about?: string}} Name */
/**
 * @typedef {(kind: string, typed: string, key: string) => Promise<Name[]>} Names kind: as in the schema's x-names,
 *   or "tag-value" for the values of the tag key. Names may lack the typed text
 */

/** mostJobs is how many are requested. There may be too many to load them all. */
const mostJobs = 50;

/** fresh is how long a list is used, in milliseconds: a missing secret may be set in another tab. */
const fresh = 10_000;

const ofMembers = [
  { name: "slots", about: "of the member" }, { name: "cpu", about: "of the member" },
  { name: "memory", about: "of the member" }
];

/**
 * namesInCluster returns the source of names for one page. A list that cannot be loaded is empty: the preview
 * reports what is wrong with the connection.
 * @param {AbortSignal} signal
 * @returns {Names}
 */
export function namesInCluster(signal) {
  /** @type {Map<string, Promise<any[]>>} */
  const lists = new Map();
  /**
   * @param {string} path
   * @returns {Promise<any[]>}
   */
  function list(path) {
    const known = lists.get(path);
    if (known) return known;
    const loading = get(path, null, signal).catch(() => []);
    lists.set(path, loading);
    setTimeout(() => lists.delete(path), fresh);
    return loading;
  }
  const defined = async (/** @type {string} */ kind) =>
    (await list(`v1/${kind}s`)).map(({ name, definition, text }) => ({ name, about: definition.description || text }));
  const secrets = async (prefix = "") => (may("write") ? await list("v1/secrets") : []).map(({ name,
    scope }) => ({ name: prefix + name, about: scope && `of ${scope}` }));
  /** @param {(tags: Record<string, string>) => string[]} pick */
  const tags = async (pick) =>
    [...new Set((await list("v1/members")).flatMap((member) => pick(member.Tags ?? {})))].filter(Boolean).sort().map(
      (name) => ({ name }));

  return async (kind, typed, key) => {
    switch (kind) {
      case "job":
        return (await list(
                  `v1/jobs?${new URLSearchParams({ q: typed, fields: "name,description", _end: String(mostJobs) })}`))
          .map(({ name, description }) => ({ name, about: description }));
      case "calendar":
        return defined(kind);
      case "resource":
        return [...await defined(kind), ...ofMembers];
      case "scope":
        return me.scopes.map((name) => ({ name }));
      case "secret":
        return secrets();
      case "secret-reference":
        return secrets("secret://");
      case "tag":
        return tags(Object.keys);
      case "tag-value":
        return tags((all) => (Object.hasOwn(all, key) ? [all[key]] : []));
      case "timezone":
        return [...new Set(["UTC", .../** @type {any} */ (Intl).supportedValuesOf("timeZone")])].map(
          (name) => ({ name }));
      default:
        return [];
    }
  };
}
