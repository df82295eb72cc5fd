// Actions that several pages offer: running a job by hand, and resuming a paused cluster.

import { get, jobPath, post, request } from "./api.js";
import { confirm, toast } from "./dialog.js";
import { h } from "./dom.js";
import { subscribe } from "./live.js";
import { action, executionAddress, isBad, isOpen, reasonText, undoable } from "./parts.js";
import { loadOverview } from "./state.js";
import { plural } from "./time.js";

/** @typedef {import("../api").Execution} Execution */

/** named is how many dependent jobs the confirmation names. */
const named = 5;

/**
 * run asks for confirmation, since a started command cannot be undone, then starts a job and shows its progress.
 * @param {string} job
 * @returns {Promise<string>} the execution; "" if the user declined or the answer does not name it
 */
export async function run(job) {
  if (!(await confirmed(job))) return "";
  const { headers } = await request("POST", jobPath(job, "/run"));
  const id = headers.get("X-Orrery-Execution") ?? "";
  if (id) follow(job, id);
  else toast(`Started ${job}.`);
  return id;
}

/**
 * confirmed describes what running a job does, and asks for confirmation.
 * @param {string} job
 */
async function confirmed(job) {
  /** @type {{command: string, running: number, disabled: boolean, dependent_jobs: string[] | null}} */
  const now = await get(jobPath(job), { fields: "command,running,disabled,dependent_jobs" });
  const after = now.dependent_jobs ?? [];
  return confirm(`Run ${job} now?`, [
    now.command && h("p", null, h("code", { class: "command" }, now.command)),
    now.running > 0 && h("p", null, h("b", null, "It is already running.")),
    now.disabled && h("p", null, "It is disabled, and stays so."),
    after.length > 0 && h("p", null, "Jobs that may run after it: ", after.slice(0, named).join(", "), after.length > named && ` and ${plural(after.length - named, "other")}`, "."),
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

/** resumeSchedule asks first, since it may start many jobs at once. */
export async function resumeSchedule() {
  if (!(await confirm("Resume the schedule?", "Jobs start again when they are due. Each job’s misfire rule decides which missed runs start now.", "Resume"))) return;
  await post("v1/schedule/resume");
  await loadOverview();
}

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
