// The result of a rehearsal: a verdict, the members' load, late jobs, and suggested start times.

import {post} from "../api.js";
import {axis, scale} from "../axis.js";
import {cautions, move} from "../calendar/move.js";
import {h, s, show} from "../dom.js";
import {action, jobAddress, reasonText} from "../parts.js";
import {clock, day, plural, span, when} from "../time.js";

/** @typedef {import("../../api").Rehearsal} Rehearsal */
/** @typedef {import("../../api").RehearsedRuns} Runs */
/** @typedef {import("../../api").RehearsedJob} Job */
/** @typedef {import("../../api").RehearsedGroup} Group */

const kinds = /** @type {[keyof Runs, string][]} */ ([
  ["late", "late"], ["missed", "missed"], ["skipped", "skipped"], ["lost", "lost"], ["waiting", "waiting"],
  ["overdue", "past finish_by"]
]);

/**
 * trouble counts the runs that do not start or finish in time.
 * @param {Runs} runs
 */
export const trouble = (runs) =>
  runs.late + runs.missed + runs.skipped + runs.lost + runs.waiting + (runs.overdue ?? 0);

/** @param {Runs} runs */
const count = (runs) => kinds.flatMap(([kind, word]) => (runs[kind] ? [`${runs[kind]} ${word}`] : [])).join(", ");

/**
 * result renders a rehearsal.
 * @param {Rehearsal} answer
 * @param {string} what was different: the change, the failure or the suggestion
 * @param {import("../dom.js").Child} advice follows the verdict
 */
export function result(answer, what, advice) {
  const { before, jobs } = answer;
  const [first, ...more] = answer.sentences ?? [answer.sentence];
  const worse = before ? trouble(answer) - trouble(before) : 0;
  return [
    h("section", { class: "verdict found" }, before && h("p", { class: "soft" }, `With the ${what}:`),
      h("h2", { class: trouble(answer) ? "bad" : "good" }, first), more.length > 0 && h("p", null, more.join(" ")),
      before
        && h("p", null,
          h("b", null,
            worse > 0 ? `That is worse than without the ${what}: `
              : worse < 0 ? `That is better than without the ${what}: `
                          : `That is no better or worse than without the ${what}: `),
          before.sentence),
      Boolean(answer.paused)
        && h("p", { class: "soft" }, `Pauses skip ${plural(answer.paused ?? 0, "due time")}, as planned.`),
      answer.assumed_jobs > 0
        && h("p", { class: "soft" },
          `${plural(answer.assumed_jobs, "job")} of ${answer.all_jobs} never ran: their durations are assumed.`)),
    advice,
    before && compared(answer, before, what),
    answer.groups.map((group) => load(answer, group, before?.groups.find(({ name }) => name === group.name), what)),
    h("div", { class: "columns" },
      h("section", { class: "panel framed" },
        h("header", null,
          h("h2", null, answer.troubled_jobs ? `${plural(answer.troubled_jobs, "job")} not always in time` : "Jobs")),
        h("div", { class: "body" },
          jobs.length === 0
            ? h("p", { class: "empty" },
                answer.all_jobs ? "All jobs run in time."
                                : ["Nothing is due. ", h("a", { href: "#/jobs" }, "See the jobs")])
            : h("ul", { class: "rows stacked" }, jobs.map((job) => row(job, what))),
          answer.troubled_jobs > jobs.length && h("p", { class: "soft" }, `These are the worst ${jobs.length}.`))),
      h("section", { class: "panel framed" }, h("header", null, h("h2", null, "Busiest members")),
        h("div", { class: "body" },
          h("ul", { class: "rows stacked" },
            answer.members.slice(0, 10).map(
              (member) => h("li", { "data-key": member.name }, h("b", null, member.name),
                h("span", { class: "end" }, plural(member.runs, "execution")),
                h("span", { class: "why" },
                  `${member.busy}${member.slots ? ` of ${member.slots}` : ""} slots at once, ` +
                    `${member.used} on average`))))))),
  ];
}

