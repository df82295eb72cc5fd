// What tells the runs of a job apart in a list: who started each, for which date, and with which values.

import {h} from "../dom.js";
import {causes} from "../parts.js";
import {fields, zone} from "../time.js";

/** @typedef {import("../../api").Execution} Execution */

/**
 * starter names who or what asked for a run, such as "ann" or "webhook github from 192.0.2.7"; "" if nobody with a name
 * did.
 * @param {Pick<Execution, "trigger" | "caller" | "source" | "by">} run an execution or a booking
 */
export function starter({trigger, caller, source, by = ""}) {
  if (trigger === "webhook") return `webhook ${caller ?? ""}`.trim();
  if (trigger === "file") return `file ${source}`;
  return source ?? (by === "anonymous" ? "" : by);
}

/**
 * origin says why an execution exists: "by ann", "backfill by ann for 2027-05-06". It leaves out a date that is only
 * the day on which the run began.
 * @param {Execution} x
 */
export function origin(x) {
  const who = starter(x);
  const cause = x.marked ? "marked as done"
    : x.follow_up        ? "follow-up"
    : who && (x.trigger || x.cause === "manual")
    ? ""
    : causes[x.cause] ?? x.cause;
  const dated = x.date && !x.trigger && x.date !== fields(Date.parse(x.created_at), zone.of()).date;
  return [
    [cause, who && `by ${who}`].filter(Boolean).join(" "),
    dated && [" ", h("span", { class: "whole" }, `for ${x.date}`)]
  ];
}

/**
 * chosenValues shows the values of a run, without its defaults.
 * @param {{values?: readonly import("../../api").Value[]}} run an execution or a booking
 */
export function chosenValues({values = []}) {
  const pairs = values.filter(({ source }) => source !== "default").map(({ name, text }) => `${name}=${text}`);
  return pairs.length > 0 && h("code", { class: "pairs", title: pairs.join("\n") }, pairs.join(" "));
}
