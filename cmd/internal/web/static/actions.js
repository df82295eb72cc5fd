// Actions that several pages offer: running a job by hand, and ending pauses.

import { post } from "./api.js";
import { h } from "./dom.js";
import { action, editAddress, period, undoable } from "./parts.js";
import { loadOverview } from "./state.js";

/**
 * run opens the dialog that starts a job, and loads its code only then.
 * @param {string} job
 * @param {string} [again] an execution whose date and values are filled in
 * @returns {Promise<string>} the execution; "" if none was started, or the answer does not name it
 */
export const run = async (job, again) => (await import("./run.js")).askToRun(job, again);

/**
 * resumeButton ends a pause. It asks first, since that may start many jobs at once.
 * @param {string} pause empty: the pause of the whole schedule
 */
export const resumeButton = (pause) => action({
  label: "Resume", name: pause ? `Resume ${pause}` : undefined, role: "write", scope: pause ? undefined : "*", class: "small", act: async () => (await import("./resume.js")).resume(pause),
});

/**
 * pauseNotice says whom a pause holds and when, and offers to end it if it is in force.
 * @param {import("../api").Window} window
 */
export const pauseNotice = (window) => [
  h("b", null, window.active ? "Paused " : "Will be paused ", period(window), ": "), window.whom,
  " (", h("a", { href: editAddress("pause", window.pause) }, window.pause), window.by && window.by !== "anonymous" && `, by ${window.by}`, "). ", window.active && resumeButton(window.pause),
];

/** resumeChanges allows changes of jobs again. */
export async function resumeChanges() {
  await post("v1/unpause");
  undoable("Jobs can be changed again.", async () => {
    await post("v1/pause");
    await loadOverview();
    return "Changes of jobs are paused again.";
  });
  await loadOverview();
}
