// The items of a job: where its list comes from, and the field that chooses some for a run.

import {get} from "../api.js";
import {h} from "../dom.js";
import {labelled} from "../form.js";

/** @typedef {import("../../api").Execution} Execution */
/** @typedef {import("../../api").Job} Job */

/**
 * listSource returns the path in a job's each; "" if it has none.
 * @param {Job} job
 * @returns {string}
 */
const listSource = (job) => /** @type {any} */ (Object.values(job.each ?? {})[0])?.from ?? "";

/**
 * listParents returns the jobs that may hand a job its list; none if a run by hand has that too.
 * @param {Job} job
 */
export function listParents(job) {
  const path = listSource(job);
  const [first] = path.split(".");
  const isParam = Object.hasOwn(job.params ?? {}, first) && first !== Object.keys(job.each ?? {})[0];
  if (!path || isParam) return [];
  const parents = job.needs?.map((need) => need.job) ?? [job.parent_job].filter(Boolean);
  const named = parents.filter((name) => `${path}.`.startsWith(`${name}.`));
  return named.length ? named : parents;
}

/**
 * describePace returns phrases for parallel and stop_after.
 * @param {Job} job
 */
export function describePace({canary = [], parallel, stop_after: failures, stop_after_percent: percent}) {
  return [
    parallel && `${canary.length ? "first " : ""}${[...canary, parallel].join(", then ")} at a time`,
    failures && `stops once ${failures} ${failures === 1 ? "has" : "have"} failed`,
    percent && `stops once ${percent}% have failed`,
  ].filter(Boolean);
}

/**
 * describeFanOut returns a phrase for each key that makes a job fan out; none if it does not.
 * @param {Job} job
 */
export function describeFanOut(job) {
  const { each } = job;
  if (!each) return describePace(job);
  const from = listSource(job) && ` of ${listSource(job)}`;
  const items = typeof each === "number" ? `in ${each} shards` : `for each ${Object.keys(each)[0]}${from}`;
  return [items, ...describePace(job)];
}

/**
 * formerItems returns the items that a new run must be given to repeat an execution; none if it finds them by itself,
 * or if the execution never got them.
 * @param {Job} job
 * @param {Execution} [x]
 * @returns {Promise<string[]>}
 */
export async function formerItems(job, x) {
  if (x?.chosen_items) return x.chosen_items;
  if (!x?.progress || (!x.part_of_list && listParents(job).length === 0)) return [];
  /** @type {Execution[]} */
  const all = await get(`v1/executions/${x.group}/items`, { all: true, output_size_limit: 1 });
  const wanted = all.filter(({ item_state: state }) => state !== "awaited" && state !== "skipped");
  return wanted.sort((a, b) => (a.index ?? 0) - (b.index ?? 0)).map(({ item = "" }) => item);
}

/**
 * itemField makes the field for the items of a run. It is required if the list comes from another job.
 * @param {Job} job
 * @param {string[]} former are filled in
 */
export function itemField(job, former) {
  const required = listParents(job).length > 0;
  const field = h("textarea", { rows: 4, spellcheck: "false", required, value: former.join("\n") });
  const untouched = field.value;
  const noun = job.each ? "Items" : "Members";
  const control = h("div", { class: "params" }, labelled(`${noun}, one on each line`, field));
  const optional = () =>
    h("details", { open: former.length > 0 }, h("summary", null, `Only some ${noun.toLowerCase()}`), control);
  const hasChoice = describeFanOut(job).length > 0 || job.targets === "all" || former.length > 0;
  return {
    node: hasChoice && (required ? control : optional()),
    /** values returns none for the job's whole list. It throws if a run would not have that. */
    values() {
      // A former item may have line breaks.
      const items =
        field.value === untouched ? former : field.value.split("\n").map((line) => line.trim()).filter(Boolean);
      if (required && items.length === 0) throw new Error("Expected at least one item.");
      return items;
    },
  };
}
