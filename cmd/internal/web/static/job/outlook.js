// What changes a job's runs for a while: pauses and backfills, and the actions that make them.

import {pauseNotice, pauseText, sharedPauses} from "../actions.js";
import {get, jobPath, pathOf, post, request} from "../api.js";
import {addDays, instantOf} from "../days.js";
import {loadDefaults} from "../defaults.js";
import {h} from "../dom.js";
import {ask, choice, labelled} from "../form.js";
import {touches} from "../live.js";
import {panel} from "../panel.js";
import {paramFields} from "../params.js";
import {action, jobAddress, notStartable, time, undoable} from "../parts.js";
import {fields, plural, zone, zoneName} from "../time.js";
import {zoneOf} from "./due.js";
import {failedDates, loadFailedDates} from "./failed.js";

/** @typedef {import("../../api").Job} Job */
/** @typedef {import("../../api").BackfillJob} Backfill */

/**
 * outlook shows a job's warnings, its pauses and its backfill. The pause in the frame's bar is not repeated.
 * @param {import("../navigation.js").Page} page
 * @param {string} name
 */
export function outlook(page, name) {
  let watched = [name];
  return panel({
    signal: page.signal,
    class: "outlook",
    when: (digest) => digest.cluster || watched.some((job) => touches(digest, job)),
    async load(signal) {
      /** @type {[import("../../api").Outlook, Backfill]} */
      const [ahead, latest] = await Promise.all(
        [get(jobPath(name, "/outlook"), null, signal), get(jobPath(name, "/backfill"), null, signal)]);
      watched = [name, ...latest.jobs ?? []];
      return {...ahead, failed: await loadFailedDates(latest, signal) };
    },
    view({ warnings, pauses, backfill, failed }) {
      const own = pauses.filter((window) => window.pause !== sharedPauses()[0]?.pause);
      return [
        warnings.map(
          (warning) =>
            h("p", { class: "banner amber" }, warning, " ", h("a", { href: "#/calendar" }, "See the calendars"))),
        own.map((window) => h("p", { class: `banner ${window.active ? "amber" : ""}`, "data-key": window.pause },
                  pauseNotice(window))),
        backfill && backfill.waiting + backfill.running > 0 && progress(backfill),
        failed.length > 0 && failedDates(failed),
      ];
    },
  });
}

/**
 * dueActions are the buttons below a job's due times.
 * @param {Job} job
 * @param {boolean} due it has due times ahead
 */
export function dueActions(job, due) {
  const not = due ? "" : "The job is not due.";
  return h("div", { class: "due-actions" },
    action({ label: "Skip next", role: "write", class: "small", not, act: () => pause(job.name, "/skip") }),
    action({ label: "Disable until…", role: "write", class: "small", not, act: () => disableUntil(job) }),
    action({ label: "Backfill…", role: "run", class: "small", not: notStartable(job), act: () => backfill(job) }));
}

/**
 * pause writes a pause of one job, and offers to undo that.
 * @param {string} name
 * @param {"/skip" | "/pause"} route
 * @param {string} [until] an instant
 */
async function pause(name, route, until) {
  /** @type {import("../../api").NamedView} */
  const made = await post(jobPath(name, route), undefined, { until });
  undoable([`${name}: `, made.window ? pauseText(made.window) : "The due time has passed", "."], async () => {
    await request("DELETE", pathOf("pause", made.name));
    return `The pause “${made.name}” is deleted.`;
  });
}

/** @param {Job} job */
function disableUntil(job) {
  const until = h("input",
    { type: "datetime-local", required: true, value: `${addDays(fields(Date.now(), zone.of()).date, 1)}T00:00` });
  ask(`Disable ${job.name} for a while`,
    [
      h("p", null, "Due times until then are skipped. The job can still be run by hand."),
      h("div", { class: "bar" }, labelled(`Until, in ${zoneName(zone.of())}`, until)),
    ],
    { does: "Disable", act: () => pause(job.name, "/pause", instantOf(until.value, zone.of()).toISOString()) });
}

/** @param {Job} job */
async function backfill(job) {
  const defaults = await loadDefaults();
  const today = fields(Date.now(), zoneOf(job)).date;
  const [from, to] = [-7, -1].map((days) => h("input", { type: "date", required: true, value: addDays(today, days) }));
  const parallel = h("input", { type: "number", required: true, min: 1, value: defaults.backfill_parallel });
  const latestFirst = h("input", { type: "checkbox" });
  const params = paramFields(job);
  const others = (job.wait_for ?? []).map((need) => h("input", { type: "checkbox", name: need.job }));
  /** @returns {Promise<Backfill[]>} */
  const send = (/** @type {boolean} */ dry) => post("v1/backfills", {
    jobs: [...others.filter((box) => box.checked).map((box) => box.name), job.name],
    from: from.value,
    to: to.value,
    parallel: Number(parallel.value),
    latest_first: latestFirst.checked,
    params: params.values(),
  },
    { dry_run: dry });
  ask(`Backfill ${job.name}`,
    [
      h("p", null, "Runs the job for past dates, with the current definition. Scheduled executions have priority."),
      h("div", { class: "bar" }, labelled("First date", from), labelled("Last date", to),
        labelled("In parallel", parallel)),
      params.node,
      h("fieldset", { "aria-label": "Options" }, choice(latestFirst, "Latest first"),
        others.map((box) => choice(box, `Also backfill ${box.name}, and wait for it`))),
    ],
    {
      does: "Backfill",
      act: () => send(false),
      preview: async () => (await send(true))
        .map((one) => h("p", null, h("b", null, `${plural(one.total, "execution")} of ${one.job}`), ", due ",
               time(one.first, { seconds: false }), one.total > 1 && [" to ", time(one.last, { seconds: false })])),
    });
}

/** @param {Backfill} backfill */
function progress({ job, total, waiting, running, failed }) {
  const ended = total - waiting - running;
  function cancel() {
    const also = h("input", { type: "checkbox" });
    ask(`Cancel the backfill of ${job}?`,
      [
        h("p", null, "Waiting executions will not start."),
        h("fieldset", { "aria-label": "Options" }, choice(also, "Also stop the running ones"))
      ],
      {
        does: "Cancel the backfill",
        stay: "Go back",
        act: () => request("DELETE", jobPath(job, "/backfill"), { query: { running: also.checked } })
      });
  }
  return h("p", { class: "banner backfill", "data-key": "backfill" },
    h("span", null, h("a", { href: jobAddress(job, "?cause=backfill") }, "Backfill"), `: ${ended} of ${total} ended`,
      failed > 0 && h("b", { class: "bad" }, `, ${failed} failed`), `, ${running} running`),
    h("progress", { max: total, value: ended, "aria-label": "Backfill" }),
    action({ label: "Cancel…", name: "Cancel the backfill…", role: "run", class: "small", act: cancel }));
}
