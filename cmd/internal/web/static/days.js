// Dates and wall clocks, for forms and calendars. The first script does without them.

import {day, fields, hour} from "./time.js";

/**
 * wallClock is what a clock in a zone shows at an instant, as a datetime-local input has it: 2026-12-21T03:00.
 * @param {Date | number} at
 * @param {string} zone
 */
export const wallClock = (at, zone) => new Date(fields(at, zone).asUTC).toISOString().slice(0, 16);

/**
 * instantOf is the inverse of wallClock. A time that DST repeats is its first occurrence, and one that it skips is
 * later by the length of the gap.
 * @param {string} text
 * @param {string} zone
 */
export function instantOf(text, zone) {
  const shown = Date.parse(`${text}Z`);
  const [early, late] = [shown - 24 * hour, shown + 24 * hour].map(
    (near) => shown - (fields(near, zone).asUTC - near)); // by the offsets before and after
  return new Date(fields(early, zone).asUTC !== shown && fields(late, zone).asUTC === shown ? late : early);
}

/**
 * midnight is when a day begins.
 * @param {string} date 2026-12-21
 * @param {string} zone
 */
export const midnight = (date, zone) => instantOf(`${date}T00:00`, zone);

/**
 * dateName is day for a date, which has no zone.
 * @param {string} date 2026-12-21
 */
export const dateName = (date) => day(new Date(date), "UTC");

/**
 * addDays adds days to a date.
 * @param {string} date
 * @param {number} days
 */
export const addDays = (date, days) =>
  new Date(Date.parse(`${date}T12:00:00Z`) + days * 24 * hour).toISOString().slice(0, 10);

/**
 * hourOf returns the start and end of an hour of a day; null if DST skips it.
 * @param {string} date
 * @param {number} shown
 * @param {string} zone
 * @returns {[Date, Date] | null}
 */
export function hourOf(date, shown, zone) {
  const begins = midnight(date, zone).getTime();
  const all = Array.from({ length: 26 }, (_, i) => begins + i * hour).filter((at) => {
    const is = fields(at, zone);
    return is.date === date && is.hour === shown;
  });
  return all.length ? [new Date(all[0]), new Date((all.at(-1) ?? 0) + hour)] : null;
}
