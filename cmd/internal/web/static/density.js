// A histogram of due times.

import {axis, scale, ticks} from "./axis.js";
import {s} from "./dom.js";
import {plural, when, zone} from "./time.js";

/**
 * density draws the buckets above their time axis. Empty buckets may be missing.
 * @param {import("../api").Upcoming} upcoming
 */
export function density(upcoming) {
  const { buckets, step } = upcoming;
  const [from, to] = [new Date(upcoming.from), new Date(upcoming.to)];
  const [width, height] = [600, 64];
  const span = to.getTime() - from.getTime();
  const highest = Math.max(...buckets.map((b) => b.count), 1);
  /** @param {number} at */
  const x = (at) => ((at - from.getTime()) / span) * width;
  const wide = Math.max(1, (step * 1000 / span) * width - 0.6);
  const total = buckets.reduce((sum, b) => sum + b.count, 0);
  const inZone = zone.of();
  const marks = ticks(from, to);
  const bars = s("svg", {
    class: "density",
    viewBox: `0 0 ${width} ${height + 14}`,
    preserveAspectRatio: "none",
    role: "img",
    "aria-label": `${plural(total, "start")} between ${when(from, inZone, false)} and ${when(to, inZone, false)}`
  },
    buckets.map((b) => {
      const high = Math.max(2, (height * b.count) / highest);
      const names = b.jobs?.length ? `: ${b.jobs.join(", ")}${b.count > b.jobs.length ? " …" : ""}` : "";
      return s("rect", { x: x(new Date(b.at).getTime()), y: height - high, width: wide, height: high },
        s("title", null, `${when(new Date(b.at), inZone, false)} · ${plural(b.count, "start")}${names}`));
    }),
    s("line", { x1: 0, x2: width, y1: height + 0.5, y2: height + 0.5 }),
    marks.map((at) => s("line", { x1: x(at.getTime()), x2: x(at.getTime()), y1: height, y2: height + 4 })));
  return [bars, axis(scale(from, to))];
}
