// The filters of the list of executions. They live in the URL's query; typed times are in the display zone.

import {addDays, instantOf, midnight, wallClock} from "../days.js";
import {h} from "../dom.js";
import {causeChoices, reasonText} from "../parts.js";
import {fields, instant, zone} from "../time.js";

/** @typedef {{from: Date | null, to: Date | null}} Period null: it is open at that end */

/** periods are the named periods. They are relative to now, also in a saved URL. */
const periods = /** @type {[string, string][]} */ ([
  ["hour", "Last hour"], ["night", "Last night"], ["today", "Today"], ["yesterday", "Yesterday"],
  ["this-month", "This month"], ["last-month", "Last month"]
]);

/**
 * datesOf returns the first date of a named day or month, and of the next. They are those of the cluster's zone, so
 * that all readers and the command line get the same list.
 * @param {URLSearchParams} query
 * @returns {string[] | undefined}
 */
export function datesOf(query) {
  const today = fields(Date.now(), zone.cluster).date;
  const firstOf = (/** @type {string} */ date) => `${date.slice(0, 7)}-01`;
  const month = firstOf(today);
  switch (query.get("when")) {
    case "today":
      return [today, addDays(today, 1)];
    case "yesterday":
      return [addDays(today, -1), today];
    case "this-month":
      return [month, firstOf(addDays(month, 31))];
    case "last-month":
      return [firstOf(addDays(month, -1)), month];
  }
  return undefined;
}

/**
 * at returns a time of today, or of an earlier day, in the display zone.
 * @param {string} time such as 08:00
 * @param {number} [daysAgo]
 */
const at = (time, daysAgo = 0) =>
  instantOf(`${addDays(fields(Date.now(), zone.of()).date, -daysAgo)}T${time}`, zone.of());

/**
 * periodOf returns the period that a query names.
 * @param {URLSearchParams} query
 * @returns {Period}
 */
export function periodOf(query) {
  switch (query.get("when")) {
    case "hour":
      return { from: new Date(Date.now() - 3600_000), to: null };
    case "night":
      return { from: at("18:00", 1), to: at("08:00") };
  }
  const dates = datesOf(query);
  if (dates) return { from: midnight(dates[0], zone.cluster), to: midnight(dates[1], zone.cluster) };
  return { from: instant(query.get("from")), to: instant(query.get("to")) };
}

/**
 * toField formats an instant for a datetime-local input.
 * @param {Date | null} instant
 */
const toField = (instant) => (instant ? wallClock(instant, zone.of()) : "");

/**
 * fromField parses such an input; null if it is empty.
 * @param {string} text
 */
const fromField = (text) => (text ? instantOf(text, zone.of()).toISOString().replace(/:\d\d\.000Z/, "Z") : null);

/** @typedef {import("../navigation.js").Page} Page */

export const states = /** @type {[string, string][]} */ ([
  ["Failed", "failed,lost"], ["Skipped", "skipped"], ["Waiting", "queued,backoff"], ["Running", "running,cancelling"]
]);

/** unrepaired selects the failures whose work is not done. Only the server knows which those are. */
export const unrepaired = "unrepaired";

const reasons = [
  "exit",
  "timeout",
  "deadline",
  "start_deadline",
  "user",
  "replaced",
  "overlap",
  "queue_full",
  "misfire",
  "paused",
  "disabled",
  "deleted",
  "cut_off",
  "silent",
  "restarted",
  "refused",
  "shutdown",
  "start_failed",
  "unplaced",
  "early",
  "over",
  "resumed",
  "restored",
  "no_ping",
  "parameters",
  "incomplete",
  "rejected",
  "unapproved",
].map((reason) => /** @type {[string, string]} */ ([reason, reasonText({ reason })]));

/** rare are the filters under "More filters"; the API gets the plain ones as they are. */
const plain = ["search", "job", "member", "reason", "cause", "date", "key", "by"],
      rare = [...plain, "param", "from", "to"];

/**
 * filterOf returns the API's parameters for a query.
 * @param {URLSearchParams} query
 * @returns {Record<string, string | null>}
 */
