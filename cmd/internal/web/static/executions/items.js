// The items of an execution: how far they are, and a timeline of the most urgent ones.

import {request} from "../api.js";
import {h} from "../dom.js";
import {panel} from "../panel.js";
import {badge, executionAddress} from "../parts.js";
import {course} from "./attempts.js";
import {itemDetails} from "./item.js";
import {itemState} from "./standing.js";

/** @typedef {import("../../api").Execution} Execution */

/** The first rows leave the output in view; more are added by the hundred. */
const first = 8, step = 100;

/**
 * itemList creates the panel. Its refresh must be called when the execution changes.
 * @param {import("../navigation.js").Page} page
 * @param {string} id
 * @param {() => Execution} whole
 * @param {(item: Execution) => void} show is called with the item whose output is wanted
 */
export function itemList(page, id, whole, show) {
  let limit = first;
  /** @type {Execution | undefined} */
  let chosen;
  const search = h("input", {
    type: "search",
    "aria-label": "Find an item",
    placeholder: "Find an item",
    value: page.query.get("search"),
    oninput: () => list.refresh()
  });
  const list = panel({
    signal: page.signal,
    class: "items",
    load: async (signal) => {
      const { data, headers } = await request(
        "GET", `v1/executions/${id}/items`, { query: { limit, search: search.value, output_size_limit: 1 }, signal });
      const slot = new URLSearchParams(location.hash.split("?")[1]).get("slot") ?? page.params.id.split(".")[1];
      // Only a failure replaces what is being read.
      const wanted = slot ? `${id}.${slot}` : (!whole().progress?.failed && chosen?.id) || data[0]?.id;
      if (wanted) {
        const listed = data.find((/** @type {Execution} */ x) => x.id === wanted);
        const item = listed ?? (await request("GET", `v1/executions/${wanted}`, { signal })).data[0];
        chosen = item;
        show(item);
      }
      return { items: /** @type {Execution[]} */ (data), total: Number(headers.get("X-Total-Count")) };
    },
    view: ({ items, total }) => [items.length > 0 ? timeline(items) : search.value && h("p", null, "No item matches."),
      total > items.length
        && h("p", { class: "item-line" }, h("button", { class: "small", onclick: more }, `Show more of ${total}`)),
      chosen && itemDetails(chosen, whole())],
  });

  /** @param {Execution[]} items */
  function timeline(items) {
    const address = (/** @type {number} */ slot) => `${executionAddress(whole().job_name, id)}?slot=${slot}`;
    const approved = items.map((x) => ({...x, approval: whole().approval }));
    return course(approved, { chosen, address, all: true, badge: (x) => badge(...itemState(x)) });
  }

  function more() {
    limit += step;
    list.refresh();
  }

  const bar = h("div", { class: "shares", "data-own": true, "aria-hidden": "true" });
  return {
    node: h("div", null, h("div", { class: "item-line" }, bar, search), list.node),
    redraw: list.redraw,
    refresh() {
      const p = /** @type {import("../../api").Progress} */ (whole().progress);
      const shares = Object.entries({
        succeeded: p.succeeded + (p.settled ?? 0),
        failed: p.failed,
        running: p.running,
        skipped: p.cancelled + p.not_started + (p.left ?? 0),
        queued: p.waiting + (p.awaited ?? 0) + (p.away ?? 0)
      });
      bar.replaceChildren(...shares.map(
        ([state, n]) => h("span", { class: `span is-${state}`, hidden: !n, style: { "flex-grow": String(n) } })));
      search.hidden = !search.value && shares.reduce((sum, [, n]) => sum + n, 0) <= first;
      list.refresh();
    },
  };
}
