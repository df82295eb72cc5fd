// The time axis of all charts.

import {h} from "./dom.js";
import {clock, day, fields, hour, zone} from "./time.js";

/**
 * ticks are round times between two instants, at most eight.
 * @param {Date} from
 * @param {Date} to
 */
export function ticks(from, to) {
  const minutes = [1, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440, 10080];
  const span = to.getTime() - from.getTime();
  const step = 60000 * (minutes.find((m) => span / (m * 60000) <= 8) ?? 10080);
  const offset = Math.round((from.getTime() - fields(from, zone.of()).asUTC) / 60000) * 60000;
  /** @type {Date[]} */
  const all = [];
  for (let at = Math.ceil((from.getTime() - offset) / step) * step + offset; at <= to.getTime(); at += step) {
    all.push(new Date(at));
  }
  return all;
}

/**
 * date is 21 Dec, also for a midnight that DST has moved to 23:00.
 * @param {Date} at
 */
const date = (at) => day(new Date(at.getTime() + hour)).split(" ").slice(1, 3).join(" ");

/**
 * scale returns the labels of the time axis. Beyond four days, all ticks are midnights, and get dates.
 * @param {Date} from
 * @param {Date} to
 */
export const scale = (from, to) =>
  ticks(from, to)
    .map((at) => ({
      at,
      left: (100 * (at.getTime() - from.getTime())) / (to.getTime() - from.getTime()),
      text: to.getTime() - from.getTime() > 96 * hour ? date(at) : clock(at, zone.of(), false)
    }))
    .filter(({left}) => left > 2 && left < 98); // others would be pushed into their neighbours

/**
 * axis centres each label on its place, as far as its ends allow.
 * @param {readonly {left: number, text: string}[]} marks left is in percent
 */
export const axis = (marks) => h("div", {class: "scale"}, marks.map(({left, text}) => {
  const half = `${text.length / 2}ch`;
  return h("span", { style: { left: `clamp(${half}, ${left}%, 100% - ${half})` } }, text);
}));
