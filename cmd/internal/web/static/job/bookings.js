// A job's bookings: the first that wait, and any one by its key.

import { get, jobPath, request } from "../api.js";
import { confirm } from "../dialog.js";
import { h } from "../dom.js";
import { touches } from "../live.js";
import { panel } from "../panel.js";
import { action, empty, executionAddress, time } from "../parts.js";
import { digits } from "../time.js";

/** @typedef {import("../../api").Booking} Booking */

/** listed is how many are shown. A job may have a million. */
const listed = 10;

/**
 * bookings is hidden while none waits.
 * @param {import("../navigation.js").Page} page
 * @param {string} job
 */
export function bookings(page, job) {
  const path = (/** @type {string} */ key) => jobPath(job, `/bookings/${encodeURIComponent(key)}`);
  const search = h("input", { type: "search", placeholder: "Find a key", spellcheck: "false", onchange: () => list.refresh() });
  /** @type {ReturnType<typeof panel>} */
  const list = panel({
    title: "Bookings", signal: page.signal, class: "bookings", when: (digest) => touches(digest, job),
    /** @returns {Promise<{all: Booking[], total?: number}>} */
    async load(signal) {
      if (search.value) return { all: await get(path(search.value), null, signal).then((one) => [one], (error) => (error.status === 404 ? [] : Promise.reject(error))) };
      const { data, headers } = await request("GET", jobPath(job, "/bookings"), { query: { limit: listed }, signal });
      return { all: data, total: Number(headers.get("X-Total-Count")) };
    },
    view({ all, total = 0 }) {
      list.node.hidden = all.length === 0 && !search.value;
      return [all.length ? h("ul", { class: "rows stacked" }, all.map(row)) : empty("No booking has this key."),
        total > all.length && h("p", { class: "soft" }, `These are the first ${all.length} of ${digits(total)}.`)];
    },
  });

  /** @param {Booking} booking */
  const row = ({ key, at, execution, state, values = [], source, by }) => h("li", { "data-key": key, "data-row": true },
    h("b", null, time(at)),
    h("span", { class: "why" }, h("code", null, key), " ", [values.map(({ name, text }) => `${name}=${text}`).join(" "), source, by && by !== "anonymous" && `by ${by}`].filter(Boolean).join(" · ")),
    h("span", { class: "end" }, execution ? h("a", { href: executionAddress(job, execution) }, `execution ${execution}: ${state}`)
      : state === "waiting" ? action({ label: "Cancel", name: `Cancel the booking ${key}`, role: "run", class: "small", act: () => cancel(key) }) : state));

  /** @param {string} key */
  async function cancel(key) {
    if (!(await confirm(`Cancel the booking ${key}?`, "It will not run.", "Cancel the booking", { danger: true, stay: "Go back" }))) return;
    await request("DELETE", path(key));
    await list.refresh();
  }

  list.node.querySelector(".tools")?.append(search);
  list.node.hidden = true;
  return list;
}
