// A job's bookings: the first that have failed or wait, and any one by its key.

import {get, jobPath, request} from "../api.js";
import {confirm} from "../dialog.js";
import {h} from "../dom.js";
import {chosenValues, starter} from "../executions/origin.js";
import {ask} from "../form.js";
import {touches} from "../live.js";
import {panel} from "../panel.js";
import {valueLines} from "../params.js";
import {action, badge, empty, executionAddress, time} from "../parts.js";
import {digits} from "../time.js";
import {heldButtons} from "./held.js";
import {startOnce} from "../start.js";

/** @typedef {import("../../api").Booking} Booking */

/** listed is how many are shown. A job may have a million. */
const listed = 10;

const again = (/** @type {string} */ who) =>
  `${who} again with the current definition. Missing parameters are read again from the webhook call or message.`;

/**
 * bookings is hidden while none has failed or waits.
 * @param {import("../navigation.js").Page} page
 * @param {string} job
 */
export function bookings(page, job) {
  const path = (/** @type {string} */ key) => jobPath(job, `/bookings/${encodeURIComponent(key)}`);
  const search =
    h("input", { type: "search", placeholder: "Find a key", spellcheck: "false", onchange: () => list.refresh() });
  /** @type {ReturnType<typeof panel>} */
  const list = panel({
    title: "Bookings",
    signal: page.signal,
    class: "bookings",
    when: (digest) => touches(digest, job),
    /** @returns {Promise<{all: Booking[], total?: number, failed?: number}>} */
    async load(signal) {
      if (search.value) {
        return {
          all: await get(path(search.value), null, signal)
            .then((one) => [one], (error) => (error.status === 404 ? [] : Promise.reject(error)))
        };
      }
      const [failed, waiting] =
        await Promise.all([some({ failed: true, limit: listed / 2 }, signal), some({ limit: listed }, signal)]);
      return { all: [...failed.all, ...waiting.all], total: failed.total + waiting.total, failed: failed.total };
    },
    view({ all, total = 0, failed = 0 }) {
      list.node.hidden = all.length === 0 && !search.value;
      return [
        all.length ? h("ul", { class: "rows stacked" }, all.map(row)) : empty("No booking has this key."),
        total > all.length && h("p", { class: "soft" }, `These are the first ${all.length} of ${digits(total)}.`),
        failed > 1
          && h("p", null, action({ label: `Retry all ${digits(failed)} that failed`, role: "run", act: retryAll }))
      ];
    },
  });

  /**
   * @param {Record<string, string | number | boolean>} query
   * @param {AbortSignal} [signal]
   * @returns {Promise<{all: Booking[], total: number}>}
   */
  async function some(query, signal) {
    const { data, headers } = await request("GET", jobPath(job, "/bookings"), { query, signal });
    return { all: data, total: Number(headers.get("X-Total-Count")) };
  }

  /** @param {Booking} booking */
  function row(booking) {
    const { key, at, execution, state, error } = booking;
    const who = starter(booking);
    return h("li", { "data-key": key, "data-row": true }, h("b", null, time(at, { seconds: false })),
      h("span", { class: "why" }, h("code", null, key), who && ` by ${who}`, error && ` · ${error}`,
        chosenValues(booking)),
      h("span", { class: "end" },
        execution ? h("a", { href: executionAddress(job, execution) }, `execution ${execution}: ${state}`)
          : state === "waiting" ? action({
              label: "Cancel",
              name: `Cancel the booking ${key}`,
              role: "run",
              class: "small",
              act: () => cancel(key)
            })
          : state === "held"
          ? [badge(state), " ", heldButtons(booking, list.refresh)]
          : state,
        (state === "failed" || state === "lost") && [
          " ",
          action(
            { label: "Retry", name: `Retry the booking ${key}`, role: "run", class: "small", act: () => retry(key) })
        ]));
  }

  /** @param {string} key */
  async function retry(key) {
    const changed = valueLines("Parameters to change");
    await ask(`Retry the booking ${key}?`, [h("p", null, again("The booking runs")), changed.node],
      { does: "Retry", act: async () => startOnce(`${path(key)}/retry`, changed.values()) });
    await list.refresh();
  }

  async function retryAll() {
    await (await import("../executions/repair.js")).retryAll([], h("p", null, again("The bookings run")), [job]);
    await list.refresh();
  }

  /** @param {string} key */
  async function cancel(key) {
    if (!(await confirm(`Cancel the booking ${key}?`, "The booking will not run.", "Cancel the booking",
          { danger: true, stay: "Go back" }))) {
      return;
    }
    await request("DELETE", path(key));
    await list.refresh();
  }

  list.node.querySelector(".tools")?.append(search);
  list.node.hidden = true;

  /** follow shows the booking that the address names, as Find links to it. */
  async function follow() {
    const key = page.query.get("booking");
    if (!key || key === search.value) return;
    search.value = key;
    await list.refresh();
    list.node.scrollIntoView({ block: "center" });
  }
  addEventListener("hashchange", follow, { signal: page.signal });
  follow();
  return list;
}
