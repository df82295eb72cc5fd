// Ending a pause: what it has held back, and whether that runs.

import {get, pathOf, post} from "./api.js";
import {toast} from "./dialog.js";
import {h} from "./dom.js";
import {ask, choice, mistakes} from "./form.js";
import {jobTable, time} from "./parts.js";
import {loadOverview} from "./state.js";
import {digits, plural} from "./time.js";

/** @typedef {import("../api").Held} Held */

/**
 * heldJobs lists the due times in a pause by job.
 * @param {Held} held
 */
export const heldJobs = (held) => jobTable(["Job", "First due", "Due", "Will run"],
  held.jobs.map(
    (one) => [one.job, time(one.first), digits(one.due),
      one.paused_by ? `held by ${one.paused_by}` : digits(one.runs)]),
  held.all_jobs);

/**
 * heldWarnings names the due times in a pause that will not run at its end: those that are too old, and those that
 * another pause holds.
 * @param {Held} held
 */
export const heldWarnings = ({lost, still_held: still, schedule_paused: all}) => mistakes(
  [
    still
      && `${all ? "The pause of the whole schedule" : "Another pause"} still holds ` +
        `${plural(still, "due time")}. Whether they run is decided when that pause ends.`,
    lost && `${plural(lost, "due time")} will be skipped for being older than misfire_window.`,
  ].filter(Boolean),
  "odd");

/**
 * heldRuns is both.
 * @param {Held} held
 */
export const heldRuns = (held) => [heldJobs(held), heldWarnings(held)];

/**
 * resume shows what was missed, asks whether it runs, and ends the pause's current window.
 * @param {string} pause empty: the pause of the whole schedule
 */
export async function resume(pause) {
  /** @type {Held} */
  const held = await get(pause ? pathOf("pause", pause, "/held") : "v1/schedule/held");
  let missed = "";
  const choices = [
    ["", `As configured: ${plural(held.runs, "execution")}`], ["skip", "Skip them"], ["once", "Run each job once"],
    ["all", "Run them all"]
  ];
  const radios = choices.map(
    ([value, label]) => choice(h("input", {
      type: "radio",
      name: "missed",
      checked: !value,
      onchange: () => {
        missed = value;
      }
    }),
      label));
  const question = held.due !== 0 && [
    h("p", null, `${plural(held.all_jobs, "job")} missed ${plural(held.due, "due time")}.`),
    heldRuns(held),
    h("fieldset", { "aria-label": "Missed due times" }, radios),
  ];
  async function act() {
    await post(pause ? pathOf("pause", pause, "/end") : "v1/schedule/resume", undefined, { missed });
    if (pause) toast(`The pause “${pause}” has ended.`);
    await loadOverview();
  }
  const title = pause ? `End the pause “${pause}”?` : "Resume the schedule?";
  await ask(title, question || h("p", null, "No due time was missed."), { does: "Resume", act });
}