/**
 * compared shows the numbers of both days side by side.
 * @param {Runs} after
 * @param {Runs} before
 * @param {string} what
 */
function compared(after, before, what) {
  /** @param {string} text @param {number} without @param {number} now */
  const line = (text, without, now) =>
    h("tr", null, h("td", null, text), h("td", { class: "right" }, without), h("td", { class: "right" }, now));
  return h("section", { class: "panel framed beside" },
    h("div", { class: "body" },
      h("table", null,
        h("thead", null,
          h("tr", null, h("th", null, "Executions"), h("th", { class: "right" }, `without the ${what}`),
            h("th", { class: "right" }, `with the ${what}`))),
        h("tbody", null, line("all", before.runs, after.runs), kinds.map(([kind,
          word]) => Boolean(before[kind] || after[kind]) && line(word, before[kind] ?? 0, after[kind] ?? 0))))));
}

/**
 * load draws the utilization of a group of members.
 * @param {Rehearsal} answer
 * @param {Group} group
 * @param {Group | undefined} before
 * @param {string} what
 */
function load({ from, to }, group, before, what) {
  const other =
    before && (before.chart.busy !== group.chart.busy || before.chart.waiting !== group.chart.waiting) ? before : null;
  return h("section", { class: "panel framed fullness" },
    h("header", null, h("h2", null, group.name[0].toUpperCase() + group.name.slice(1)),
      group.members > 0 && h("span", { class: "soft end" }, group.slots ? `${group.slots} slots` : "no limit")),
    h("div", { class: "body" }, group.members === 0 ? caption(group) : [
      other && [h("h3", null, `Without the ${what}`), picture(other)], other && h("h3", null, `With the ${what}`),
      picture(group), axis(scale(new Date(from), new Date(to))),
      h("p", { class: "soft" }, h("i", { class: "busy" }), " in use",
        group.waiting > 0 && [", ", h("i", { class: "waiting" }), " waiting"], ". ", caption(group))
    ]));
}

/** @param {Group} group */
const picture = (group) => s("svg",
  { viewBox: "0 0 960 120", preserveAspectRatio: "none", role: "img", "aria-label": caption(group) },
  group.chart.waiting && s("path", { class: "waiting", d: group.chart.waiting }),
  s("path", { class: "busy", d: group.chart.busy }),
  group.chart.limit && s("path", { class: "limit", d: group.chart.limit }));

/** @param {Group} group */
function caption(group) {
  const days =
    new Set(group.full.flatMap((part) => [day(new Date(part.from)), day(new Date(Date.parse(part.to) - 1))])).size > 1;
  /** @param {string} at */
  const said = (at) => (days ? when : clock)(new Date(at), undefined, false);
  /** @param {number} share */
  const often = (share) => (share < 0.8 ? `${Math.max(1, Math.round(100 * share))} % of the time ` : "");
  const full =
    group.full.map((part) => `${often(part.share)}from ${said(part.from)} to ${said(part.to)}`).join(" and ");
  const waiting =
    group.waiting ? ` Up to ${plural(group.waiting, "execution waits", "executions wait")}, ${full}.` : "";
  return group.members === 0
    ? waiting
    : `At most ${plural(group.busy, "slot")} in use${group.slots ? ` of ${group.slots}` : ""}.${waiting}`;
}

/**
 * @param {Job} job
 * @param {string} what
 */
