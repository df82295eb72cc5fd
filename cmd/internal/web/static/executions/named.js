// The items that a search of executions has found by their names.

import {request} from "../api.js";
import {h} from "../dom.js";
import {badge, executionAddress} from "../parts.js";
import {itemState} from "./standing.js";

/** @typedef {import("../../api").Execution} Execution */

/** most is how many items the row of an execution names. */
const most = 3;

/**
 * namedItems returns the view of an execution's items that have a text in their names. It loads them when they are
 * first shown, and again when the execution has progressed.
 * @param {() => void} redraw is called when some have been loaded
 * @param {AbortSignal} signal of the page
 * @returns {(x: Execution, search: string | null) => import("../dom.js").Child}
 */
export function namedItems(redraw, signal) {
  /** @type {Map<number, {progress: string, items: Execution[], total: number}>} by execution */
  const known = new Map();
  let searched = "";
  return (x, search) => {
    if (!search || !x.progress) return null;
    if (search !== searched) known.clear();
    searched = search;
    const found = known.get(x.group) ?? { progress: "", items: [], total: 0 };
    known.set(x.group, found);
    if (found.progress !== x.progress.text) {
      found.progress = x.progress.text;
      const query = { search, limit: most, output_size_limit: 1 };
      request("GET", `v1/executions/${x.group}/items`, { query, signal }).then(({ data, headers }) => {
        found.items = data;
        found.total = Number(headers.get("X-Total-Count"));
        redraw();
      }, () => {}); // the row still leads to the execution
    }
    const address = (/** @type {Record<string, string>} */ query) =>
      `${executionAddress(x.job_name, x.id)}?${new URLSearchParams(query)}`;
    /** @param {Execution} one */
    const link = (one) => h("a", { href: address({ search, slot: one.id.split(".")[1] }) }, one.item);
    return found.total > 0
      && h("span", { class: "named-items" },
        found.items.map((one) => h("span", null, link(one), badge(...itemState(one)))),
        found.total > most && h("a", { href: address({ search }) }, `and ${found.total - most} more`));
  };
}
