// The dates that a job's latest backfill has left undone.

import {get, jobPath, Problem} from "../api.js";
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
  const jobs = backfill.open ? [] : backfill.failed_jobs ?? [];
  return (await Promise.all(jobs.map((job) => loadShare(job, signal)))).flat();
}

/**
 * loadShare is loadFailedDates for one job, which may have been deleted since.
 * @param {string} job
 * @param {AbortSignal} signal
 */
async function loadShare(job, signal) {
  try {
    /** @type {[Backfill, Attention[]]} */
    const [share, entries] =
      await Promise.all([get(jobPath(job, "/backfill"), null, signal), get("v1/attention", { job }, signal)]);
    return entries.filter(({ cure, date = "" }) => cure.action === "retry" && share.failed_dates?.includes(date));
  } catch (error) {
    if (error instanceof Problem && error.status === 404) return [];
    throw error;
  }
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
