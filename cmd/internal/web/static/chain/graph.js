// Draws a chain for one date: its jobs with their outcomes and latest starts, their dependencies, and the critical
// path.

import {h, s} from "../dom.js";
import {badge, jobAddress, stateLabel, time} from "../parts.js";
import {instant, span, when} from "../time.js";
import {layout} from "./layout.js";

/** @typedef {import("./dates.js").Node} Node */
/** @typedef {import("./dates.js").Graph} Chain */

/** high is the height of a box, in pixels: three lines. */
const high = 62;

/** @type {CanvasRenderingContext2D | null} */
let ruler = null;

/**
 * textWidth measures a text in pixels.
 * @param {string} text
 * @param {string} font
 */
function textWidth(text, font) {
  ruler ??= h("canvas", null).getContext("2d");
  if (!ruler) return text.length * 7;
  ruler.font = `${font} ${getComputedStyle(document.body).fontFamily}`;
  return ruler.measureText(text).width;
}

/**
 * truncate shortens a text to fit a width in pixels.
 * @param {string} text
 * @param {string} font
 * @param {number} width
 */
function truncate(text, font, width) {
  if (textWidth(text, font) <= width) return text;
  let [fits, not] = [0, text.length];
  while (not - fits > 1) {
    const middle = (fits + not) >> 1;
    if (textWidth(`${text.slice(0, middle)}…`, font) <= width) fits = middle;
    else not = middle;
  }
  return `${text.slice(0, fits)}…`;
}

/** gaps has the labels of jobs without an execution. */
const gaps = /** @type {Record<string, string>} */ ({ absent: "has not run", unknown: "not known" });

/**
 * moment gives a time, and of its date only the weekday if that is unambiguous.
 * @param {Date} at
 */
function moment(at) {
  const text = when(at, undefined, false);
  return Math.abs(at.getTime() - Date.now()) < 6 * 24 * 3600_000 ? text.replace(/ .* /, " ") : text;
}

/** @param {Node} node */
function outcome(node) {
  const [sign, word] = gaps[node.state] ? ["·", gaps[node.state]] : stateLabel(node.state);
  const at = instant(node.at);
  return `${sign} ${word}${at ? ` ${moment(at)}` : ""}${node.disabled ? ", disabled" : ""}`;
}

/**
 * timing gives the latest start, or else the duration.
 * @param {Node} node
 */
function timing(node) {
  const at = instant(node.latest_start);
  if (at) return `start by ${moment(at)}`;
  return node.took ? `took ${span(node.took)}` : "";
}

/** @param {import("../../api").ChainEdge} edge */
const edgeLabel = ({ waits, on }) => [waits && "waits", on !== "success" && on].filter(Boolean).join(": ");

/**
 * needs describes a job's dependencies.
 * @param {Chain} chain
 * @param {string} name
 */
function needs(chain, name) {
  const parents = chain.edges.filter((edge) => edge.to === name);
  const conditions =
    /** @type {Record<string, string>} */ ({ failure: " has failed", lost: " was lost", always: " has ended" });
  const [after, awaited] = [false, true].map(
    (waits) =>
      parents.filter((edge) => Boolean(edge.waits) === waits).map((edge) => edge.from + (conditions[edge.on] ?? "")));
  return [
    after.length && `after ${after.join(chain.join?.[name] === "any" ? " or " : " and ")}`,
    awaited.length && `waits for ${awaited.join(" and ")}`
  ].filter(Boolean)
    .join(", ");
}

/**
 * picture draws a chain from left to right, or down.
 * @param {Chain} chain
 * @param {string} job the one to highlight
 * @param {{down: boolean, scale: number}} o scale 0: fit the available space; -1: the same, but keep it readable
 */
