// The values that forms start from. Only the server knows them: no script repeats one.

import {get} from "./api.js";

/**
 * loadDefaults returns those that are in force now.
 * @param {AbortSignal} [signal]
 * @returns {Promise<import("../api").Defaults>}
 */
export const loadDefaults = (signal) => get("v1/defaults", null, signal);

/**
 * seconds parses a Go duration such as 1h30m.
 * @param {string} text
 */
export function seconds(text) {
  const units =
    /** @type {Record<string, number>} */ ({ ns: 1e-9, us: 1e-6, µs: 1e-6, ms: 1e-3, s: 1, m: 60, h: 3600 });
  return [...text.matchAll(/([\d.]+)(ns|us|µs|ms|s|m|h)/g)].reduce(
    (sum, [, n, unit]) => sum + Number(n) * units[unit], 0);
}
