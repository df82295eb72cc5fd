// Running a job by hand: the dialog for its parameters, date and time, and the message that follows the run.

import {get, jobPath, post} from "./api.js";
import {toast} from "./dialog.js";
import {h} from "./dom.js";
import {ask, labelled} from "./form.js";
import {zoneOf} from "./job/due.js";
import {formerItems, itemField, listParents} from "./job/items.js";
import {subscribe} from "./live.js";
import {paramFields} from "./params.js";
import {action, executionAddress, isBad, isOpen, jobAddress, linked, reasonText, time} from "./parts.js";
import {isRedacted, isWithheld} from "./markers.js";
import {startOnce} from "./start.js";
import {plural} from "./time.js";

/** @typedef {import("../api").Attention} Attention */
/** @typedef {import("../api").Execution} Execution */
/** @typedef {import("../api").Job} Job */

/** named is how many dependent jobs the dialog names. */
const named = 5;

/**
 * repeated returns the execution that a run repeats, and the item if an ID names one. The execution may be gone.
 * @param {string} id
 * @returns {Promise<{former?: Execution, item?: string}>}
 */
async function repeated(id) {
  const read = (/** @type {string} */ id) => get(`v1/executions/${id}`, { output_size_limit: 1 });
  const [group, slot] = id.split(".");
  const [[former], [one]] = await Promise.all([read(group).catch(() => []), slot ? read(id) : []]);
  return { former, item: one?.item };
}

/**
 * askToRun asks first, since a started command cannot be undone, then starts or books a run.
 * @param {string} name
 * @param {string | import("../api").Cure} [again] an execution, an item or a cure, whose date and values are filled in
 * @returns {Promise<string>} the execution; "" if none was started, or the answer does not name it
 */
export async function askToRun(name, again) {
  /** @type {[Job, {command?: string, running: number}, Awaited<ReturnType<typeof repeated>>, Attention[]]} */
  const [job, { command, running }, { former, item }, attention] = await Promise.all([
    get(jobPath(name)), get(jobPath(name), { fields: "command,running" }),
    typeof again === "string" ? repeated(again) : {},
    get("v1/attention", { job: name }).catch(() => []), // the dialog is useful without it
  ]);
  const stopped = attention.find((a) => a.cure.action === "retry" && a.cure.job === name && a.joins);
  const after = job.dependent_jobs ?? [];
  const cure = typeof again === "object" ? again : undefined;
  const params =
    paramFields(job, former?.values ?? Object.entries(cure?.params ?? {}).map(([name, text]) => ({ name, text })));
  const items = itemField(job, item ? [item] : await formerItems(job, former));
  const date = h("input", { type: "date", value: (former ?? cure)?.date ?? "" });
  const at = h("input", { type: "datetime-local" });
  const key = h("input", { autocomplete: "off", spellcheck: "false" });
  const booked = () => Boolean(at.value || key.value);
  const body = [
    job.description
      ? h("p", { class: "purpose" }, linked(job.description))
      : command && !isRedacted(command) && h("p", null, h("code", { class: "command" }, command)),
    running > 0 && h("p", null, h("b", null, "This job is already running.")),
    job.approval && h("p", null, "The execution will wait for an approval."),
    job.disabled && h("p", null, "The job is disabled. Running it by hand does not enable it."),
    stopped
      && h("p", { class: "amber", role: "note" }, h("b", null, `This will not start ${stopped.joins?.join(", ")}. `),
        "A new execution starts a new chain. To continue the chain that has stopped, retry ",
        h("a", {
          href: executionAddress(name, stopped.cure.execution ?? ""),
          onclick: (/** @type {Event} */ event) => /** @type {Element} */ (event.target).closest("dialog")?.close()
        },
          `execution ${stopped.cure.execution}`),
        "."),
    !stopped && after.length > 0
      && h("p", null, "Jobs that may run after it: ", after.slice(0, named).join(", "),
        after.length > named && ` and ${plural(after.length - named, "other")}`, "."),
    listNote(job, former),
    former?.part_of_list && h("p", null, `Execution ${former.group} was started for chosen items.`),
    items.node,
    params.node,
    h("details", {
      open: Boolean(date.value),
      oninput: () => {
        date.disabled = booked();
      }
    },
      h("summary", null, "For another date, or later"),
      h("div", { class: "bar" }, labelled("For the date", date), labelled(`Start at, in ${zoneOf(job)}`, at),
        labelled("Key (prevents duplicates)", key))),
  ];
  const id = await ask(`Run ${name} now?`, body, {
    does: "Run",
    preview: async () => booked()
      && h("p", { class: "soft" },
        "This books an execution, whose date is the day on which it starts. " +
          "A waiting booking with the same key is replaced."),
    act: async () => {
      if (!booked()) return start(name, { values: params.values(), date: date.value, items: items.values() });
      if (items.values().length > 0) {
        throw new Error("A booking cannot choose items. Clear the start time and the key.");
      }
      return book(name, params.values(), { at: at.value, key: key.value });
    },
  });
  return String(id ?? "");
}

