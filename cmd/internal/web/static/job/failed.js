// The dates that a job's latest backfill has left undone.

import {get, jobPath} from "../api.js";
import {h} from "../dom.js";
import {action} from "../parts.js";
import {plural} from "../time.js";

/** @typedef {import("../../api").Attention} Attention */
/** @typedef {import("../../api").BackfillJob} Backfill */

/** named is how many dates the banner names; its dialog has all. */
const named = 12;

/**
 * loadFailedDates returns what an ended backfill has left to retry, also in the jobs that follow. A backfill keeps its
 * failed dates after their repair, so only those count that still need attention.
 * @param {Backfill} backfill
 * @param {AbortSignal} signal
 * @returns {Promise<Attention[]>}
 */
export async function loadFailedDates(backfill, signal) {
  if (!backfill.id || backfill.open) return [];
  /** @type {Attention[]} */
  const all = await get("v1/attention", { job: backfill.job }, signal);
  const entries = all.filter(({ job, cure }) => cure.action === "retry" && backfill.jobs?.includes(job));
  const jobs = [...new Set(entries.map(({ job }) => job))];
  /** @type {Backfill[]} */
  const shares = await Promise.all(jobs.map((job) => get(jobPath(job, "/backfill"), null, signal)));
  return entries.filter(({ job, date = "" }) => shares[jobs.indexOf(job)].failed_dates?.includes(date));
}

/**
 * failedDates names the dates, and offers to retry exactly those.
 * @param {readonly Attention[]} entries
 */
export function failedDates(entries) {
  const dates = [...new Set(entries.map(({ date }) => date))].sort();
  const retry = async () => (await import("../executions/repair.js")).retryEntries(entries);
  return h("p", { class: "banner amber backfill", "data-key": "failed-dates" },
    h("span", null, `The backfill failed for ${plural(dates.length, "date")}: ${dates.slice(0, named).join(", ")}`,
      dates.length > named && ` and ${dates.length - named} more`),
    action({ label: "Retry these dates…", role: "run", class: "small", act: retry }));
}