export function filterOf(query) {
  const { from, to } = periodOf(query);
  const minute = (/** @type {Date | null} */ at) =>
    at && `${at.toISOString().slice(0, 16)}Z`; // so that it is the same list for a while
  const [param, ...value] = (query.get("param") ?? "").split("=");
  return {
    ...Object.fromEntries(["state", ...plain].map((name) => [name, query.get(name)])),
    [`param[${param}]`]: value.join("="),
    from: minute(from),
    to: minute(to)
  };
}

/**
 * clear removes all filters.
 * @param {Page} page
 */
export const clear = (page) =>
  page.setQuery(Object.fromEntries([...rare, "when", "state", "grep"].map((name) => [name, null])), {push: true});

/**
 * pastFilter is the bar above the list.
 * @param {Page} page
 * @param {URLSearchParams} query
 */
export function pastFilter(page, query) {
  const { from, to } = periodOf(query);
  const iso = (/** @type {Date | null} */ at) => at && at.toISOString();
  return [
    presets(page, query, "When", "when", periods.map(([value, words]) => [words, value])),
    presets(page, query, "State", "state", [["Not repaired", unrepaired], ...states]),
    h("input", {
      type: "search",
      value: query.get("grep") ?? "",
      placeholder: "Search their output",
      "aria-label": "Search their output",
      maxlength: 200,
      spellcheck: "false",
      onchange: (/** @type {Event} */ event) => page.setQuery({ grep: given(event) }, { push: true })
    }),
    h("details", { open: rare.some((name) => query.get(name)) }, h("summary", null, "More filters"),
      h("div", { class: "bar" }, text(page, query, "search", "Value, item, key or name"),
        text(page, query, "job", "Job, full name"), text(page, query, "member", "Member"),
        text(page, query, "param", "Parameter", { placeholder: "name=value", pattern: "[^=]+=.+" }),
        text(page, query, "key", "Key"), text(page, query, "by", "Started by"),
        text(page, query, "date", "For the date", { type: "date" }), choice(page, query, "reason", "Reason", reasons),
        choice(page, query, "cause", "Cause", causeChoices),
        moment("From", from, (at) => page.setQuery({ when: null, from: at, to: iso(to) })),
        moment("To", to, (at) => page.setQuery({ when: null, from: iso(from), to: at })))),
  ];
}

/**
 * @param {Page} page
 * @param {URLSearchParams} query
 * @param {string} label
 * @param {string} name
 * @param {[string, string][]} all
 */
const presets = (page, query, label, name, all) => h("div", { class: "presets", role: "group", "aria-label": label },
  all.map(([words, value]) => h("button", {
    type: "button",
    "aria-pressed": query.get(name) === value ? "true" : "false",
    onclick: () => page.setQuery(
      { [name]: query.get(name) === value ? null : value, ...(name === "when" && { from: null, to: null }) },
      { push: true }),
  },
            words)));

/** @param {Event} event */
const given = (event) => /** @type {HTMLInputElement} */ (event.target).value.trim();

/**
 * @param {Page} page
 * @param {URLSearchParams} query
 * @param {string} name
 * @param {string} label
 * @param {Record<string, string>} [more] attributes of the input
 */
const text = (page, query, name, label, more) => h("label", { class: "field" }, h("span", null, label), h("input", {
  ...more,
  value: query.get(name) ?? "",
  spellcheck: "false",
  autocomplete: "off",
  onchange: (/** @type {Event} */ event) =>
    /** @type {HTMLInputElement} */ (event.target).reportValidity() && page.setQuery({ [name]: given(event) })
}));

/**
 * @param {Page} page
 * @param {URLSearchParams} query
 * @param {string} name
 * @param {string} label
 * @param {[string, string][]} all
 */
const choice = (page, query, name, label, all) => h("label", { class: "field" }, h("span", null, label),
  h("select", { onchange: (/** @type {Event} */ event) => page.setQuery({ [name]: given(event) }) }, [
    ["", "any"], ...all
  ].map(([value, words]) => h("option", { value, selected: value === (query.get(name) ?? "") }, words))));

/**
 * @param {string} label
 * @param {Date | null} at
 * @param {(at: string | null) => void} setQuery
 */
const moment = (label, at, setQuery) => h("label", { class: "field" }, h("span", null, label), h("input", {
  type: "datetime-local",
  value: toField(at),
  onchange: (/** @type {Event} */ event) => setQuery(fromField(given(event)))
}));
