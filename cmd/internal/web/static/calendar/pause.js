// The form for a new pause: whom, when, how long, and what happens to the missed runs.

import {pauseText} from "../actions.js";
import {pathOf, request} from "../api.js";
import {addDays, instantOf, wallClock} from "../days.js";
import {h} from "../dom.js";
import {ask, labelled, mistakes, segments} from "../form.js";
import {team} from "../navigation.js";
import {newAddress, undoable, withoutFields} from "../parts.js";
import {heldJobs, heldWarnings} from "../resume.js";
import {loadOverview, may, me} from "../state.js";
import {digits, fields, hour, plural, zone, zoneName} from "../time.js";

/** @typedef {import("../../api").Named} Named */

/**
 * @typedef {object} Answers what the form asks
 * @property {string} whom "all", "members", or "scope:" and a scope
 * @property {string} which names or patterns of jobs, or tags of members, with spaces or commas between them
 * @property {Date} from
 * @property {Date | null} until null: it lasts until it is resumed
 * @property {string} repeat "", "daily" or "weekly"
 * @property {string} missed
 * @property {string} reason
 */

/** lengths are those that take one tap, in hours. */
const lengths = /** @type {[string, string][]} */ ([["1", "1 h"], ["4", "4 h"], ["24", "24 h"]]);

/** evening is when a later pause begins, unless the user changes it. */
const evening = "22:00";

/** mostNamesakes is how many pauses can begin in one minute for the same jobs; the form numbers their names. */
const mostNamesakes = 9;

/**
 * definitionOf returns the pause that the answers describe. Its name says whom it holds, and from when.
 * @param {Answers} answers
 * @param {string} inZone in which a pause repeats
 * @returns {Named & {pause: string}}
 */
export function definitionOf({whom, which, from, until, repeat, missed, reason}, inZone) {
  const words = which.split(/[\s,]+/).filter(Boolean);
  const scope = /^scope:(.*)/.exec(whom)?.[1];
  const [date, time] = wallClock(from, inZone).split("T");
  const [hours, minutes] = time.split(":").map(Number);
  if (until && until <= from) throw new Error("The end must be after the beginning.");
  if (repeat && !until) throw new Error("A pause that repeats needs an end.");
  const weekday =
    repeat === "weekly" ? ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"][new Date(date).getUTCDay()] : "*";
  const subject = scope ?? (whom === "all" && words.length ? "jobs" : whom);
  const name = `${subject}-${repeat || date}-${time.replace(":", "")}`;
  const window = repeat && until ? {
    schedule: `${minutes} ${hours} * * ${weekday}`, for: `${(until.getTime() - from.getTime()) / 60_000}m`,
      timezone: inZone
  } : { until: until?.toISOString() };
  const covered = whom === "members"
    ? { members: Object.fromEntries(words.map(tag)) }
    : { scope, jobs: words.length ? words : undefined, missed: /** @type {Named["missed"]} */ (missed) };
  return { pause: name, description: reason.trim(), from: from.toISOString(), ...window, ...covered };
}

/** @param {string} word */
function tag(word) {
  const [, name, value] = /^([^=]+)=(.+)$/.exec(word) ?? [];
  if (!name) throw new Error(`“${word}” is not a tag: expected a name and a value, such as role=db.`);
  return [name, value];
}

/** targetField offers what the user may pause. Among several, only the page's scope is preselected. */
function targetField() {
  const scopes =
    me.scopes.filter((scope) => may("write", scope)).map((scope) => [`scope:${scope}`, `Jobs of ${scope}`]);
  const all = may("write", "*")
    ? [...scopes, ["all", scopes.length ? "Jobs of all scopes" : "Jobs"], ["members", "Members"]]
    : scopes;
  const chosen =
    all.find(([value]) => value === `scope:${team()}`) ?? (all.length === 1 || scopes.length === 0 ? all[0] : null);
  return h("select", { required: true, autofocus: true }, !chosen && h("option", { value: "" }, "Choose…"),
    all.map((one) => h("option", { value: one[0], selected: one === chosen }, one[1])));
}