/**
 * listNote says that a run by hand gets nothing from the job that has its list, and offers to run that one.
 * @param {Job} job
 * @param {Execution} [former]
 */
function listNote(job, former) {
  const parents = listParents(job);
  /** @param {string} parent */
  const instead = (parent) => action({
    label: `Run ${parent} instead`,
    role: "run",
    class: "small",
    act: () => {
      note.closest("dialog")?.close();
      return askToRun(parent, former?.parents?.find((x) => x.job_name === parent)?.execution);
    }
  });
  /** @type {HTMLElement} */
  const note = h("p", null,
    `This job gets its items from ${parents.join(" or ")}. When you run it by hand, it gets no results from there, `,
    "only what you enter here. ", parents.filter((parent) => !isWithheld(parent)).map(instead));
  return parents.length > 0 && note;
}

/**
 * @param {string} job
 * @param {{values?: Record<string, string>, date: string, items: string[]}} run without items, it runs all
 */
async function start(job, { values, date, items }) {
  const { headers } = items.length > 0
    ? await startOnce(jobPath(job, "/items:run"), { items, values, date })
    : await startOnce(jobPath(job, "/run"), values, { date });
  const id = headers.get("X-Orrery-Execution") ?? "";
  if (id) follow(job, id);
  else toast(`Started ${job}.`);
  return id;
}

/**
 * @param {string} job
 * @param {Record<string, string> | undefined} values
 * @param {{at: string, key: string}} query
 */
async function book(job, values, query) {
  /** @type {import("../api").Booking} */
  const { at, execution, state } = (await startOnce(jobPath(job, "/bookings"), values, query)).data;
  if (!execution && state !== "waiting") {
    const link = h("a", { href: jobAddress(job, `?${new URLSearchParams({ booking: query.key })}`) }, query.key);
    toast(["Nothing was booked: the booking ", link, state === "held" ? " is held by a restore." : ` was ${state}.`],
      "bad");
    return;
  }
  toast(execution
      ? ["The booking has started: ", h("a", { href: executionAddress(job, execution) }, `${job} ${execution}`), "."]
      : [`${job} is booked for `, time(at), "."]);
}

/**
 * follow shows an execution in a message until it has ended, with a button that cancels it.
 * @param {string} job
 * @param {string} id
 */
export function follow(job, id) {
  const link = () => h("a", { href: executionAddress(job, id) }, `${job} ${id}`);
  const cancel = () => action({
    label: "Cancel",
    name: `Cancel ${job} ${id}`,
    role: "run",
    class: "small",
    act: () => post(jobPath(job, `/executions/${id}/cancel`))
  });
  const message = toast(["Started ", link(), "."], "good", { key: `run ${job}`, stays: true, button: cancel() });
  let asked = 0;
  async function update() {
    const mine = ++asked;
    /** @type {Execution[]} */
    const parts =
      await get(`v1/executions/${id}`, { output_size_limit: 1 }, message.closed).catch(() => []); // it runs regardless
    const x = parts.find(isOpen) ?? parts.find(isBad) ?? parts[0];
    if (!x || mine !== asked || message.closed.aborted) return;
    if (isOpen(x)) return message.say(x.waits_for ? [link(), ` waits: ${x.waits_for}.`] : ["Started ", link(), "."]);
    const why = x.state !== "succeeded" && x.reason !== "user" && reasonText(x);
    toast([link(), x.state === "succeeded" || x.state === "failed" ? " " : " was ", x.state, why && `: ${why}`, "."],
      isBad(x) || x.state === "skipped" ? "bad" : "good", { key: `run ${job}` });
  }
  subscribe((digest) => (digest.more || digest.executions.some((x) => x.execution.split(".")[0] === id)) && update(),
    message.closed);
  update();
}
