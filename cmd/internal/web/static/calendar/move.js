// Moving several jobs to other times together, with undo.

import {get, post, request} from "../api.js";
import {openDialog} from "../dialog.js";
import {h, show} from "../dom.js";
import {labelled} from "../form.js";
import {team} from "../navigation.js";
import {action, undoable} from "../parts.js";
import {clock, plural, zone} from "../time.js";

/** @typedef {import("../../api").Move} Move */
/** @typedef {import("../../api").Moved} Moved */

/** most is how many jobs of a minute the dialog offers. */
const most = 1000;

/**
 * move changes schedules, and offers to undo that.
 * @param {readonly Move[]} moves
 * @param {() => void} changed is called after the move and after an undo
 */
export async function move(moves, changed) {
  const jobs = plural(moves.length, "job");
  await post("v1/jobs:move", { moves: moves.map(({ job, from, to }) => ({ job, from, to })) });
  undoable(`${jobs} moved.`, async () => {
    await post("v1/jobs:move", { moves: moves.map(({ job, from, to }) => ({ job, from: to, to: from })) });
    changed();
    return `${jobs} moved back.`;
  });
  changed();
}

/**
 * cautions are the side effects of moves, from a dry run.
 * @param {readonly Move[]} moves
 */
export function cautions(moves) {
  /** @param {(move: Move) => unknown} is @param {string} one @param {string} many */
  const say = (is, one, many) => {
    const n = moves.filter(is).length;
    return n > 0 && h("li", null, plural(n, `job ${one}`, `jobs ${many}`));
  };
  const all = [
    say((m) => m.once === "repeats", "was just due, and will run again at its new time.",
      "were just due, and will run again at their new times."),
    say((m) => m.skipped, "was already due today, so a pause will skip its new time once.",
      "were already due today, so pauses will skip their new times once."),
    say((m) => m.once === "skips", "will skip its next due time, because the new time has passed.",
      "will skip their next due times, because the new times have passed."),
    say((m) => m.scope, "is defined in a file. Change the file too, or the next apply moves the job back.",
      "are defined in files. Change the files too, or the next apply moves the jobs back."),
  ].filter(Boolean);
  return all.length > 0 && h("ul", { class: "mistakes odd" }, all);
}

/**
 * moveMinute asks where the jobs of a minute should go, previews the result, and moves them.
 * @param {Date} at
 * @param {Record<string, unknown>} filter of the calendar
 * @param {() => void} changed
 */
export async function moveMinute(at, filter, changed) {
  const inZone = zone.of();
  /** @param {Date | number | string} time */
  const shown = (time) => clock(new Date(time), inZone, false);
  /** @type {import("../../api").Upcoming} */
  const due = await get("v1/upcoming", {
    ...filter,
    scope: team(),
    from: at.toISOString(),
    to: new Date(at.getTime() + 60_000).toISOString(),
    step: "1m",
    names: most
  });
  const names = [...due.buckets[0]?.jobs ?? []].sort();
  const chosen = new Set(names);
  /** @type {Moved | null} null: not known for the current choice */
  let plan = null;
  let trouble = "";
  /** @type {AbortController | null} */
  let asked = null;

  const [first, last] = [0, 59].map(
    (minutes) =>
      h("input", { type: "time", required: true, value: shown(at.getTime() + minutes * 60_000), oninput: preview }));
  const list = h("div", { class: "moved", tabindex: -1 });
  const notes = h("div", { role: "status" });
  const footer = h("footer", null);
  let close = () => {};

  /** later is the number of minutes from one time of day to another, from 0 to a day. */
  const later = (/** @type {string} */ from, /** @type {string} */ to) =>
    ((Date.parse(`1970-01-02T${to}Z`) - Date.parse(`1970-01-01T${from}Z`)) / 60_000) % 1440;
  const shift = () => ((later(shown(at), first.value) + 720) % 1440) - 720; // the nearer way

  async function preview() {
    asked?.abort();
    const mine = new AbortController();
    asked = mine;
    [plan, trouble] = [
      null,
      !first.value || !last.value ? "Enter both times."
        : later(first.value, last.value) > 720
        ? "The last start is before the first."
        : ""
    ];
    draw();
    if (trouble || chosen.size === 0) return;
    try {
      const body = {
        jobs: names.filter((name) => chosen.has(name)),
        by_minutes: shift(),
        spread_minutes: later(first.value, last.value)
      };
      const { data } = await request("POST", "v1/jobs:move", { query: { dry_run: true }, body, signal: mine.signal });
      if (mine === asked) plan = data;
    } catch (error) {
      if (mine === asked) trouble = /** @type {Error} */ (error).message;
    }
    if (mine === asked) draw();
  }

  /** @param {string[]} some @param {string} label */
  const box = (some, label) => h("label", null, h("input", {
    type: "checkbox",
    checked: some.every((name) => chosen.has(name)),
    onchange: (/** @type {Event} */ event) => {
      for (const name of some) chosen[/** @type {HTMLInputElement} */ (event.target).checked ? "add" : "delete"](name);
      preview();
    }
  }),
    label);

  function draw() {
    const moves = plan?.moves ?? [];
    const byJob = new Map(moves.map((one) => [one.job, one]));
    const fixed = new Set(plan?.fixed);
    show(list,
      h("table", null,
        h("thead", null,
          h("tr", null, h("th", null, box(names, "All")), h("th", null, "New schedule"),
            h("th", { class: "right" }, "Starts"))),
        h("tbody", null, names.map((name) => {
          const one = byJob.get(name);
          return h("tr", { "data-key": name }, h("td", null, box([name], name)),
            h("td", { class: "soft" },
              one ? h("code", null, one.to)
                : fixed.has(name)
                ? "cannot be shifted"
                : plan && "unchanged"),
            h("td", { class: "right" },
              one?.next ? h("b", null, shown(one.next)) : plan && h("span", { class: "soft" }, shown(at))));
        }))));
    show(notes, trouble ? h("ul", { class: "mistakes" }, h("li", null, trouble)) : cautions(moves));
    show(footer, h("button", { type: "button", onclick: () => close() }, "Cancel"), action({
      label: moves.length ? `Move ${plural(moves.length, "job")}` : "Move",
      class: "primary",
      role: "write",
      not: moves.length ? "" : "There is nothing to move.",
      act: async () => {
        try {
          await move(moves, changed);
          close();
        } catch (error) {
          await preview(); // a job may have changed
          show(notes, h("ul", { class: "mistakes" }, h("li", null, /** @type {Error} */ (error).message)));
        }
      }
    }));
  }

  const title = `Move the jobs that start at ${shown(at)}`;
  preview();
  openDialog(title, (done) => {
    close = done;
    return [
      h("h2", null, title),
      h("p", { class: "soft" }, "The jobs are spread evenly between these times, and still run on the same days.",
        names.length === most && ` These are the first ${plural(most, "job")}.`),
      h("div", { class: "bar" }, labelled("First start", first), labelled("Last start", last)), list, notes, footer
    ];
  }, "moving");
}
