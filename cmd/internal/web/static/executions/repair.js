// Repairing an execution: running it again within its chain, or marking it as done.

import {get, jobPath, request} from "../api.js";
import {confirm, toast} from "../dialog.js";
import {h} from "../dom.js";
import {ask, mistakes} from "../form.js";
import {go, stays} from "../navigation.js";
import {valueLines} from "../params.js";
import {grouped} from "../parts.js";
import {startOnce} from "../start.js";
import {plural} from "../time.js";
import {warnings} from "./cut.js";
import {unfinished} from "./standing.js";

/** @typedef {import("../../api").Execution} Execution */
/** @typedef {import("../../api").Attention} Attention */

/** named is how many items a dialog names. */
const named = 10;
const largestPage = 500;

/**
 * repair sends the request, and opens the execution that it makes. With stay, or if the user has left the page,
 * it follows the execution in a message.
 * @param {string} job
 * @param {string} path below that of the executions, such as 17/retry
 * @param {unknown} [body]
 * @param {boolean} [stay]
 */
export async function repair(job, path, body, stay) {
  const stayed = stays();
  const { headers } = await startOnce(`v1/executions/${path}`, body);
  const id = headers.get("X-Orrery-Execution") ?? "";
  if (stay || !stayed()) (await import("../run.js")).follow(job, id);
  else go(`#/executions/${id}`);
  for (const warning of warnings(headers)) toast(`Warning: ${warning}`, "bad", { stays: true });
}

/**
 * retried says what a retry runs.
 * @param {readonly Execution[]} parts of one execution
 * @param {number} left how many of them did not succeed
 */
function retried(parts, left) {
  const { progress: p, lacking } = parts[0];
  if (left === 0 && lacking) return `Unless a dependent job needs a retry, the job runs only on ${lacking.join(", ")}`;
  if (left === 0 && p?.away) {
    return `Unless a dependent job needs a retry, the job runs on the ${plural(p.away, "absent member")}`;
  }
  if (left === 0) return "The dependent jobs that did not succeed run again";
  if (p && unfinished(p) > 0) return `Only the ${plural(unfinished(p), p.of)} that did not succeed will run again`;
  if (p?.awaited) return "Only items that have since succeeded in the previous job will run";
  return parts.length > 1 ? `The job runs again on ${left} of ${parts.length} members` : "The job runs again";
}

/**
 * retry asks, and runs again what did not succeed. The parameters of a failed execution can be changed.
 * @param {readonly Execution[]} parts of one execution
 * @param {{stay?: boolean}} [o] stay: on the open page
 */
export function retry(parts, o = {}) {
  const [x] = parts;
  const left = parts.filter((part) => part.state !== "succeeded").length;
  const awaited = x.progress?.awaited ?? 0;
  const changed =
    left > 0 && (Boolean(x.values?.length) || x.reason === "parameters") && valueLines("Parameters to change");
  return ask(`Retry execution ${x.group} of ${x.job_name}?`,
    [
      h("p", null, `${retried(parts, left)}, with the same parameters and date, and the current definition.`,
        (left > 0 || !(x.progress?.away || x.lacking)) && " If it succeeds, the jobs that wait for it start."),
      awaited > 0 && h("p", null, `${plural(awaited, "awaited item")} will run once the previous job is repaired.`),
      changed && changed.node
    ],
    {
      does: "Retry",
      act: async () => repair(x.job_name, `${x.group}/retry`, changed ? changed.values() : undefined, o.stay)
    });
}

/**
 * redo asks, and runs a success again with the results of its parents.
 * @param {Execution} x
 */
export function redo(x) {
  const changed = x.values && valueLines("Parameters to change");
  return ask(`Redo execution ${x.group} of ${x.job_name}?`,
    [
      h("p", null, "The job runs again with the same date and its parents’ results. All jobs after it run again too."),
      changed?.node
    ],
    { does: "Redo", act: async () => repair(x.job_name, `${x.group}/redo`, changed?.values()) });
}

/**
 * retryAll asks, and retries executions in their order, and then the failed bookings of some jobs. The cluster refuses
 * those that would repeat work, which does not keep the others from it. Leaving the page stops the bookings, of which
 * there may be a million.
 * @param {readonly number[]} ids
 * @param {import("../dom.js").Child} [which] describes them
 * @param {readonly string[]} [jobs] whose failed bookings are retried
 * @returns {Promise<boolean>} false if the user declined
 */
