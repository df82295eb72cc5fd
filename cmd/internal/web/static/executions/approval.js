// The question whether a run may start: what would run, and the buttons that answer it.

import {get, jobPath, post} from "../api.js";
import {sentence} from "../attention.js";
import {toast} from "../dialog.js";
import {changes, fields} from "../diff.js";
import {h} from "../dom.js";
import {ask, labelled} from "../form.js";
import {describePace} from "../job/items.js";
import {isRedacted} from "../markers.js";
import {action, jobAddress, linked, time} from "../parts.js";
import {digits, plural} from "../time.js";
import {origin} from "./origin.js";

/** @typedef {import("../dom.js").Child} Child */
/** @typedef {import("../../api").Execution} Execution */
/** @typedef {import("../../api").Version} Version */
/**
 * @typedef {{x: Execution, approval: NonNullable<Execution["approval"]>, version: Version, rows: Execution[]}}
 * Question
 */

/**
 * questionOf adds the items and the version of the job to an execution that waits for an approval. The current version
 * would not do: it may be newer than the digest.
 * @param {Execution} x
 * @param {Question["approval"]} approval
 * @param {AbortSignal} signal
 * @returns {Promise<Question>}
 */
export async function questionOf(x, approval, signal) {
  /** @type {Version[]} */
  const versions = await get(jobPath(x.job_name, "/versions"), null, signal);
  const version = versions.find((one) => one.version === x.job_version);
  if (!version)
    throw new Error(`Version ${x.job_version} of ${x.job_name}, which this execution needs, is no longer kept.`);
  version.job.executor_config = approval.executor_config ?? version.job.executor_config;
  return { x, approval, version, rows: await get(`v1/executions/${x.group}/items`, null, signal) };
}

/**
 * questionView returns the view for one page. If the question changes while that is open, it shows the difference,
 * and takes no approval until the user has confirmed to have read it.
 * @param {() => unknown} refresh loads the execution again
 * @returns {(question: Question) => Child}
 */
export function questionView(refresh) {
  /** @type {Question | undefined} */
  let read;
  return (question) => {
    read ??= question;
    const { approval, version } = question;
    const changed = read.approval.digest !== approval.digest;
    const accept = () => {
      read = question;
      refresh();
    };
    const [noApproval, noRejection] =
      [approval.cannot_approve, approval.cannot_reject].map((why) => why && sentence(why));
    return h("section", { class: "panel framed question", "data-key": "question" },
      h("header", null, h("h2", null, "What would run")),
      h("div", { class: "body" }, version.job.description && h("p", null, linked(version.job.description)),
        command(version.job), facts(question),
        changed
          && h("div", { class: "renewed", role: "alert" },
            h("b", null, "This request has changed since you opened the page."),
            changes(fields(comparable(read), comparable(question))),
            h("button", { onclick: accept }, "I have read the change")),
        noApproval && h("p", { class: "amber", role: "note" }, noApproval),
        h("footer", { "data-key": "answers" }, action({
          label: "Approve",
          role: "run",
          class: "primary",
          not: noApproval || (changed ? "Read the change first." : ""),
          act: () => answer(question, "Approve", refresh)
        }),
          action({
            label: "Reject",
            role: "run",
            class: "danger",
            not: noRejection,
            act: () => answer(question, "Reject", refresh)
          }))));
  };
}

/** @param {Question} question */
const comparable = ({ x, approval, version, rows }) => ({
  ...(version.definition ?? version.job),
  ...approval.executor_config,
  values: Object.fromEntries((x.values ?? []).map(({ name, text }) => [name, text])),
  items: rows.map(textOf).join(", ") || itemsOf(approval, rows)
});

/** @param {Execution} row */
const textOf = ({ item, values = [] }) => [item, ...values.map(({ name, text }) => `${name}=${text}`)].join(" ");

/** @param {Question["approval"]} approval @param {Execution[]} rows none if it runs on members */
const itemsOf = ({ items = [], item_count: all = 0 }, rows) => rows.some(({ values }) => values)
  ? rows.map((row) => h("div", null, h("b", null, row.item), valuesOf(row)))
  : rows.map(({ item }) => item).join(", ")
    || items.join(", ") + (all > items.length ? ` and ${digits(all - items.length)} more` : "");

/**
 * command shows the whole command, and all other options of the executor.
 * @param {import("../../api").Job} job
 */
function command({ executor, executor_config: config }) {
  const { command: text, ...options } = config ?? {};
  return [
    text && h("pre", null, text),
    h("p", { class: "soft options" },
      Object.entries({ executor, ...options }).map(([name, value]) => h("code", null, `${name}: ${value}`))),
    Object.values(config ?? {}).some(isRedacted)
      && h("p", { class: "amber" }, "Only users with the role write see the parts that are redacted.")
  ];
}

/** @param {Pick<Execution, "values">} x */
const valuesOf = ({ values = [] }) =>
  values.map(({ name, text }) => h("div", null, h("code", null, `${name}=${text}`)));

/** @param {Question} question */
function facts({ x, approval, version, rows }) {
  const { targets, tags, member_of: parent } = version.job;
  const tagged = Object.entries(tags ?? {}).map(([name, value]) => `${name}=${value}`).join(", ");
  const members = targets === "all" ? "all members" : "a member";
  const definition = jobAddress(x.job_name, `?tab=versions&version=${version.version}`);
  /** @type {[string, Child][]} */
  const all = [
    ["Caution", approval.cautions && h("b", { class: "amber" }, approval.cautions.join(" "))],
    ["Values", x.values?.length && valuesOf(x)],
    [plural(approval.item_count ?? 0, version.job.each ? "item" : "member"), itemsOf(approval, rows)],
    ["Runs on", [parent ? `the member of ${parent}` : members, tagged && ` with ${tagged}`]],
    ["Pace", describePace(version.job).join("; ")],
    ["Started", origin(x)],
    [
      "Definition",
      [
        h("a", { href: definition }, `version ${version.version}`), ", saved ", time(version.written_at, { ago: true }),
        version.by && version.by !== "anonymous" && ` by ${version.by}`
      ]
    ],
    ["Requested again", approval.asked_again && [time(approval.asked_at, { ago: true }), ", after a change"]],
    ["Approve by", [time(approval.until, { seconds: false }), ", ", time(approval.until, { ago: true })]],
  ];
  return h("dl", { class: "facts" },
    all.filter(([, what]) => what).map(([name, what]) => [h("dt", null, name), h("dd", null, what)]));
}

/**
 * answer asks for a note, and sends the decision. The cluster refuses it if the question has changed meanwhile.
 * @param {Question} question as it was shown
 * @param {"Approve" | "Reject"} does
 * @param {() => unknown} refresh
 */
async function answer({ x, approval }, does, refresh) {
  const note = h("input", { autocomplete: "off" });
  const effect = does === "Approve"
    ? "The execution starts, unless it has to wait for something else."
    : "The execution ends without running.";
  const path = `v1/executions/${x.group}/${does.toLowerCase()}`;
  const done = await ask(`${does} execution ${x.group} of ${x.job_name}?`,
    [
      h("div", null, valuesOf(x)),
      h("p", null, `${effect} The audit log records your name.`),
      h("div", { class: "params" }, labelled("Note", note)),
    ],
    {
      does,
      stay: "Go back",
      act: () => post(path, { note: note.value.trim(), digest: approval.digest }).finally(refresh)
    });
  if (done) toast(does === "Approve" ? "Approved." : "Rejected.");
}
