// The last runs of a job, and how long they took.

import {h, s} from "../dom.js";
import {executionAddress, grouped, isBad, isOpen, reasonText, stateLabel, took} from "../parts.js";
import {instant, span, when} from "../time.js";

/** @typedef {import("../../api").Execution} Execution */
/**
 * @typedef {{id: string, state: string, why: string, at: Date | null, took: number}} Run at: its end, or else its
 * start; took: seconds, so far if it is running
 */

/** ran are the states of executions that have started. */
export const ran = "running,backoff,cancelling,succeeded,failed,lost,cancelled";

/** worst orders states: the first one that any part has is the state of the run. */
const worst = ["running", "cancelling", "backoff", "lost", "failed", "cancelled", "succeeded"];

/**
 * runsOf merges the parts of each execution into one run.
 * @param {readonly Execution[]} executions the latest first
 * @returns {Run[]}
 */
export function runsOf(executions) {
  return [...grouped(executions, (x) => x.group).values()].map((parts) => {
    const [first] = [...parts].sort((a, b) => worst.indexOf(a.state) - worst.indexOf(b.state));
    return {
      id: String(first.group),
      state: first.state,
      why: reasonText(first),
      at: instant(first.finished_at) ?? instant(first.started_at),
      took: Math.max(...parts.map(took))
    };
  });
}

/**
 * chart draws a bar for each run's duration, the latest on the right.
 * @param {readonly Run[]} runs the latest first; at least one
 * @param {string} job
 */
export function chart(runs, job) {
  const ended =
    runs.filter((run) => run.state === "succeeded" || run.state === "failed")
      .map((run) => run.took)
      .sort((a, b) => a - b);
  const longest = Math.max(...runs.map((run) => run.took), 0.001);
  const median = ended.length ? (ended[(ended.length - 1) >> 1] + ended[ended.length >> 1]) / 2 : null;
  const [step, height] = [20, 84];
  const failed = runs.filter(isBad).length;
  const closed = runs.filter((run) => !isOpen(run)).length;
  return [
    s("svg", {
      class: "runs",
      viewBox: `0 0 400 ${height + 14}`,
      role: "group",
      "aria-label": `The last ${runs.length} executions: ${failed || "none"} failed`
    },
      median !== null && s("line", {
        x1: 0,
        x2: 400,
        y1: height - (height - 4) * median / longest,
        y2: height - (height - 4) * median / longest
      }),
      [...runs].reverse().map((run, i) => {
        const high = Math.max(4, (height - 4) * run.took / longest);
        const x = 400 - (runs.length - i) * step;
        const caption = `${stateLabel(run.state)[1]}${run.why ? `, ${run.why}` : ""}, ` +
          `${span(run.took)}${run.at ? `, ${when(run.at)}` : ""}`;
        return s("a",
          { href: executionAddress(job, run.id), "aria-label": caption, "data-key": run.id, class: `is-${run.state}` },
          s("title", null, caption), s("rect", { class: "room", x, y: 0, width: step, height: height + 14 }),
          s("rect", { class: "bar", x: x + 2, y: height - high, width: step - 4, height: high, rx: 2 }),
          run.state !== "succeeded"
            && s("text", { x: x + step / 2, y: height + 12, "text-anchor": "middle" }, stateLabel(run.state)[0]));
      })),
    h("dl", { class: "figures-line" },
      (ended.length > 1 ? [["median", median], ["longest", longest]] : [["took", longest]]).map(([name,
        value]) => h("div", null, h("dt", null, name), h("dd", null, span(Number(value))))),
      closed > 0
        && h("div", null, h("dt", null, "failed"), h("dd", { class: failed ? "bad" : "" }, `${failed} of ${closed}`))),
  ];
}
