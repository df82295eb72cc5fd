// The calendar's views: a heat map of due times by hour with holidays and pauses, the busiest minutes, and the free
// periods.

import {pauseText} from "../actions.js";
import {addDays, dateName, midnight} from "../days.js";
import {h} from "../dom.js";
import {action, editAddress, empty, grouped, jobAddress, period} from "../parts.js";
import {clock, day, fields, hour, instant, plural, span, zone} from "../time.js";

/** @typedef {import("../../api").Due} Bucket */
/** @typedef {import("../../api").Upcoming} Upcoming */

/**
 * @typedef {object} View the days that the page shows
 * @property {string} first
 * @property {string} end the day after the last
 * @property {string} inZone
 * @property {URLSearchParams} query
 * @property {(changes: Record<string, string | null>) => string} address of the page with a changed query
 */

/** shown is the number of days in the heat map. */
export const shown = 7;

/** few is the number of starts below which a period never counts as busy. */
export const few = 5;

/**
 * sentence names the busiest hour.
 * @param {Upcoming} answer
 * @param {string} inZone
 */
export function sentence(answer, inZone) {
  const top = answer.buckets.reduce(
    (/** @type {Bucket | null} */ most, each) => (most && most.count >= each.count ? most : each), null);
  if (!top) return answer.folded ? "Only frequent jobs are due on these days." : "Nothing is due on these days.";
  const at = new Date(top.at);
  const paused = answer.paused ? "The schedule is paused. Otherwise: " : "";
  const all = `${paused}${plural(answer.total, "job start")}${answer.cut ? " or more" : ""}`;
  if (top.count < few) return `${all}, never many at once.`;
  if (levels(answer.buckets.slice(1))(top.count) < 3) return `${all}, spread evenly over the hours.`;
  return `${all}. The busiest hour is ${day(at, inZone)}, ${clock(at, inZone, false)}, with ` +
    `${plural(top.count, "start")}.`;
}

/**
 * levels rates an hour's load against the others, from 0 (empty) to 5. A constant base load is
 * subtracted, and small differences stay small.
 * @param {readonly Bucket[]} buckets
 */
export function levels(buckets) {
  const counts = buckets.map((bucket) => bucket.count);
  const most = Math.max(...counts, 1);
  const hours =
    buckets.length ? (Date.parse(buckets[buckets.length - 1].at) - Date.parse(buckets[0].at)) / hour + 1 : 0;
  const least = hours > buckets.length ? 0 : Math.min(...counts, most);
  const range = Math.max(most - least, most / 4, few);
  return (/** @type {number} */ count) =>
           (count ? Math.min(5, Math.max(1, Math.ceil(5 * Math.sqrt(Math.max(0, count - least) / range)))) : 0);
}

/**
 * map draws the hours of each day; busier hours are darker. Holidays and hours with a pause are marked.
 * @param {Upcoming} answer
 * @param {View} view
 */
export function map(answer, {first, inZone, query, address}) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  /** @type {Map<string, string>} */
  const names = new Map();
  for (const { at, count, jobs } of answer.buckets) {
    const is = fields(new Date(at), inZone);
    const key = `${is.date} ${is.hour}`;
    counts.set(key, (counts.get(key) ?? 0) + count);
    names.set(key, `${jobs.join(", ")}${count > jobs.length ? " …" : ""}`);
  }
  const paused = pausedHours(answer, inZone);
  const holidays = new Set(answer.holidays?.map((holiday) => holiday.date));
  const level = levels(answer.buckets.slice(1)); // the first hour may be partly over
  const now = fields(Date.now(), inZone);
  const days = Array.from({ length: shown }, (_, i) => addDays(first, i));
  return h("div", { class: "heat" },
    Array.from({ length: 24 },
      (_, i) => h("span", { class: "at", style: { "--hour": i + 2, "--day": 1 } }, String(i).padStart(2, "0"))),
    days.map((date, d) => [h("a", {
      class: `of ${holidays.has(date) ? "holiday" : ""}`,
      href: address({ day: date, hour: null }),
      "data-row": true,
      "aria-current": query.get("day") === date ? "date" : null,
      style: { "--hour": 1, "--day": d + 2 }
    },
                             weekday(midnight(date, inZone), inZone)),
               Array.from({ length: 24 }, (_, i) => {
                 const count = counts.get(`${date} ${i}`) ?? 0;
                 const past = date < now.date || (date === now.date && i < now.hour);
                 const open = query.get("day") === date && query.get("hour") === String(i);
                 const pauses = paused.get(`${date} ${i}`);
                 const text = `${day(midnight(date, inZone), inZone)}, ${String(i).padStart(2, "0")}:00: ` +
                   `${past ? "past" : plural(count, "start")}${pauses ? `, paused by ${pauses}` : ""}`;
                 return past
                   ? h("span", { class: "cell past", title: text, style: { "--hour": i + 2, "--day": d + 2 } })
                   : h("a", {
                       class: `cell level-${level(count)} ${pauses ? "paused" : ""}`,
                       href: address({ day: date, hour: String(i) }),
                       tabindex: -1,
                       title: [text, names.get(`${date} ${i}`)].filter(Boolean).join("\n"),
                       "aria-label": text,
                       "aria-current": open ? "time" : null,
                       style: { "--hour": i + 2, "--day": d + 2 },
                     },
                       count > 0 && short(count));
               })]));
}

/**
 * pausedHours names the pauses that touch each hour, by date and hour.
 * @param {Upcoming} answer
 * @param {string} inZone
 */