export async function retryAll(ids, which, jobs = []) {
  const stayed = stays();
  const all = ids.map((id) => [String(id), `v1/executions/${id}`]);
  for (const job of jobs) {
    for (const { key, execution } of await failedBookings(job)) {
      if (!ids.includes(Number(execution))) all.push([key, jobPath(job, `/bookings/${encodeURIComponent(key)}`)]);
    }
  }
  if (!(await confirm(`Retry ${plural(all.length, "execution")}?`,
        [h("p", null, "They run again with the same parameters and dates, and their chains continue."), which],
        "Retry"))) {
    return false;
  }
  const refusals = [];
  let done = 0;
  for (const [i, [name, path]] of all.entries()) {
    if (i >= ids.length && !stayed()) break;
    try {
      await request("POST", `${path}/retry`, { query: { intent: "finish" } });
      done++;
    } catch (error) {
      refusals.push(`${name}: ${/** @type {Error} */ (error).message}`);
    }
  }
  toast([`${plural(done, "execution")} retried.`, refusals.length > 0 && ` ${refusals.length} refused. ${refusals[0]}`],
    done < all.length ? "bad" : "good");
  return true;
}

/**
 * failedBookings reads all of them before the first retry, since a booking that fails again joins the end of the list.
 * @param {string} job
 */
async function failedBookings(job) {
  /** @type {import("../../api").Booking[]} */
  const all = [];
  for (let after = {};;) {
    const page = await get(jobPath(job, "/bookings"), { failed: true, limit: largestPage, ...after });
    all.push(...page);
    if (page.length < largestPage) return all;
    after = { after: page.at(-1).at, after_key: page.at(-1).key };
  }
}

/**
 * retryEntries is retryAll for the cures of some entries, oldest first.
 * @param {readonly Attention[]} entries of which it takes those whose cure is a retry of an execution or of bookings
 */
export function retryEntries(entries) {
  const retries = entries.filter(({ cure }) => cure.action === "retry");
  const booked = entries.filter(({ cure }) => cure.action === "retry_bookings");
  const byCure = [...grouped(retries, ({ cure }) => cure.execution).values()];
  const all = byCure.map((same) => same.find((a) => a.job === a.cure.job) ?? same[0]); // the others only await it
  const which = [...all, ...booked].map(
    ({ cure, cause }) => h("p", null, h("b", null, `${cure.job} ${cure.execution ?? "bookings"}`), `: ${cause}`,
      cure.advice && `; ${cure.advice}`));
  const ids = all.map(({ cure }) => Number(cure.execution)).sort((a, b) => a - b);
  return retryAll(ids, which, booked.map(({ job }) => job));
}

/**
 * neverStarted warns of the items of an execution that have had no attempt, in it or before it.
 * @param {Execution} x
 */
async function neverStarted(x) {
  if (!x.progress) return null;
  /** @type {Execution[]} */
  const all =
    await get(`v1/executions/${x.group}/items`, { state: "failed,lost,cancelled,skipped", output_size_limit: 1 });
  const never =
    all.filter((one) => one.reason !== "away")
      .filter((one) => !one.attempt && !one.marked && (!one.earlier || one.state === "skipped"));
  if (never.length === 0) return null;
  const names = never.slice(0, named).map(({ item = "" }) => item.slice(0, 60)).join(", ");
  const warning = [
    h("b", null, `${plural(never.length, x.progress.of)} never started, and will not run: `), names,
    never.length > named && ` and ${never.length - named} more`,
    ". To run the rest, first skip the failures or mark them as done one by one, and then retry."
  ];
  return mistakes([warning], "odd");
}

/**
 * markDone asks for results, and records a success without running anything.
 * @param {Execution} x
 */
export async function markDone(x) {
  const results = valueLines("Results for dependent jobs");
  return ask(`Mark execution ${x.group} of ${x.job_name} as done?`,
    [
      h("p", null,
        "The execution counts as a success without running, and dependent jobs start. " +
          "The history records your name."),
      x.approval && x.approval.state !== "approved"
        && mistakes(
          ["Nobody has approved this execution. The audit log will say that you bypassed the approval."], "odd"),
      await neverStarted(x),
      results.node,
    ],
    { does: "Mark as done", act: async () => repair(x.job_name, `${x.group}/done`, results.values()) });
}