/** planPause asks for a pause, shows what it will hold back, and saves it. */
export function planPause() {
  const inZone = zone.of();
  const today = fields(Date.now(), inZone).date;
  const tonight = `${wallClock(Date.now(), inZone) < `${today}T${evening}` ? today : addDays(today, 1)}T${evening}`;
  const whom = targetField();
  const text = (/** @type {string} */ placeholder) =>
    h("input", { placeholder, autocomplete: "off", autocapitalize: "none", spellcheck: "false" });
  const [jobs, tags, reason] =
    [text("all, or db-*"), text("role=db"), h("input", { placeholder: "optional", autocomplete: "off" })];
  const begins = segments("Begins", [["now", "Now"], ["later", "Later"], ["daily", "Daily"], ["weekly", "Weekly"]]);
  const from = h("input", { type: "datetime-local", required: true, value: tonight });
  const lasts = segments("Lasts", [...lengths, ["until", "Until…"], ["open", "No end"]]);
  const until =
    h("input", { type: "datetime-local", required: true, value: `${addDays(tonight.slice(0, 10), 1)}T06:00` });
  const missed =
    segments("Missed due times", [["", "Job’s rule"], ["skip", "Skip"], ["once", "Run once"], ["all", "Run all"]]);
  tags.required = true;

  /** asked are the fields that only some answers need. */
  const asked = /** @type {[HTMLElement, () => boolean][]} */ ([
    [labelled("Which jobs", jobs), () => whom.value !== "members"],
    [labelled("With the tags", tags), () => whom.value === "members"],
    [labelled(`At, in ${zoneName(inZone)}`, from), () => begins.value !== "now"],
    [labelled(`Until, in ${zoneName(inZone)}`, until), () => lasts.value === "until"],
    [missed.node, () => whom.value !== "members"],
  ]);
  const [jobsField, tagsField, fromField, untilField] = asked.map(([node]) => node);
  function arrange() {
    for (const [node, needed] of asked) {
      node.hidden = !needed();
      for (const control of node.querySelectorAll("input")) {
        control.disabled = node.hidden; // else it would have to be valid
      }
    }
  }

  function answers() {
    const start =
      begins.value === "now" ? new Date(Math.floor(Date.now() / 1000) * 1000) : instantOf(from.value, inZone);
    const end = lasts.value === "open" ? null
      : lasts.value === "until"
      ? instantOf(until.value, inZone)
      : new Date(start.getTime() + Number(lasts.value) * hour);
    const repeat = ["daily", "weekly"].includes(begins.value) ? begins.value : "";
    if (end && end.getTime() <= Date.now() && !repeat) throw new Error("This time has already passed.");
    return {
      whom: whom.value,
      which: (tagsField.hidden ? jobs : tags).value,
      from: start,
      until: end,
      repeat,
      missed: missed.value,
      reason: reason.value
    };
  }

  arrange();
  return ask("Plan a pause",
    h(
      "div",
      { class: "pause-form", oninput: arrange },
      h("div", { class: "pair" }, labelled("Applies to", whom), jobsField, tagsField),
      begins.node,
      fromField,
      lasts.node,
      untilField,
      missed.node,
      labelled("Reason", reason),
      h("p", { class: "soft" }, "For other schedules, ", h("a", { href: newAddress("pause") }, "write a definition"),
        "."),
      ),
    {
      does: "Save the pause",
      preview: () => preview(answers(), inZone),
      act: async () => save(definitionOf(answers(), inZone))
    });
}

/**
 * preview says what a pause would do.
 * @param {Answers} answers
 * @param {string} inZone
 */
async function preview(answers, inZone) {
  const definition = {...definitionOf(answers, inZone), pause: `draft-${Date.now()}` }; // not compared with a namesake
  /** @type {{data: import("../../api").Change}} */
  const { data } =
    await request("PUT", pathOf("pause", definition.pause), { query: { dry_run: true }, body: definition });
  const { held, warning_parts } = data;
  const noEnd = warning_parts?.find(({ field, missing }) => field === "until" && missing); // the preview says so itself
  const warnings = data.warnings?.filter((warning) => warning !== noEnd?.warning);
  const { from, until, whom, repeat } = answers;
  const window = {
    pause: "",
    whom: "",
    from: from.toISOString(),
    until: until?.toISOString(),
    active: from.getTime() <= Date.now()
  };
  return h("div", { class: "pause-effect" },
    h("p", null, h("b", null, pauseText(window), repeat && `, and then ${repeat}`, ". "),
      whom === "members" ? "No job starts on these members during the pause."
        : !until         ? "These jobs do not start until somebody ends the pause."
                         : !held?.due && "No job is due during the pause."),
    held && held.due > 0
      && h("details", null,
        h("summary", null,
          `Holds back ${plural(held.due, "due time")} of ${plural(held.all_jobs, "job")}; ` +
            `${held.runs ? digits(held.runs) : "none"} will run afterwards.`),
        heldJobs(held)),
    held && heldWarnings(held), mistakes(withoutFields({ warnings, warning_parts }), "odd"));
}

/**
 * save writes a new pause, never over another one, and offers to undo that.
 * @param {Named & {pause: string}} definition
 */
async function save(definition) {
  for (let n = 1;; n++) {
    const pause = n === 1 ? definition.pause : `${definition.pause}-${n}`;
    try {
      await request(
        "PUT", pathOf("pause", pause), { body: {...definition, pause }, headers: { "If-None-Match": "*" } });
    } catch (error) {
      if (/** @type {any} */ (error).status === 412 && n < mostNamesakes) continue;
      throw error;
    }
    undoable(`The pause “${pause}” is saved.`, async () => {
      await request("DELETE", pathOf("pause", pause));
      return `The pause “${pause}” is deleted.`;
    });
    return loadOverview();
  }
}
