// Actions that several pages offer: running a job by hand, and describing and ending pauses.

import {pathOf, post, request} from "./api.js";
import {h} from "./dom.js";
import {action, editAddress, period, time, undoable} from "./parts.js";
import {cluster, loadOverview} from "./state.js";

/**
 * run opens the dialog that starts a job, and loads its code only then.
 * @param {string} job
 * @param {string | import("../api").Cure} [again] an execution, an item or a cure, whose date and values are filled in
 * @returns {Promise<string>} the execution; "" if none was started, or the answer does not name it
 */
export const run = async (job, again) => (await import("./run.js")).askToRun(job, again);

/**
 * resumeButton ends a pause. It asks first, since that may start many jobs at once.
 * @param {string} pause empty: the pause of the whole schedule
 */
export const resumeButton = (pause) => action({
  label: "Resume",
  name: pause ? `Resume ${pause}` : undefined,
  role: "write",
  scope: pause ? undefined : "*",
  class: "small",
  act: async () => (await import("./resume.js")).resume(pause),
});

/** @typedef {import("../api").Window} Window */

/**
 * sharedPauses are the pauses in force that concern every page, the widest first. Those that Orrery wrote for one job
 * do not.
 */
export const sharedPauses = () => cluster.overview?.pauses?.filter((window) => !window.job) ?? [];

/**
 * pauseText says what a window does, and when.
 * @param {Window} window
 * @returns {import("./dom.js").Child}
 */
export function pauseText(window) {
  const [first, last] =
    [window.from, window.last].map((at) => time(at, { seconds: Date.parse(at ?? "") % 60_000 !== 0 }));
  switch (window.cause) {
    case "failures":
      return "Paused after too many failures, until an execution succeeds";
    case "skip":
      if (window.from === window.last) return ["Skips ", first];
      return window.active ? ["Skips all due times up to ", last] : ["Skips all due times from ", first, " to ", last];
    case "disable":
      return ["Disabled ", period(window)];
  }
  return [window.active ? "Paused " : "Will be paused ", period(window)];
}

/**
 * pauseButton ends a window that is in force, or takes back a skip that is still ahead.
 * @param {Window} window
 */
export const pauseButton = ({pause, active, cause}) => (active ? resumeButton(pause) : cause === "skip" && action({
  label: "Do not skip",
  name: `Do not skip: delete ${pause}`,
  role: "write",
  class: "small",
  act: () => request("DELETE", pathOf("pause", pause)),
}));

/**
 * pauseNotice says whom a pause holds and when, and offers to end it.
 * @param {Window} window
 */
export const pauseNotice = (window) => [h("b", null, pauseText(window), !window.job && ": "),
  !window.job && window.whom, " (", h("a", {href: editAddress("pause", window.pause)}, window.pause),
  window.by && window.by !== "anonymous" && `, by ${window.by}`, "). ", pauseButton(window)];

/** resumeChanges allows changes of jobs again. */
export async function resumeChanges() {
  await post("v1/unpause");
  undoable("Jobs can be changed again.", async () => {
    await post("v1/pause");
    await loadOverview();
    return "Job changes are paused again.";
  });
  await loadOverview();
}
