// What a chain's graph shows: one column of its history, or the date that finish_by is about.

import {dateName} from "../days.js";
import {when} from "../time.js";

/** @typedef {import("../../api").Chain} Chain */
/** @typedef {import("../../api").ChainRuns} Grid */
/** @typedef {{key: string, label: string, date?: string, run?: import("../../api").ChainRun}} Choice */
/**
 * @typedef {Omit<import("../../api").ChainNode, "state"> & {state: string, took?: number}} Node its state may also be
 * absent, if the job has not run, or unknown
 */
/** @typedef {Omit<Chain, "nodes"> & {nodes: Node[]}} Graph */

/**
 * choices lists what the graph can show, the latest first. A chain without wait_for has one for each of its starts.
 * @param {Chain} chain
 * @param {Grid} grid
 * @returns {Choice[]}
 */
export function choices({finish}, grid) {
  /** @type {Choice[]} */
  const all = grid.runs.map((run) => {
    const date = run.date ?? Object.values(run.executions)[0]?.date;
    const label = [date && dateName(date), !run.date && `started ${when(new Date(run.at))}`].filter(Boolean).join(", ");
    return { key: run.date ?? run.root, label, date, run };
  });
  const promised = finish?.date;
  if (promised && !all.some(({ date }) => date === promised)) {
    all.unshift({ key: promised, label: dateName(promised), date: promised });
  }
  return all;
}

/**
 * choose returns the user's choice while it is listed, else the date that is late, else the latest that has begun.
 * @param {Choice[]} all
 * @param {string} wanted a key or a date; "": none
 * @param {Chain} chain
 * @returns {Choice | undefined}
 */
export function choose(all, wanted, {finish}) {
  const chosen = all.find(({ key, date }) => key === wanted || date === wanted);
  const late = all.find(({ date }) => finish?.late && date === finish.date);
  return chosen ?? late ?? all.find(({ run }) => run) ?? all[0];
}

/**
 * isForgotten reports whether a run is older than the history of a job.
 * @param {import("../../api").ChainRow} row
 * @param {import("../../api").ChainRun} run
 */
export const isForgotten = (row, run) => Date.parse(run.at) < Date.parse(row.since ?? "");

/**
 * graphOf returns a chain without anything of other dates.
 * @param {Chain} chain
 * @param {Grid} grid
 * @param {Choice} [choice]
 * @returns {Graph}
 */
export function graphOf(chain, grid, choice) {
  const finish = chain.finish?.date === choice?.date ? chain.finish : undefined;
  const run = choice?.run;
  const nodes = chain.nodes.map((node) => {
    const row = grid.jobs.find(({ name }) => name === node.name);
    const cell = run?.executions[node.name];
    const unknown = !row || (run && isForgotten(row, run));
    return {
      ...node,
      state: cell?.state ?? (unknown ? "unknown" : "absent"),
      at: cell?.at,
      took: cell?.took,
      latest_start: finish && cell?.state !== "succeeded" ? node.latest_start : undefined,
      critical: Boolean(finish) && node.critical,
    };
  });
  return {...chain, nodes, finish };
}
