// The head of a job's page: its state in a sentence, and its actions.

import {run} from "../actions.js";
import {jobPath, request} from "../api.js";
import {predicate} from "../attention.js";
import {setDisabled} from "../cures.js";
import {dateName} from "../days.js";
import {openDialog, toast} from "../dialog.js";
import {h} from "../dom.js";
import {go, stays} from "../navigation.js";
import {describeNotify} from "../notifications.js";
import {plain} from "../output/ansi.js";
import {
  action,
  dueIn,
  executionAddress,
  forWriters,
  isBad,
  isOpen,
  jobAddress,
  jobLink,
  lasting,
  linked,
  notStartable,
  reasonText,
  scopeOf,
  streak,
  time
} from "../parts.js";
import {isRedacted} from "../markers.js";
import {instant, schedule, shortDuration} from "../time.js";
import {addresses} from "./addresses.js";
import {attentionNotices} from "./attention.js";
import {describeFanOut} from "./items.js";
import {runsOf} from "./runs.js";

/** @typedef {import("../../api").Job} Job */
/** @typedef {import("../../api").Execution} Execution */
/** @typedef {import("../dom.js").Child} Child */
/**
 * @typedef {object} Summary
 * @property {Job} job
 * @property {Execution[]} runs the last twenty that ran
 * @property {boolean} [isCut] there may be runs that the cluster's state does not have
 * @property {Execution} [last] the newest of all, which may have been skipped
 * @property {Execution} [failure] the latest run that has ended, if it failed, or its first failed item; with output
 * @property {import("../../api").Streak} [failing]
 * @property {import("../../api").Attention[]} attention why it needs that, and which jobs wait for its repair
 * @property {string} [command] what it runs, in one line
 */

/** lastLines is how many lines of a failed run are shown, and lineLength how many characters of each. */
const lastLines = 5, lineLength = 300;

/**
 * head renders the head.
 * @param {Summary} summary
 * @param {() => unknown} refresh is called when the job was changed
 */
export function head(summary, refresh) {
  const { job, runs, failure, command, attention } = summary;
  const troubled = attention.some((a) => !a.acknowledged);
  const name = job.name;
  const mail = job.owner_email?.includes("@") ? `mailto:${encodeURI(job.owner_email)}` : "";
  const owner = job.owner || job.owner_email;
  return [
    h("div", { class: "title" }, h("h1", null, job.displayname || name),
      job.displayname && job.displayname !== name && h("p", { class: "soft" }, h("code", null, name)),
      h("p", { class: "state" }, sentence(summary), " ",
        runs[0] && runs[0].group !== failure?.group
          && h("a", { href: executionAddress(name, runs[0].id) }, isOpen(runs[0]) ? "Follow the log" : "See the log"))),
    attentionNotices(name, attention),
    failure && lastOutput(failure, summary.failing),
    h("div", { class: "details", "data-key": "details" },
      job.description && h("p", { class: "description" }, linked(job.description)),
      command && !isRedacted(command)
        && h("a",
          { class: "command-line", href: jobAddress(name, "?tab=definition"), title: "See the whole definition" },
          h("code", null, command)),
      h("p", { class: "soft facts-line" },
        h("span", { class: "schedule", title: job.schedule || job.schedule_text },
          job.schedule_text || job.schedule || "no schedule"),
        scopeOf(job) && h("span", null, "in scope ", scopeOf(job)),
        owner && h("span", null, "owned by ", mail ? h("a", { href: mail }, owner) : owner),
        describeFanOut(job).map((phrase) => h("span", null, phrase)),
        job.member_of && h("span", null, "on the member of ", jobLink(job.member_of)),
        job.approval && h("span", null, describeApproval(job.approval)),
        job.uses
          && h("span", null, "uses ",
            Object.entries(job.uses).map(([resource, amount]) => `${resource}: ${amount}`).join(", ")),
        describeNotify(job) && h("span", null, describeNotify(job)),
        job.updated_at
          && h("span", null, "changed ",
            h("a", { href: jobAddress(name, "?tab=versions") }, time(job.updated_at, { ago: true }))))),
    h("div", { class: "actions", "data-key": "actions" }, action({
      label: "Run now",
      role: "run",
      not: notStartable(job),
      class: troubled ? "" : "primary",
      act: () => run(name)
    }),
      [
        h("a", { class: "button", href: jobAddress(name, "/edit") }, "Edit"),
        action({
          label: job.disabled ? "Enable" : "Disable",
          role: "write",
          act: () => setDisabled(name, !job.disabled, refresh)
        }),
        h("a", { class: "button", href: `#/new?copy=${encodeURIComponent(name)}` }, "Copy"),
        action({ label: "Delete", role: "write", class: "danger", act: () => remove(job) }),
      ].map((control) => forWriters(control, scopeOf(job)))),
    addresses(job),
  ];
}

/** @param {NonNullable<Job["approval"]>} rule */
const describeApproval =
  ({ role, second_person: second, within }) => [`needs approval by a ${second ? "second " : ""}person`,
    role && ` with the role ${role}`, within && ` within ${shortDuration(within)}`];

/**
 * lastOutput shows the end of a failed run's output, with a link to the full log.
 * @param {Execution} x
 * @param {Summary["failing"]} failing
 */
function lastOutput(x, failing) {
  const own = x.excerpt?.split("\n") ?? x.output.split("\n").slice(x.output_has_reason ? 1 : 0);
  const lines = own.map((line) => plain(line).slice(0, lineLength)).filter((line) => line.trim()).slice(-lastLines);
  return h("section", { class: "failure", "data-key": "failure", "aria-label": "The latest failure" },
    h("header", null, h("b", null, failing ? ["Failing ", streak(failing)] : "The latest failure"),
      h("a", { class: "button small", href: executionAddress(x.job_name, x.id) }, "Full log")),
    x.item && h("p", { class: "soft" }, x.item.slice(0, lineLength), ": ", reasonText(x)),
    lines.length ? h("pre", null, lines.join("\n")) : h("p", { class: "soft" }, "No output."));
}