export function picture(chain, job, {down, scale}) {
  const path = chain.finish?.path ?? [];
  const widest = Math.max(
    ...chain.nodes.map(
      (node) =>
        Math.max(textWidth(node.name, "600 13px"), textWidth(outcome(node), "12px"), textWidth(timing(node), "12px"))),
    0);
  const width = Math.min(down ? 160 : 230, Math.max(110, Math.ceil(widest) + 26));
  const between = chain.edges.some(edgeLabel) ? 96 : 64; // a condition is written on its line
  const sizes = down
    ? { along: high, across: width, between: 0.7 * between, beside: 14 }
    : { along: width, across: high, between, beside: 14 };
  const { jobs, lines, along, across } = layout(chain.nodes.map((node) => node.name), chain.edges, sizes);
  /** @param {import("./layout.js").Point} point */
  const xy = (point) => (down ? [point.across, point.along] : [point.along, point.across]);
  const [w, t] = down ? [across, along] : [along, across];
  const edge = 12;
  const whole = w + 2 * edge;
  return s("svg", {
    class: "chain",
    viewBox: `${- edge} ${- edge} ${whole} ${t + 2 * edge}`,
    role: "group",
    "aria-label": `What runs before and after ${job}`,
    style: scale > 0
      ? { width: `${whole * scale}px` }
      : { width: "100%", "max-width": `${whole}px`, "min-width": scale < 0 ? `${whole * 0.85}px` : "0" },
  },
    s("defs", null,
      s("marker",
        { id: "arrow", viewBox: "0 0 8 8", refX: 7, refY: 4, markerWidth: 7, markerHeight: 7, orient: "auto" },
        s("path", { d: "M1 1l6 3-6 3" }))),
    lines.map(({ edge: of, points }) => {
      const label = edgeLabel(of);
      const critical = path.includes(of.from) && path[path.indexOf(of.from) + 1] === of.to;
      const [[x1, y1], [x2, y2]] = points.slice(-2).map(xy);
      return s("g", {
        class: `line on-${of.on} ${of.waits ? "waits" : ""} ${critical ? "critical" : ""} ` +
          `${of.from === job || of.to === job ? "near" : ""}`,
        "data-key": `${of.from}\n${of.to}\n${label}`
      },
        s("path", { d: curve(points.map(xy), down), "marker-end": "url(#arrow)" }),
        label && s("text", { x: (x1 + x2) / 2, y: (y1 + y2) / 2 + 4, "text-anchor": "middle" }, label));
    }),
    chain.nodes.map((node) => {
      const at = jobs.get(node.name);
      return at && box(chain, node, node.name === job, xy(at), width, down);
    }));
}

/**
 * curve returns a path through points, whose tangents follow the direction of the chain.
 * @param {number[][]} points
 * @param {boolean} down
 */
function curve(points, down) {
  let path = `M${points[0].join(" ")}`;
  for (let i = 1; i < points.length; i++) {
    const [[x1, y1], [x2, y2]] = [points[i - 1], points[i]];
    path += down
      ? `C${x1} ${(y1 + y2) / 2} ${x2} ${(y1 + y2) / 2} ${x2} ${y2}`
      : `C${(x1 + x2) / 2} ${y1} ${(x1 + x2) / 2} ${y2} ${x2} ${y2}`;
  }
  return path;
}

/**
 * @param {Chain} chain
 * @param {Node} node
 * @param {boolean} here
 * @param {number[]} corner
 * @param {number} width
 * @param {boolean} down
 */
function box(chain, node, here, [x, y], width, down) {
  const after = needs(chain, node.name);
  const any =
    chain.join?.[node.name] === "any" && chain.edges.filter((edge) => edge.to === node.name && !edge.waits).length > 1;
  const state = outcome(node);
  return s("a", {
    href: jobAddress(node.name),
    class: `job is-${node.state} ${node.disabled ? "off" : ""} ${node.critical ? "critical" : ""}`,
    "aria-current": here ? "true" : null,
    "data-key": node.name,
    "aria-label": [node.name, state.slice(2), timing(node), after].filter(Boolean).join(", "),
    transform: `translate(${x} ${y})`,
  },
    s("title", null, [node.name, state, after || node.schedule_text].filter(Boolean).join("\n")),
    s("rect", { class: "box", width, height: high, rx: 8 }),
    s("rect", { class: "mark", x: 6, y: 9, width: 3, height: high - 18, rx: 1.5 }),
    s("text", { class: "name", x: 16, y: 19 }, truncate(node.name, "600 13px", width - 24)),
    s("text", { class: "state", x: 16, y: 36 }, truncate(state, "12px", width - 24)),
    timing(node) && s("text", { class: "start-by", x: 16, y: 52 }, truncate(timing(node), "12px", width - 24)),
    any
      && s("g", { class: "any", transform: down ? `translate(${width / 2} 0)` : `translate(0 ${high / 2})` },
        s("rect", { x: -14, y: -8, width: 28, height: 16, rx: 8 }),
        s("text", { y: 4, "text-anchor": "middle" }, "any")));
}

/**
 * list renders a chain as rows, parents first.
 * @param {Chain} chain
 * @param {string} job
 */
export function list(chain, job) {
  const { jobs } =
    layout(chain.nodes.map((node) => node.name), chain.edges, { along: 1, across: 1, between: 0, beside: 0 });
  const place = [...jobs.keys()];
  const nodes = [...chain.nodes].sort((a, b) => place.indexOf(a.name) - place.indexOf(b.name));
  return h("ul", { class: "rows" },
    nodes.map(
      (node) => h("li", { "data-key": node.name, "data-row": true },
        h("a", { href: jobAddress(node.name), "aria-current": node.name === job ? "true" : null }, node.name),
        badge(node.state, gaps[node.state]), node.at && h("span", { class: "soft" }, time(node.at)),
        h("span", { class: "why" },
          [needs(chain, node.name) || node.schedule_text, timing(node)].filter(Boolean).join(" · ")))));
}
