// Actions that several pages offer: running a job by hand, and ending pauses.

import { get, jobPath, post, request } from "./api.js";
import { confirm, toast } from "./dialog.js";
import { h } from "./dom.js";
import { subscribe } from "./live.js";
import { action, editAddress, executionAddress, isBad, isOpen, period, reasonText, undoable } from "./parts.js";
import { loadOverview } from "./state.js";
import { plural } from "./time.js";

/** @typedef {import("../api").Execution} Execution */

/** named is how many dependent jobs the confirmation names. */
const named = 5;

/**
 * run asks for confirmation, since a started command cannot be undone, then starts a job and shows its progress.
 * @param {string} job
 * @param {string} [date] that the run is for, unless the user changes it; default: today's
 * @returns {Promise<string>} the execution; "" if the user declined or the answer does not name it
 */
export async function run(job, date = "") {
  const field = h("input", { type: "date", value: date });
  if (!(await confirmed(job, field))) return "";
  if (field.validity.badInput) throw new Error("Not started: the date is incomplete.");
  const { headers } = await request("POST", jobPath(job, "/run"), { query: { date: field.value } });
  const id = headers.get("X-Orrery-Execution") ?? "";
  if (id) follow(job, id);
  else toast(`Started ${job}.`);
  return id;
}

/**
 * confirmed describes what running a job does, and asks for confirmation.
 * @param {string} job
 * @param {HTMLInputElement} date
 */
async function confirmed(job, date) {
  /** @type {{command: string, running: number, disabled: boolean, dependent_jobs: string[] | null}} */
  const now = await get(jobPath(job), { fields: "command,running,disabled,dependent_jobs" });
  const after = now.dependent_jobs ?? [];
  return confirm(`Run ${job} now?`, [
    now.command && h("p", null, h("code", { class: "command" }, now.command)),
    now.running > 0 && h("p", null, h("b", null, "It is already running.")),
    now.disabled && h("p", null, "It is disabled, and stays so."),
    after.length > 0 && h("p", null, "Jobs that may run after it: ", after.slice(0, named).join(", "), after.length > named && ` and ${plural(after.length - named, "other")}`, "."),
    h("p", null, h("label", { class: "field" }, h("span", null, "For another date than today’s"), date)),
  ], "Run");
}

/**
 * follow shows an execution in a message until it has ended, with a button that cancels it.
 * @param {string} job
 * @param {string} id
 */
function follow(job, id) {
  const link = () => h("a", { href: executionAddress(job, id) }, `${job} ${id}`);
  const cancel = () => action({ label: "Cancel", name: `Cancel ${job} ${id}`, scope: "run", class: "small", act: () => post(jobPath(job, `/executions/${id}/cancel`)) });
  const message = toast(["Started ", link(), "."], "good", { key: `run ${job}`, stays: true, button: cancel() });
  let asked = 0;
  async function update() {
    const mine = ++asked;
    /** @type {Execution[]} */
    const parts = await get(`v1/executions/${id}`, { output_size_limit: 1 }, message.closed).catch(() => []); // it runs regardless
    const x = parts.find(isOpen) ?? parts.find(isBad) ?? parts[0];
    if (!x || mine !== asked || message.closed.aborted) return;
    if (isOpen(x)) return message.say(x.waits_for ? [link(), ` waits: ${x.waits_for}.`] : ["Started ", link(), "."]);
    const why = x.state !== "succeeded" && x.reason !== "user" && reasonText(x);
    toast([link(), x.state === "succeeded" || x.state === "failed" ? " " : " was ", x.state, why && `: ${why}`, "."],
      isBad(x) || x.state === "skipped" ? "bad" : "good", { key: `run ${job}` });
  }
  subscribe((digest) => (digest.more || digest.executions.some((x) => x.execution.split(".")[0] === id)) && update(), message.closed);
  update();
}

/**
 * resumeButton ends a pause. It asks first, since that may start many jobs at once.
 * @param {string} pause empty: the pause of the whole schedule
 */
export const resumeButton = (pause) => action({
  label: "Resume", name: pause ? `Resume ${pause}` : undefined, scope: "write", class: "small", act: async () => (await import("./resume.js")).resume(pause),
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
