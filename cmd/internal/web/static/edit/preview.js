// The editor's live preview: what saving would change, move and hold back, and how many other jobs start at the same
// time.

import {get, Problem, request} from "../api.js";
import {changes} from "../diff.js";
import {h, show} from "../dom.js";
import {dueTimes, zoneOf} from "../job/due.js";
import {editAddress, jobTable, time} from "../parts.js";
import {heldRuns} from "../resume.js";
import {clock, instant, plural} from "../time.js";

/** @typedef {import("../../api").Change} Change */
/** @typedef {{line?: number, column?: number, field?: string, message: string}} Mistake */

/** pause is the debounce time for typing, in milliseconds. */
const pause = 350;

/**
 * preview creates the panel.
 * @param {object} o
 * @param {AbortSignal} o.signal
 * @param {{kind: string, name: string}} o.subject what is edited; a new one has no name
 * @param {(line: number, column?: number) => void} o.go moves the caret
 * @param {(marks: Map<number, string>) => void} o.mark
 * @param {(change: (text: string) => string) => void} o.write changes the text
 * @param {(changes: Change[], text: string) => void} o.planned is called with the plan of a valid text
 */
export function preview(o) {
  const node = h("section", { class: "panel framed effect", "aria-live": "polite" },
    h("div", { class: "body" }, h("p", { class: "loading" }, "Loading…")));
  const body = /** @type {Element} */ (node.firstElementChild);
  const others = crowd(o.write);
  /** @type {AbortController | null} */
  let asked = null;
  /** @type {number | undefined} */
  let timer;
  o.signal.addEventListener("abort", () => {
    clearTimeout(timer);
    asked?.abort();
  });

  /** @param {string} text */
  async function validate(text) {
    asked?.abort();
    const mine = new AbortController();
    asked = mine;
    const slow = setTimeout(() => node.setAttribute("aria-busy", "true"), 300);
    try {
      const { data } = await request("POST", "v1/jobs:plan",
        { query: { next: 5 }, body: text, headers: { "Content-Type": "text/yaml" }, signal: mine.signal });
      if (mine === asked) draw(data.changes, text);
    } catch (error) {
      if (mine === asked && !o.signal.aborted) refuse(/** @type {Error} */ (error), text);
    } finally {
      clearTimeout(slow);
      if (mine === asked) node.removeAttribute("aria-busy");
    }
  }

  /** @param {Mistake} mistake */
  const row = (mistake) => h("li", null,
    mistake.line
      ? h("button", { class: "plain", onclick: () => o.go(Number(mistake.line), mistake.column) },
          h("b", null, `line ${mistake.line}`), " ", mistake.message)
      : mistake.message);

  /**
   * @param {Error} error
   * @param {string} text
   */
  function refuse(error, text) {
    const status = error instanceof Problem ? error.status : 0;
    if (status !== 400) {
      show(body,
        h("p", { class: "trouble", role: "alert" }, error.message, " ",
          h("button", { class: "small", onclick: () => validate(text) }, "Retry")));
      return;
    }
    const all = mistakesOf(/** @type {Problem} */ (error));
    o.mark(new Map(all.flatMap((mistake) => (mistake.line ? [[mistake.line, "wrong"]] : []))));
    show(body, h("h2", { class: "bad" }, all.length === 1 ? "There is a mistake" : `There are ${all.length} mistakes`),
      h("ul", { class: "mistakes" }, all.map(row)));
  }

  /**
   * @param {Change[]} all
   * @param {string} text
   */
  function draw(all, text) {
    o.planned(all, text);
    const warnings = all.flatMap(warningsOf);
    o.mark(new Map(warnings.flatMap((warning) => (warning.line ? [[warning.line, "odd"]] : []))));
    show(body, all.length === 0 && h("h2", null, "No definition found"),
      all.length > 1
        && h(
          "h2", null, `The text has ${plural(all.length, all.some((change) => change.kind) ? "definition" : "job")}`),
      warnings.length > 0 && h("ul", { class: "mistakes odd" }, warnings.map(row)),
      all.map((change) => one(change, all.length === 1, text)));
    if (all.length === 1 && all[0].next?.length) {
      body.querySelector(".dues")?.before(others.node);
      others.read(text, o.signal);
    }
  }

  /**
   * @param {Change} change
   * @param {boolean} alone
   * @param {string} text
   */
  function one(change, alone, text) {
    const { name, action, held } = change;
    const kind = change.kind || "job";
    const changed = change.key_changes ?? change.changes;
    const count = changed?.length ?? change.fields?.length ?? 0;
    return h("section", { "data-key": `${kind} ${name}` },
      h("h2", null,
        action === "create" ? `Creates ${name}`
          : action === "update"
          ? `Changes ${plural(count, "field")} of ${name}`
          : `No changes to ${name}`),
      alone && o.subject.name && name !== o.subject.name
        && h(
          "p", { class: "amber" }, `The name has changed: this creates a copy, and ${o.subject.name} stays unchanged.`),
      alone && !o.subject.name && action !== "create"
        && h("p", { class: "amber" }, `A ${kind} with this name already exists. `,
          h("a", { href: editAddress(kind, name) }, "Edit it"), ", or choose another name."),
      action === "update" && changed?.length
        && changes(
          changed.map((c) => ({ field: c.field, before: byLine(c.field, c.before), after: byLine(c.field, c.after) }))),
      change.schedule_text
        && h("h3", null, kind === "job" ? "Runs " : kind === "scope" && name !== "*" && "A job ", change.schedule_text),
      kind === "calendar" && action === "update" && moves(change),
      held && held.due > 0 &&
        [
          h("h3", null, `Holds back ${plural(held.due, "due time")} of ${plural(held.all_jobs, "job")}`), heldRuns(held)
        ],
      alone && change.next?.length && dueTimes(change.next, zoneOf(scheduleOf(text))));
  }

  return {
    node,
    /** @param {string} text */
    typed(text) {
      clearTimeout(timer);
      timer = setTimeout(() => validate(text), pause);
    },
    validate,
    /** @param {Error} error */
    refuse: (error, text = "") => refuse(error, text),
  };
}