function pausedHours(answer, inZone) {
  const windows = (answer.pauses ?? []).map(({ pause,
    from,
    until }) => ({ pause, from: instant(from)?.getTime() ?? 0, until: instant(until)?.getTime() ?? Infinity }));
  /** @type {Map<string, string>} */
  const hours = new Map();
  for (let at = Date.parse(answer.from); at < Date.parse(answer.to); at += hour) {
    const names =
      new Set(windows.filter(({ from, until }) => from < at + hour && until > at).map(({ pause }) => pause));
    const is = fields(at, inZone);
    if (names.size) hours.set(`${is.date} ${is.hour}`, [...names].join(", "));
  }
  return hours;
}

/** mostWindows is how many windows of a pause the API returns. */
const mostWindows = 100;

/**
 * offTimes is the map's legend: it names the holidays and the pauses.
 * @param {Upcoming} answer
 */
export const offTimes = ({holidays = [], pauses = []}) => h("ul", {class: "off-times"},
  holidays.map(({date, calendar, name}) => h("li", null, h("i", {class: "holiday"}), h("b", null, dateName(date)),
                 ` ${name ?? ""} `, h("a", {href: editAddress("calendar", calendar)}, calendar))),
  [...grouped(pauses, (window) => window.pause)].map(
    ([name, [first, ...more]]) => h("li", null, h("i", {class: "paused"}),
      h("a", {href: editAddress("pause", name)}, name), " ",
      first.job ? pauseText(first) : [period(first), h("span", {class: "soft"}, ` · ${first.whom}`)],
      more.length > 0
        && (more.length < mostWindows - 1
            ? `, and ${plural(more.length, "more period")}`
            : `; only the first ${mostWindows} periods are shown`))));

/**
 * weekday renders a date whose month narrow screens hide.
 * @param {Date} at
 * @param {string} inZone
 */
function weekday(at, inZone) {
  const [name, number, month] = day(at, inZone).split(" ");
  return [h("span", null, `${name} ${number}`), h("span", { class: "month" }, month)];
}

/**
 * short writes a count in four characters at most: 1.2k.
 * @param {number} n
 */
export const short = (n) => (n < 1000 ? String(n)
    : n < 10_000
    ? `${(n / 1000).toFixed(1)}k`
    : `${Math.round(n / 1000)}k`);

/** mostRows is how many minutes are listed: the busiest, if more have starts. */
const mostRows = 60;

/**
 * minutes lists the minutes with starts, and names their jobs.
 * @param {Upcoming} answer
 * @param {object} o
 * @param {number} o.named the most jobs that the response names for a minute
 * @param {((at: Date) => string) | null} o.more the URL of a view that names more of them
 * @param {(at: Date) => unknown} o.move
 */
export function minutes(answer, {named, more, move}) {
  const inZone = zone.of();
  const top = new Set([...answer.buckets].sort((a, b) => b.count - a.count).slice(0, mostRows));
  const all = answer.buckets.filter((bucket) => top.has(bucket));
  const most = Math.max(...all.map((bucket) => bucket.count), 1);
  return h("section", { class: "panel framed wide" },
    h("header", null,
      h("h2", null, all.length < answer.buckets.length ? `The ${mostRows} busiest minutes` : "Minute by minute")),
    h("div", { class: "body" },
      all.length === 0 ? empty("Nothing is due.") : h("ul", { class: "rows minutes" }, all.map((bucket) => {
        const at = new Date(bucket.at);
        const time = clock(at, inZone, false);
        const others =
          bucket.jobs.length === named && bucket.count > named && `${plural(bucket.count - named, "more", "more")}`;
        return h("li", { "data-key": bucket.at }, h("time", { datetime: bucket.at, title: day(at, inZone) }, time),
          h("span", { class: "much", title: plural(bucket.count, "start") }, h("b", null, bucket.count),
            h("i", { style: { width: `${Math.max(2, Math.round((60 * bucket.count) / most))}px` } })),
          h("span", { class: "why" },
            [...bucket.jobs].sort().map(
              (job, i) => [h("span", null, h("a", { href: jobAddress(job) }, job), i < bucket.jobs.length - 1 && ","),
                " "]),
            others && ["and ", more ? h("a", { href: more(at) }, others) : others]),
          bucket.count > 1 && action({
            label: "Move…",
            name: `Move the jobs of ${time}`,
            class: `small end ${bucket.count < few ? "plain soft" : ""}`,
            role: "write",
            act: () => move(at)
          }));
      }))));
}

/**
 * free lists the longest gaps of a day or an hour.
 * @param {Upcoming} answer
 */
export function free(answer) {
  const inZone = zone.of();
  const all =
    answer.free
      .map(({ from, to }) => ({
        from: new Date(from), to: new Date(to), for: Date.parse(to) - Date.parse(from)
      }))
      .filter((gap) => gap.to.getTime() > Date.now());
  return h("section", { class: "panel framed" },
    h("header", null, h("h2", null, "Free periods"),
      answer.folded ? h("span", { class: "soft end" }, "ignoring frequent jobs") : null),
    h("div", { class: "body" },
      all.length === 0
        ? empty("There are no free periods.")
        : h("ul", { class: "rows" },
            all.map((gap) => h("li", { "data-key": gap.from.toISOString() },
                      h("time", { datetime: gap.from.toISOString() },
                        `${clock(gap.from, inZone, false)} – ${clock(gap.to, inZone, false)}`),
                      h("span", { class: "end soft" }, span(gap.for / 1000)))))));
}