/**
 * sentence describes the job's state.
 * @param {Summary} summary
 * @returns {Child}
 */
function sentence({ job, runs, isCut, last, failing, attention }) {
  const open = runs.find((x) => x.state === "running");
  const ended = runsOf(runs).filter((one) => !isOpen(one));
  const failed = ended.filter(isBad).length;
  const latest = ended[0];
  const waits = last && ["queued", "backoff"].includes(last.state) ? last.waits_for ?? reasonText(last) : "";
  const isBehind = attention.some(
    (a) => a.stranded?.includes(job.name) || (a.job === job.name && ["late", "stranded", "missed"].includes(a.kind)));
  const succeeded = isBehind ? "Its last success was " : "Succeeded ";
  const isDated = job.for_date || job.parent_job || job.needs?.length || job.wait_for?.length;
  const date = isDated && runs.find((x) => String(x.group) === latest?.id)?.date;
  const words =
    /** @type {Record<string, string>} */ ({ succeeded, failed: "Failed ", lost: "Lost ", cancelled: "Cancelled " });
  const good = latest?.state === "succeeded" && attention.length === 0 ? "good" : null;
  const how = latest && [
    h("span", { class: isBad(latest) ? "bad" : good }, words[latest.state] ?? latest.state,
      time(latest.at, { ago: true })),
    date ? ` (for ${dateName(date)})` : null, isBad(latest) && latest.why && `: ${latest.why}`
  ];
  const said = latest && isBad(latest) ? "failed" : ""; // by how
  const trouble = attention.find((a) => a.job === job.name && !a.acknowledged && a.kind !== said);
  const running = open && [
    "Running for ", lasting(open.started_at), open.node_name && ` on ${open.node_name}`,
    open.progress && `: ${open.progress.text}`, ". ", how && [how, "."]
  ];
  const none = job.success_count || job.error_count || isCut ? "The history has no recent execution" : "Never ran";
  return [
    trouble && h("span", { class: "bad" }, `It ${predicate(trouble)}. `),
    running ?? [how ?? none, ahead(job, Boolean(latest && isBad(latest))), "."],
    failed > (failing?.failures ?? 0) && ended.length > 1
      && ` ${failed === ended.length ? "All" : failed} of the last ${ended.length} executions failed.`,
    last?.state === "queued"
      && h("span", { class: "amber" }, ` Waiting since `, time(last.created_at), waits && `: ${waits}`, "."),
    last?.state === "skipped"
      && h("span", { class: "amber" }, ` Skipped `, time(last.finished_at, { ago: true }),
        reasonText(last) && `: ${reasonText(last)}`, ".")
  ];
}

/**
 * ahead continues that sentence with what comes next.
 * @param {Job} job
 * @param {boolean} apart begin a new sentence
 * @returns {Child}
 */
function ahead(job, apart) {
  const at = (/** @type {string} */ moment) => time(moment, { seconds: false });
  const next = instant(job.next);
  if (job.disabled) return ". It is disabled";
  const skipped = job.pause_cause === "skip";
  if (job.paused_by && !job.paused_from && !skipped) {
    return [". It is paused", job.paused_until && [" until ", at(job.paused_until)]];
  }
  if (!next) return null;
  if (schedule.held) return `. On hold: ${schedule.held}`;
  const held = skipped ? ", which is skipped" : job.paused_from && [", in a pause from ", at(job.paused_from)];
  return [apart ? ". Due " : ", due ", dueIn(next), held && h("span", { class: "amber" }, held)];
}

/**
 * remove asks for the name of the job, and deletes it.
 * @param {Job} job
 */
async function remove(job) {
  const { name } = job;
  const dependents = job.dependent_jobs ?? [];
  const sure = await openDialog(`Delete ${name}`, (close) => {
    if (dependents.length) {
      return [
        h("h2", null, `${name} cannot be deleted yet`),
        h("p", null,
          dependents.length === 1
            ? "Another job depends on it. Change or delete that job first:"
            : "Other jobs depend on it. Change or delete those jobs first:"),
        h("ul", { class: "rows" }, dependents.map((other) => h("li", null, jobLink(other, () => close())))),
        h("footer", null, h("button", { type: "button", onclick: () => close(), autofocus: true }, "Close"))
      ];
    }
    const does = h("button", { class: "danger", "aria-disabled": "true" }, "Delete");
    const field = h("input", {
      "aria-label": "Name of the job",
      autofocus: true,
      autocomplete: "off",
      spellcheck: "false",
      oninput: () => does.setAttribute("aria-disabled", String(field.value !== name))
    });
    return h("form", {
      class: "confirm-name",
      onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault();
        if (field.value === name) close(true);
      }
    },
      h("h2", null, `Delete ${name}?`),
      h("p", null,
        "Its history and all its versions are deleted too. Running attempts continue; " +
          "waiting executions, items, retries and held bookings are cancelled. To keep the job, disable it instead."),
      h("label", null, h("span", null, "Type ", h("code", null, name), " to confirm"), field),
      h("footer", null, h("button", { type: "button", onclick: () => close() }, "Cancel"), does));
  });
  if (!sure) return;
  const stayed = stays();
  await request("DELETE", jobPath(name));
  toast(`${name} deleted.`);
  if (stayed()) go("#/jobs");
}
