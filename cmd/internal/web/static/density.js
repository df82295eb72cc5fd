// A histogram of due times, and the time axis of all charts.

import { h, s } from "./dom.js";
import { clock, fields, plural, when, zone } from "./time.js";

/** @typedef {{at: string, count: number, jobs?: string[]}} Bucket */

/**
 * density draws the buckets between two instants. Empty buckets may be missing.
 * @param {object} o
 * @param {readonly Bucket[]} o.buckets
 * @param {Date} o.from
 * @param {Date} o.to
 * @param {number} o.step of a bucket, in seconds
 * @param {number} [o.height]
 * @param {number} [o.most] the count at full height; absent: the highest count
 */
export function density({ buckets, from, to, step, height = 64, most }) {
  const width = 600;
  const span = to.getTime() - from.getTime();
  const highest = most ?? Math.max(...buckets.map((b) => b.count), 1);
  /** @param {number} at */
  const x = (at) => ((at - from.getTime()) / span) * width;
  const wide = Math.max(1, (step * 1000 / span) * width - 0.6);
  const total = buckets.reduce((sum, b) => sum + b.count, 0);
  const inZone = zone.of();
  const marks = ticks(from, to);
  return s("svg", { class: "density", viewBox: `0 0 ${width} ${height + 14}`, preserveAspectRatio: "none", role: "img", "aria-label": `${plural(total, "start")} between ${when(from, inZone, false)} and ${when(to, inZone, false)}` },
    buckets.map((b) => {
      const high = Math.max(2, (height * b.count) / highest);
      const names = b.jobs?.length ? `: ${b.jobs.join(", ")}${b.count > b.jobs.length ? " …" : ""}` : "";
      return s("rect", { x: x(new Date(b.at).getTime()), y: height - high, width: wide, height: high }, s("title", null, `${when(new Date(b.at), inZone, false)} · ${plural(b.count, "start")}${names}`));
    }),
    s("line", { x1: 0, x2: width, y1: height + 0.5, y2: height + 0.5 }),
    marks.map((at) => s("line", { x1: x(at.getTime()), x2: x(at.getTime()), y1: height, y2: height + 4 })));
}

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
  for (let at = Math.ceil((from.getTime() - offset) / step) * step + offset; at <= to.getTime(); at += step) all.push(new Date(at));
  return all;
}

/**
 * scale returns the labels of the time axis.
 * @param {Date} from
 * @param {Date} to
 */
export const scale = (from, to) => ticks(from, to).map((at) => ({ at, left: (100 * (at.getTime() - from.getTime())) / (to.getTime() - from.getTime()), text: clock(at, zone.of(), false) }))
  .filter(({ left }) => left > 2 && left < 98); // others would be pushed into their neighbours

/**
 * axis centres each label on its place, as far as its ends allow.
 * @param {readonly {left: number, text: string}[]} marks left is in percent
 */
export const axis = (marks) => h("div", { class: "scale" }, marks.map(({ left, text }) => {
  const half = `${text.length / 2}ch`;
  return h("span", { style: { left: `clamp(${half}, ${left}%, 100% - ${half})` } }, text);
}));