function row(job, what) {
  const reasons = Object.entries(job.reasons ?? {}).map(([reason,
    n]) => `${n} × ${reason === "unplaced" ? "no member had a free slot" : reasonText({ reason })}`);
  const gap = job.gap_from && job.usual_gap && job.gap >= 2 * job.usual_gap;
  return h("li", { "data-key": job.name, "data-row": true }, h("a", { href: jobAddress(job.name) }, job.name),
    h("span", { class: "end" }, count(job) || "in time", h("span", { class: "soft" }, ` of ${job.runs}`)),
    h("span", { class: "why" }, [
      job.before && `without the ${what}: ${count(job.before) || "in time"}`,
      job.late > 0 && job.delay_of
        && `up to ${span(job.delay)} late, due ${clock(new Date(job.delay_of), undefined, false)}`,
      gap
        && `no start for ${span(job.gap)} from ` +
          `${clock(new Date(/** @type {string} */ (job.gap_from)), undefined, false)}, usually ${span(job.usual_gap)}`,
      ...reasons,
      job.assumed && "its duration is assumed",
    ].filter(Boolean).join(" · ")));
}

/** @typedef {import("../../api").Suggestion} Suggestion */

/** listed is how many moves are shown. */
const listed = 200;

/**
 * search makes the form that asks for a suggestion.
 * @param {(move: string) => void} submit gets the API's parameter move
 */
export function search(submit) {
  const names = h(
    "input", { value: "*", required: true, spellcheck: "false", autocomplete: "off", title: "* and ? are wildcards" });
  const later = h("input", { type: "number", value: "60", min: 1, max: 720, required: true });
  return h("form", {
    class: "panel framed better",
    onsubmit: (/** @type {Event} */ event) => {
      event.preventDefault();
      submit(`${names.value.trim()}=${later.value}m`);
    }
  },
    h("div", { class: "body" },
      h("div", { class: "bar" }, h("label", { class: "field" }, h("span", null, "Jobs that may move"), names),
        h("label", { class: "field" }, h("span", null, "Maximum delay (min)"), later),
        h("button", null, "Suggest better times")),
      h("p", { class: "soft" }, "A job with ", h("code", null, "orrery/move"),
        " in its labels has its own limit. Nothing changes until you accept a suggestion.")));
}

/**
 * suggestion shows the moves, and offers to make them.
 * @param {Suggestion} found
 * @param {() => void} changed is called when jobs were moved, or moved back
 */
export function suggestion({moves, days}, changed) {
  const dstDay = days[1];
  const checked = dstDay
    && `When the clocks change, on ${day(new Date(dstDay.from))}, ` +
      `${plural(dstDay.after, "execution is", "executions are")} not in time with the suggestion, ` +
      `and ${dstDay.before} without.`;
  if (moves.length === 0) {
    return h("p", { class: "banner amber no-better" },
      "No better times were found. Allow more jobs to move, or to move further. ", checked);
  }
  const at = (/** @type {string | undefined} */ time) => time && clock(new Date(time), undefined, false);
  const notes = h("div", null);
  post("v1/jobs:move", { moves }, {
    dry_run: true
  }).then((plan) => show(notes, cautions(plan.moves)), () => {}); // readers may not ask; the move itself reports errors
  return h("section", { class: "panel framed suggested" },
    h("header", null, h("h2", null, `Suggestion: start ${plural(moves.length, "job")} later`),
      h("div", { class: "tools" }, action({
        label: `Move ${plural(moves.length, "job")}`,
        class: "primary",
        role: "write",
        act: () => move(moves, changed)
      }))),
    h("div", { class: "body" }, checked && h("p", { class: "soft" }, checked), notes,
      h("div", { class: "moves", tabindex: 0, role: "region", "aria-label": "Suggested schedules" },
        h("table", null,
          h("thead", null,
            h("tr", null, h("th", null, "Job"), h("th", null, "Now"), h("th", null, "Suggested"),
              h("th", null, "New schedule"))),
          h("tbody", null,
            moves.slice(0, listed).map(
              ({ job, from, to, was, next }) => h("tr", null, h("td", null, h("a", { href: jobAddress(job) }, job)),
                h("td", { class: "soft", title: from }, at(was)), h("td", null, h("b", null, at(next))),
                h("td", { class: "soft" }, h("code", null, to))))))),
      moves.length > listed && h("p", { class: "soft" }, `These are the first ${listed}.`)));
}
