// Repairing an execution: running it again within its chain, or marking it as done.

import { request } from "../api.js";
import { h } from "../dom.js";
import { ask } from "../form.js";
import { go } from "../navigation.js";
import { valueLines } from "../params.js";

/** @typedef {import("../../api").Execution} Execution */

/**
 * repair sends the request, and opens the execution that it makes.
 * @param {Execution} x
 * @param {"retry" | "done"} how
 * @param {Record<string, string>} [results]
 */
async function repair(x, how, results) {
  const { headers } = await request("POST", `v1/executions/${x.group}/${how}`, { body: results });
  go(`#/executions/${headers.get("X-Orrery-Execution")}`);
}

/**
 * retry asks, and runs again what did not succeed.
 * @param {readonly Execution[]} parts of one execution
 */
export function retry(parts) {
  const [x] = parts;
  const left = parts.filter((part) => part.state !== "succeeded").length;
  const what = left === 0 ? "The jobs after it that did not succeed run again" : parts.length > 1 ? `It runs again on ${left} of ${parts.length} members` : "It runs again";
  return ask(`Retry execution ${x.group} of ${x.job_name}?`, h("p", null, `${what}, with the same parameters and date, and today’s definition. Jobs that wait for a success then follow.`),
    { does: "Retry", act: () => repair(x, "retry") });
}

/**
 * markDone asks for results, and records a success without running anything.
 * @param {Execution} x
 */
export function markDone(x) {
  const results = valueLines("Results to hand on");
  return ask(`Mark execution ${x.group} of ${x.job_name} as done?`, [
    h("p", null, "It counts as a success without running, and jobs that wait for one follow. The record names you."),
    results.node,
  ], { does: "Mark as done", act: async () => repair(x, "done", results.values()) });
}
