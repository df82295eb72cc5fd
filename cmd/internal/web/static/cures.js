// The dialogs that end what needs attention, other than by a repair.

import {get, jobPath, post} from "./api.js";
import {sentence} from "./attention.js";
import {confirm, toast} from "./dialog.js";
import {h} from "./dom.js";
import {ask, choice, labelled} from "./form.js";
import {undoable} from "./parts.js";

/**
 * dismiss asks for a note, and lets the work of an entry go.
 * @param {import("../api").Attention} a
 * @returns {Promise<boolean>} false if the user declined
 */
export async function dismiss({job, kind, cause, date, execution: shown, behind, bookings = 0}) {
  const execution = kind === "late" ? undefined : shown ?? behind; // a date is late, whichever run shows that
  const one = Boolean(execution || date);
  const note = h("input", { autocomplete: "off", autofocus: true, placeholder: "Why it is no longer needed" });
  const all = h("input", { type: "checkbox" });
  const what = behind ? "this work"
    : execution       ? `execution ${execution}`
          : date
          ? `the work for ${date}`
          : "all unfinished work";
  const done = await ask(`Dismiss ${what} of ${job}?`,
    [
      h("p", null, h("b", null, sentence(cause))),
      one && bookings > 1
        && h("p", null, "This dismisses only the latest of these bookings. The job’s page lists them all."),
      h("p", null,
        "The work is not done, and no longer needs attention. Dependent jobs do not run. " +
          "The audit log records your name."),
      h("div", { class: "fields" }, labelled("Note", note)),
      one
        && h("fieldset", { "aria-label": "Options" }, choice(all, `Also dismiss all other unfinished work of ${job}`)),
    ],
    {
      does: "Dismiss",
      act: () => post(jobPath(job, "/dismiss"), { note: note.value.trim(), ...all.checked ? {} : { execution, date } })
    });
  if (done) toast("Dismissed.");
  return Boolean(done);
}

/**
 * cancel asks, and cancels an execution.
 * @param {string} job
 * @param {string} id
 * @param {boolean} started
 */
export async function cancel(job, id, started) {
  const effect =
    started ? "The execution is stopped on all its members, and is not retried." : "The execution will not start.";
  const sure = await confirm(
    `Cancel execution ${id} of ${job}?`, effect, "Cancel the execution", { danger: true, stay: "Go back" });
  if (!sure) return;
  await post(jobPath(job, `/executions/${encodeURIComponent(id)}/cancel`));
  toast("Cancelling.");
}

/**
 * cancelAll asks, and cancels all open executions of a job. It begins with the newest, so that one which waits does not
 * start in the place of one that is cancelled.
 * @param {string} job
 */
export async function cancelAll(job) {
  const sure = await confirm(`Cancel all executions of ${job}?`,
    "Running executions are stopped, and waiting executions will not start. The job is not changed.", "Cancel them",
    { danger: true, stay: "Go back" });
  if (!sure) return;
  /** @type {import("../api").Execution[][]} */
  const open = await Promise.all(
    ["queued", "backoff", "running"].map((state) => get(jobPath(job, "/executions"), { state, output_size_limit: 1 })));
  for (const id of new Set(open.flat().map((x) => x.group).sort((a, b) => b - a))) {
    await post(jobPath(job, `/executions/${id}/cancel`)).catch((error) => {
      if (error.status !== 404 && error.status !== 409) throw error; // else it has ended
    });
  }
  toast("Cancelling.");
}

/**
 * setDisabled disables or enables a job, and offers to undo that.
 * @param {string} name
 * @param {boolean} disabled
 * @param {() => unknown} [refresh]
 */
export async function setDisabled(name, disabled, refresh) {
  const set = async (/** @type {boolean} */ to) => {
    await post(jobPath(name, to ? "/disable" : "/enable"));
    await refresh?.();
    return to ? `${name} disabled. It can still be run by hand.` : `${name} enabled.`;
  };
  undoable(await set(disabled), () => set(!disabled));
}
