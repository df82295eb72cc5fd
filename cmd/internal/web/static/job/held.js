// The bookings of a job that a restore holds, page by page, and the buttons that release or discard them.

import {jobPath, post, request} from "../api.js";
import {confirm, toast} from "../dialog.js";
import {h} from "../dom.js";
import {chosenValues, starter} from "../executions/origin.js";
import {touches} from "../live.js";
import {panel} from "../panel.js";
import {action, time} from "../parts.js";
import {digits, plural} from "../time.js";

/** @typedef {import("../../api").Booking} Booking */
/** @typedef {{verb: string, label: string, done: string, one: string, all: string, danger: boolean}} Decision */

/** pageSize is small enough to keep the job's history in sight. */
const pageSize = 10;

/** @type {Decision[]} one and all are the warnings of the confirmations */
const decisions = [
  {
    verb: "release",
    label: "Release",
    done: "released",
    one: "If this booking already ran before the restore, it will run a second time.",
    all: "Any booking that already ran before the restore will run a second time. Discard those bookings first.",
    danger: false
  },
  {
    verb: "discard",
    label: "Discard",
    done: "discarded",
    one: "The booking will not run, even if it never ran before the restore. This cannot be undone.",
    all: "None of the bookings will run, even if they never ran before the restore. This cannot be undone.",
    danger: true
  },
];

/**
 * heldButtons release or discard one held booking.
 * @param {Booking} booking
 * @param {() => Promise<void>} refresh is called afterwards
 */
export function heldButtons({job, key}, refresh) {
  /** @param {Decision} decision */
  async function settle({ verb, label, done, one, danger }) {
    if (!(await confirm(`${label} the booking ${key}?`, one, label, { danger }))) return;
    await post(jobPath(job, `/bookings:${verb}`), undefined, { key }).finally(refresh);
    toast(`${key} is ${done}.`);
  }
  const buttons = decisions.map((decision) => action({
    label: decision.label,
    name: `${decision.label} the booking ${key}`,
    role: "run",
    class: "small",
    act: () => settle(decision)
  }));
  return h("span", { class: "decisions" }, buttons);
}

/**
 * heldBookings is hidden, and requests nothing, until expect says that the job has some.
 * @param {import("../navigation.js").Page} page
 * @param {string} job
 */
export function heldBookings(page, job) {
  let expected = false;
  /** @type {Booking[]} the last booking of each page before the open one */
  const passed = [];
  /** @type {ReturnType<typeof panel>} */
  const list = panel({
    title: "Held bookings",
    signal: page.signal,
    class: "held-bookings",
    when: (digest) => expected && touches(digest, job),
    load: async (signal) => (expected ? read(signal) : { all: [], total: 0 }),
    tools: ({ total }) => total > 1
      && decisions.map(
        (decision) => action(
          { label: `${decision.label} all…`, role: "run", class: "small", act: () => settleAll(decision, total) })),
    view({ all, total }) {
      list.node.hidden = all.length === 0;
      return [
        h("ul", { class: "rows" }, all.slice(0, pageSize).map(row)),
        (passed.length > 0 || all.length > pageSize)
          && h("p", { class: "pager" },
            h("span", { class: "soft" }, `Page ${passed.length + 1} · ${digits(total)} held`),
            turn("Earlier", passed.length > 0, () => passed.pop()),
            turn("Later", all.length > pageSize, () => passed.push(all[pageSize - 1])))
      ];
    },
  });
  list.node.hidden = true;

  /**
   * read returns the open page, and the first booking of the next. It goes back from a page that has become empty.
   * @param {AbortSignal} signal
   * @returns {Promise<{all: Booking[], total: number}>}
   */
  async function read(signal) {
    for (;; passed.pop()) {
      const last = passed.at(-1);
      const query = { held: true, limit: pageSize + 1, after: last?.at, after_key: last?.key };
      const { data, headers } = await request("GET", jobPath(job, "/bookings"), { query, signal });
      if (data.length > 0 || !last) return { all: data, total: Number(headers.get("X-Total-Count")) };
    }
  }

  /**
   * @param {string} label
   * @param {boolean} possible
   * @param {() => unknown} move changes the pages that are passed
   */
  function turn(label, possible, move) {
    const act = () => {
      move();
      return list.refresh();
    };
    return action({ label, role: "read", class: "small", not: possible ? "" : "There is no such page.", act });
  }

  /** @param {Booking} booking */
  function row(booking) {
    const who = starter(booking);
    return h("li", { "data-key": booking.key, "data-row": true }, time(booking.at),
      h("span", { class: "why" }, h("code", { class: "key" }, booking.key), who && ` by ${who}`,
        booking.error && ` · ${booking.error}`, chosenValues(booking)),
      heldButtons(booking, list.refresh));
  }

  /**
   * settleAll goes on batch by batch until none is held. Closing its message stops it.
   * @param {Decision} decision
   * @param {number} total
   */
  async function settleAll({ verb, label, done, all, danger }, total) {
    if (!(await confirm(`${label} all ${digits(total)} held bookings of ${job}?`, all, `${label} all`, { danger }))) {
      return;
    }
    let [settled, held] = [0, total];
    const said = () => `${job}: ${plural(settled, "booking")} ${done}${held ? `, ${digits(held)} still held` : ""}.`;
    const progress = toast(said(), "good", { key: `held ${job}`, stays: true });
    try {
      while (held > 0 && !progress.closed.aborted) {
        /** @type {import("../../api").Settled} */
        const batch = await post(jobPath(job, `/bookings:${verb}`));
        settled += batch.settled;
        held = batch.held;
        progress.say(said());
      }
    } finally {
      toast(said(), held ? "bad" : "good", { key: `held ${job}` });
      await list.refresh();
    }
  }

  /** @param {boolean} some the job needs attention for held bookings */
  function expect(some) {
    if (some === expected) return;
    expected = some;
    list.refresh();
  }
  return { node: list.node, redraw: list.redraw, expect };
}