/**
 * byLine puts a calendar's dates on separate lines, so that they are compared one by one.
 * @param {string} field
 * @param {unknown} value
 */
const byLine = (field, value) => (field === "dates" && Array.isArray(value) ? `${value.join("\n")}\n` : value);

/**
 * moves lists the jobs whose due times an edit of a calendar changes, each with the first that differs.
 * @param {Change} change
 */
function moves({ moves: listed = [], all_moves: all = 0 }) {
  if (all === 0) return h("p", { class: "soft" }, "No due time changes in the next year.");
  const at = (/** @type {string | undefined} */ due) => time(due, { seconds: false, none: "never" });
  return [
    h("h3", null, `Moves due times of ${plural(all, "job")}`),
    jobTable(["Job", "Was due", "Will be due"],
      listed.map(
        ({ job, before, after, past }) => [job, at(before),
          [
            at(after),
            instant(past) && h("p", { class: "amber" }, at(past), " has passed, so the job does not run for it")
          ]]),
      all)
  ];
}

/**
 * mistakesOf returns the errors that a problem lists, or else the lines of its message.
 * @param {Problem} problem
 * @returns {Mistake[]}
 */
export const mistakesOf = (problem) =>
  (problem.more.errors?.length ? problem.more.errors : problem.message.split("\n").map((message) => ({message})));

/**
 * warningsOf returns the warnings of a change, with their positions if they have any.
 * @param {Change} change
 * @returns {Mistake[]}
 */
function warningsOf({ warnings = [], warning_parts: all = [] }) {
  return warnings.map(
    (warning) => all.find((parts) => parts.warning === warning && parts.line) ?? { message: warning });
}

/** @typedef {import("../../api").Crowd} Crowd */

/** many is how many jobs in one minute are worth mentioning. */
const many = 5;

/** line matches a top-level field whose value is on its line; the parts are the key, the value and a comment. */
const line = (/** @type {string} */ field) =>
  new RegExp(`^(${field}:[ \\t]*)("[^"\\n]*"|'[^'\\n]*'|[^\\s"'[|>#].*?)([ \\t]+#.*|[ \\t]*)$`, "m");

/**
 * scheduleOf reads the fields that decide when a job is due, if they are written plainly.
 * @param {string} text
 */
export function scheduleOf(text) {
  const [name, schedule, timezone] =
    ["name", "schedule", "timezone"].map((field) => line(field).exec(text)?.[2].replace(/^(["'])(.*)\1$/, "$2"));
  return { name, schedule, timezone };
}

/**
 * withSchedule returns a definition with another schedule.
 * @param {string} text
 * @param {string} schedule
 */
export const withSchedule = (text, schedule) =>
  text.replace(line("schedule"), (_, key, __, comment) => `${key}"${schedule}"${comment}`);

/**
 * crowd creates the hint about a busy minute, which is hidden while there is none.
 * @param {(change: (text: string) => string) => void} write changes the text
 */
export function crowd(write) {
  const node = h("p", { class: "crowd", hidden: true, "data-key": "crowd" });
  let asked = "";
  return {
    node,
    /**
     * read asks about a definition, unless its schedule is the same as before.
     * @param {string} text
     * @param {AbortSignal} signal
     */
    async read(text, signal) {
      const job = scheduleOf(text);
      const mine = JSON.stringify(job);
      if (mine === asked) return;
      asked = mine;
      node.hidden = true;
      /** @type {Crowd | null} */
      const answer = job.schedule
        ? await get("v1/schedules:crowd", job, signal).catch(() => null)
        : null; // the preview reports errors
      if (mine !== asked || !answer?.at) return;
      const { jobs, frequent, quiet } = answer;
      const at = (/** @type {string | undefined} */ time) => clock(new Date(time ?? 0), zoneOf(job), false);
      node.hidden = jobs + frequent < many || (jobs < many && !quiet);
      show(node,
        h("span", null,
          h("b", null, `${plural(jobs || frequent, "other job starts", "other jobs start")} at ${at(answer.at)}`),
          jobs > 0 && frequent > 0 && `, plus ${plural(frequent, "frequent job")}`,
          quiet ? `; ${at(quiet.at)} is ${quiet.jobs + quiet.frequent < many ? "quiet" : "quieter"}.` : "."),
        quiet
          && h("button",
            { type: "button", class: "small", onclick: () => write((now) => withSchedule(now, quiet.schedule)) },
            `Use ${at(quiet.at)}`));
    },
  };
}
