// Repairing an execution: running it again within its chain, or marking it as done.

import {get, request} from "../api.js";
import {confirm, toast} from "../dialog.js";
import {h} from "../dom.js";
import {ask} from "../form.js";
import {go, stays} from "../navigation.js";
import {valueLines} from "../params.js";
import {plural} from "../time.js";
import {warnings} from "./cut.js";

/** @typedef {import("../../api").Execution} Execution */
/** @typedef {import("../../api").Attention} Attention */

/**
 * repair sends the request, and opens the execution that it makes. With stay, or if the user has left the page,
 * it follows the execution in a message.
 * @param {Execution} x
 * @param {"retry" | "done"} how
 * @param {Record<string, string>} [values]
 * @param {boolean} [stay]
 */
async function repair(x, how, values, stay) {
  const stayed = stays();
  const { headers } = await request("POST", `v1/executions/${x.group}/${how}`, { body: values });
  const id = headers.get("X-Orrery-Execution") ?? "";
  if (stay || !stayed()) (await import("../run.js")).follow(x.job_name, id);
  else go(`#/executions/${id}`);
  for (const warning of warnings(headers)) toast(`Warning: ${warning}`, "bad", { stays: true });
}

/**
 * retry asks, and runs again what did not succeed. The parameters of a failed execution can be changed.
 * @param {readonly Execution[]} parts of one execution
 * @param {{stay?: boolean}} [o] stay: on the open page
 */
export function retry(parts, o = {}) {
  const [x] = parts;
  const left = parts.filter((part) => part.state !== "succeeded").length;
  const what = left === 0 ? "The jobs after it that did not succeed run again"
    : x.progress
    ? `Only the ${plural(x.progress.total - x.progress.succeeded, x.progress.of)} that did not succeed will run again`
    : parts.length > 1
    ? `It runs again on ${left} of ${parts.length} members`
    : "It runs again";
  const changed =
    left > 0 && (Boolean(x.values?.length) || x.reason === "parameters") && valueLines("Parameters to change");
  return ask(`Retry execution ${x.group} of ${x.job_name}?`,
    [
      h("p", null,
        `${what}, with the same parameters and date, and today’s definition. ` +
          "Jobs that wait for a success then follow."),
      changed && changed.node
    ],
    { does: "Retry", act: async () => repair(x, "retry", changed ? changed.values() : undefined, o.stay) });
}

/**
 * retryAll asks, and retries executions in their order. One that is refused does not keep the others from it.
 * @param {readonly number[]} ids
 * @param {import("../dom.js").Child} [which] describes them
 * @param {() => Promise<number[]>} [undone] those that still need it, once the user has agreed
 * @returns {Promise<boolean>} false if the user declined
 */
export async function retryAll(ids, which, undone) {
  if (!(await confirm(`Retry ${plural(ids.length, "execution")}?`,
        [h("p", null, "They run again with the same parameters and dates, and their chains continue."), which],
        "Retry"))) {
    return false;
  }
  const refusals = [];
  const still = await undone?.() ?? ids;
  for (const id of ids) {
    try {
      if (!still.includes(id)) throw new Error("its work is done, under way or dismissed by now");
      await request("POST", `v1/executions/${id}/retry`);
    } catch (error) {
      refusals.push(`${id}: ${/** @type {Error} */ (error).message}`);
    }
  }
  toast(
    [
      `${plural(ids.length - refusals.length, "execution")} retried.`,
      refusals.length > 0 && ` ${refusals.length} refused. ${refusals[0]}`
    ],
    refusals.length ? "bad" : "good");
  return true;
}

/**
 * curedBy returns the executions whose retries cure some entries, oldest first.
 * @param {readonly Attention[]} all
 */
const curedBy = (all) =>
  all.filter(({ cure }) => cure.action === "retry").map(({ cure }) => Number(cure.execution)).sort((a, b) => a - b);

/**
 * retryEntries is retryAll for the cures of some entries. It leaves out those that have ended while it asked.
 * @param {readonly Attention[]} all
 */
export function retryEntries(all) {
  const jobs = [...new Set(all.map((a) => a.job))];
  const undone = async () => curedBy((await Promise.all(jobs.map((job) => get("v1/attention", { job })))).flat());
  const which = all.map(
    ({ cure, cause }) =>
      h("p", null, h("b", null, `${cure.job} ${cure.execution}`), `: ${cause}`, cure.advice && `; ${cure.advice}`));
  return retryAll(curedBy(all), which, undone);
}

/**
 * markDone asks for results, and records a success without running anything.
 * @param {Execution} x
 */
export function markDone(x) {
  const results = valueLines("Results to hand on");
  return ask(`Mark execution ${x.group} of ${x.job_name} as done?`,
    [
      h("p", null, "It counts as a success without running, and jobs that wait for one follow. The record names you."),
      results.node,
    ],
    { does: "Mark as done", act: async () => repair(x, "done", results.values()) });
}
