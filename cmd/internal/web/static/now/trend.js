// The failures of the last hour, and whether they are getting more.

import {h} from "../dom.js";
import {clock, digits, plural, zone} from "../time.js";

/** @typedef {import("../../api").Overview} Overview */

/**
 * direction compares the failures of the latest period with those of the one before. A change counts from
 * two failures and a quarter: the latest period lacks a part of its last minute, and schedules are uneven.
 * @param {number} now
 * @param {number} before
 * @returns {[string, string]} the words and their class
 */
export function direction(now, before) {
  const clear = Math.abs(now - before) >= Math.max(2, Math.max(now, before) / 4);
  if (now === 0) return ["No recent failures", "good"];
  if (now > before && (clear || before === 0)) return ["Getting worse", "bad"];
  return now < before && clear ? ["Getting better", "good"] : ["About the same", "amber"];
}

/**
 * trend is the content of the panel; null if nothing failed in the last hour.
 * @param {Overview} o
 * @param {boolean} calm nothing needs attention, so the failures are no alarm
 */
export function trend({failures = [], last_hour: hour}, calm) {
  const most = Math.max(0, ...failures.map((period) => period.count));
  if (most === 0) return null;
  const [before, now] = failures.slice(-2).map((period) => period.count);
  const [words, kind] = calm ? ["Past failures", ""] : direction(now, before);
  return [
    h("div", null, h("h2", { class: kind }, words),
      h("p", { class: "soft" }, h("span", null, `${plural(now, "failure")} in the last 10 minutes,`), " ",
        h("span", null, `${before ? digits(before) : "none"} in the 10 minutes before.`)),
      hour.cut && h("p", { class: "soft" }, "Counts from before the leader’s restart may be too low.")),
    h("div", { class: calm ? "periods calm" : "periods", role: "group", "aria-label": "Failures per 10 minutes" },
      failures.map(({ from, to, count }) => {
        const [begins, ends] = [from, to].map((at) => clock(new Date(at), zone.of(), false));
        const caption = `${plural(count, "failure")} from ${begins} to ${ends}`;
        return h("a", {
          href: `#/executions?${new URLSearchParams({ state: "failed,lost", from, to })}`,
          title: caption,
          "aria-label": caption,
          class: count ? null : "none"
        },
          h("b", null, digits(count)), h("i", { style: { "--share": count / most } }), h("span", null, begins));
      })),
  ];
}
