// A job's due times: the next ones, and what became of a past one.

import {get, jobPath} from "../api.js";
import {h} from "../dom.js";
import {touches} from "../live.js";
import {panel} from "../panel.js";
import {dueIn, executionAddress, sentencesOf, spaced} from "../parts.js";
import {clock, day, zone, zoneName} from "../time.js";

/** @typedef {import("../../api").Occurrence} Occurrence */

/**
 * zoneOf returns the time zone of a job's schedule.
 * @param {{timezone?: string, schedule?: string}} job
 */
export const zoneOf = (job) => job.timezone || /^(?:CRON_)?TZ=(\S+)/.exec(job.schedule ?? "")?.[1] || zone.cluster;

/**
 * dueTimes lists due times, with notes on DST, calendars, pauses and other jobs. If the job's clock shows other
 * times than the page's, they follow in a column of their own.
 * @param {readonly Occurrence[]} all
 * @param {string} ofJob the zone of its schedule
 */
export function dueTimes(all, ofJob) {
  const inZone = zone.of();
  const dues = all.map((one) => ({ at: new Date(one.due), touched: one.touched, notes: notesIn(inZone, one) }));
  const common = dues.length > 1 ? dues[0].notes.filter((note) => dues.every(({ notes }) => notes.includes(note))) : [];
  const seconds = dues.some(({ at }) => at.getUTCSeconds() !== 0);
  const other = dues.some(({ at }) => clock(at, ofJob) !== clock(at, inZone));
  const usual = new Set(dues.filter((due) => !due.touched).map(({ at }) => clock(at, ofJob, seconds)));
  /** @param {string} key @param {string} text */
  const remark = (key, text) => text && h("tr", { "data-key": key, class: "turned" }, h("td", { colspan: 3 }, text));
  return h("table", { class: "dues" },
    other
      && h("thead", null,
        h("tr", null, h("th", null, zoneName(inZone)),
          h("th", { colspan: 2, title: "The job’s zone" }, zoneName(ofJob)))),
    h("tbody", null,
      dues.map(
        ({ at, touched, notes }, i) =>
          [h("tr", { "data-key": at.toISOString(), class: touched ? "touched" : null },
             h("td", null,
               h("span", { class: i && day(at, inZone) === day(dues[i - 1].at, inZone) ? "same" : null },
                 day(at, inZone)),
               " ", h("b", null, clock(at, inZone, seconds))),
             other
               && h("td", { class: "soft" }, day(at, ofJob) !== day(at, inZone) && `${day(at, ofJob).split(" ")[0]} `,
                 clock(at, ofJob, seconds)),
             h("td", { class: "right soft" }, dueIn(at))),
            remark(`${at.toISOString()} notes`, notes.filter((note) => !common.includes(note)).join("; ")),
            touched
              && !(touched === "repeated" && dues[i + 1]?.touched === touched
                && day(dues[i + 1].at, ofJob) === day(at, ofJob))
              && remark(`${at.toISOString()} turned`,
                `${other ? `${zoneName(ofJob)}: ` : ""}${dstNote(touched, clock(at, ofJob, seconds), usual)}`)]),
      common.length > 0 && remark("common", `Each of these: ${common.join("; ")}`)));
}

/**
 * notesIn returns the notes on a due time, with their times in another zone than the job's.
 * @param {string} inZone
 * @param {Occurrence} occurrence
 */
function notesIn(inZone, { due, notes = [], note_pieces: pieces }) {
  /** @param {import("../../api").Piece} piece */
  function shown(piece) {
    if (!piece.at) return piece.text;
    const at = new Date(piece.at);
    const time = clock(at, inZone, false);
    return day(at, inZone) === day(new Date(due), inZone) ? time : `${day(at, inZone)} ${time}`;
  }
  return pieces?.map((note) => note.map(shown).join("")) ?? notes;
}

/**
 * dstNote explains what DST does to a due time. The skipped time is known only if the job is due
 * at one time of day.
 * @param {string} touched
 * @param {string} at
 * @param {Set<string>} usual
 */
function dstNote(touched, at, usual) {
  if (touched === "repeated") return `The clock goes back that day: ${at} occurs twice.`;
  const [missed] = usual;
  return usual.size === 1 && missed !== at
    ? `${missed} does not exist that day: runs at ${at}.`
    : `The clock goes forward that day: jobs due in the skipped hour run at ${at}.`;
}

/** @typedef {import("../../api").Why} Why */
/** @typedef {import("../../api").Job} Job */

/**
 * why explains the due time that the address names, or the latest.
 * @param {import("../navigation.js").Page} page
 * @param {string} job
 */
export function why(page, job) {
  let due = page.query.get("due") ?? "";
  const zone = h("span", null, "Due time");
  const field = h("input", {
    type: "search",
    value: due,
    placeholder: "the latest",
    spellcheck: "false",
    title: "Such as 02:30 or 2027-01-31 02:30",
    onchange: () => page.setQuery({ due: field.value.trim() || null }),
  });
  const answer = panel({
    signal: page.signal,
    when: (digest) => touches(digest, job),
    load: async (signal) => {
      const [explanation, of] = await Promise.all([
        get(jobPath(job, "/why"), due ? { due } : null, signal),
        get(jobPath(job), { fields: "timezone,schedule" }, signal)
      ]);
      zone.textContent = `Due time in ${zoneName(zoneOf(/** @type {Job} */ (of)))}`;
      return explanation;
    },
    view: (/** @type {Why} */ explanation) => [h("p", null, spaced(sentencesOf(explanation))),
      explanation.rule
        && h("p", { class: "soft" }, explanation.unsaid ? "The default is " : "The job sets ",
          h("code", null, explanation.rule), "."),
      explanation.execution
        && h("p", null,
          h("a", { href: executionAddress(job, explanation.execution) }, `See execution ${explanation.execution}`))],
  });
  return {
    node: h("div", null, h("div", { class: "bar" }, h("label", null, zone, " ", field)), answer.node),
    redraw: answer.redraw,
    /** @param {URLSearchParams} query */
    queryChanged(query) {
      const now = query.get("due") ?? "";
      if (now === due) return;
      due = now;
      field.value = now;
      answer.refresh();
    },
  };
}
