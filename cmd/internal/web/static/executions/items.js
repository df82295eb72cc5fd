// The items of an execution: how far they are, and a timeline of the most urgent ones.

import {request} from "../api.js";
import {h} from "../dom.js";
import {panel} from "../panel.js";
import {executionAddress} from "../parts.js";
import {course} from "./attempts.js";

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
  const search = h("input",
    { type: "search", "aria-label": "Find an item", placeholder: "Find an item", oninput: () => list.refresh() });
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
    view: ({ items, total }) => [items.length
        ? course(
            items, { chosen, all: true, address: (slot) => `${executionAddress(whole().job_name, id)}?slot=${slot}` })
        : h("p", null, "No item matches."),
      h("p", { class: "item-line" },
        total > items.length
          && h("button", {
               class: "small",
               onclick: () => {
                 limit += step;
                 list.refresh();
               }
             },
            `Show more of ${total}`),
        chosen
          && h("span", null, h("b", null, chosen.item), ` (${chosen.id}): `, chosen.waits_for ?? chosen.state,
            chosen.node_name && ` on ${chosen.node_name}`,
            Object.entries(chosen.results ?? {}).map(([name, text]) => [" ", h("code", null, `${name}=${text}`)])))],
  });
  const bar = h("div", { class: "shares", "data-own": true, "aria-hidden": "true" });
  return {
    node: h("div", null, h("div", { class: "item-line" }, bar, search), list.node),
    redraw: list.redraw,
    refresh() {
      const p = /** @type {import("../../api").Progress} */ (whole().progress);
      bar.replaceChildren(...Object
          .entries({
            succeeded: p.succeeded,
            failed: p.failed,
            running: p.running,
            skipped: p.cancelled + p.not_started,
            queued: p.waiting
          })
          .map(
            ([state, n]) => h("span", { class: `span is-${state}`, hidden: !n, style: { "flex-grow": String(n) } })));
      search.hidden = p.total <= first;
      list.refresh();
    },
  };
}
