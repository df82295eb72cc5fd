// The calendar's month: each day with its starts, holidays and pauses.

import {addDays, dateName, midnight} from "../days.js";
import {h} from "../dom.js";
import {grouped} from "../parts.js";
import {fields, instant, plural} from "../time.js";
import {short} from "./heatmap.js";

/** @typedef {import("../../api").Upcoming} Upcoming */

/** named is how many holidays, and how many pauses, a day names. The legend has them all. */
const named = 2;

/**
 * monthOf returns the first day of a date's month, or of another one.
 * @param {string} date
 * @param {number} [later] in months
 */
export function monthOf(date, later = 0) {
  const at = new Date(`${date.slice(0, 7)}-01`);
  at.setUTCMonth(at.getUTCMonth() + later);
  return at.toISOString().slice(0, 10);
}

/**
 * monthName is December 2026.
 * @param {string} date
 */
export const monthName = (date) =>
  new Date(date).toLocaleDateString("en-GB", {month: "long", year: "numeric", timeZone: "UTC"});

/**
 * startsByDate sums up the buckets of each day.
 * @param {Upcoming} answer
 * @param {string} inZone
 */
const startsByDate = (answer, inZone) => new Map([
  ...grouped(answer.buckets, ({ at }) => fields(new Date(at), inZone).date)
].map(([date, buckets]) => [date, buckets.reduce((sum, { count }) => sum + count, 0)]));

/**
 * month draws the weeks of a month, from Monday to Sunday. Each day that is not over links to its minutes.
 * @param {Upcoming} answer
 * @param {import("./heatmap.js").View} view
 */
export function month(answer, {first, end, inZone, query, address}) {
  const starts = startsByDate(answer, inZone);
  const most = Math.max(...starts.values(), 1);
  const holidays = grouped(answer.holidays ?? [], ({ date }) => date);
  const today = fields(Date.now(), inZone).date;
  const column = (new Date(first).getUTCDay() + 6) % 7;

  /** @param {string} date */
  function cell(date) {
    const [from, to] = [date, addDays(date, 1)].map((one) => midnight(one, inZone));
    const past = date < today;
    const count = starts.get(date) ?? 0;
    const feasts = [...new Set(holidays.get(date)?.map(({ name, calendar }) => name || calendar))];
    const pauses = [...new Set(
      answer.pauses?.filter((window) => (instant(window.from) ?? from) < to && (instant(window.until) ?? to) > from)
        .map(({ pause }) => pause))];
    const text = [
      `${dateName(date)}: ${past ? "past" : plural(count, "start")}`, ...feasts,
      ...pauses.map((pause) => `paused by ${pause}`)
    ].join(", ");
    return h(past ? "div" : "a", {
      class: `date ${past ? "past" : ""} ${feasts.length ? "holiday" : ""} ${pauses.length ? "paused" : ""} ` +
        `${date === today ? "today" : ""}`,
      title: text,
      "data-key": date,
      style: date === first ? { "grid-column": column + 1 } : null,
      ...(!past && {
        href: address({ day: date, hour: null }),
        "aria-label": text,
        "aria-current": query.get("day") === date ? "date" : null
      }),
    },
      h("b", null, Number(date.slice(8))),
      count > 0
        && h("span", { class: "starts", style: { "--load": count / most } }, short(count),
          h("span", null, count === 1 ? " start" : " starts")),
      some(feasts, "feast"), some(pauses, "pause"));
  }

  return h("div", { class: "month-days" },
    Array.from(
      { length: 7 }, (_, i) => h("span", { class: "weekday" }, dateName(addDays(first, i - column)).split(" ")[0])),
    Array.from({ length: Number(addDays(end, -1).slice(8)) }, (_, i) => cell(addDays(first, i))));
}

/**
 * @param {string[]} names
 * @param {string} kind a class
 */
const some = (names, kind) => names.slice(0, named).map(
  (name, i) => h("span", { class: `name ${kind}` },
    i === named - 1 && names.length > named ? `and ${names.length - i} more` : name));
