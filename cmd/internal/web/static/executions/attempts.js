// Timelines, and an execution's attempts and waits drawn as one.

import {axis} from "../axis.js";
import {h} from "../dom.js";
import {badge, isBad} from "../parts.js";
import {instant, plural, span} from "../time.js";
import {costText} from "./cost.js";

/** @typedef {import("../../api").Execution & {retry_at?: string}} Part */

/** most is how many members are shown by default. */
const most = 12;

/** @param {string | null | undefined} at */
const ms = (at) => instant(at)?.getTime() ?? 0;

/**
 * course draws the attempts and waits of an execution. It begins after an approval, which may have taken hours.
 * @param {Part[]} parts one for each member that it runs on, or some of its items
 * @param {object} o
 * @param {Part} [o.chosen]
 * @param {(slot: number) => string} o.address of a part
 * @param {(x: Part) => Child} [o.badge] replaces that of its state
 * @param {boolean} o.all
 * @param {() => void} [o.more] shows all
 */
export function course(parts, o) {
  const now = Date.now();
  const from = Math.min(...parts.map((x) => ms(x.approval?.at) || Math.min(ms(x.due) || Infinity, ms(x.created_at))));
  const end = Math.max(from + 1, ...parts.map((x) => endOf(x, now)));
  const to = parts[0].item ? end + (end - from) / 50 : end; // a short last item would be clipped
  const order = parts.map((x) => ({ x, slot: Number(x.id.split(".")[1] ?? 0) }));
  if (parts.length > most && !parts[0].item) {
    order.sort((a, b) => Number(isBad(b.x)) - Number(isBad(a.x)) || a.slot - b.slot);
  }
  const shown = o.all ? order : order.slice(0, most);
  /**
   * @param {typeof parts[number]} x
   * @param {number} slot
   */
  function label(x, slot) {
    if (parts.length === 1 && !x.item) return where(x) || "no member yet";
    const link = { href: o.address(slot), "aria-current": x.id === o.chosen?.id ? "true" : null, "data-row": true };
    return [h("a", link, x.item || where(x) || `member ${slot + 1}`), o.badge?.(x) ?? badge(x.state)];
  }
  return [
    timeline({
      label: "Attempts and waits",
      from,
      to,
      scale: scale(to - from),
      rows: shown.map(({ x, slot }) => ({ key: String(slot), bars: bars(x, now), label: label(x, slot) })),
    }),
    order.length > shown.length
      && h("button", { class: "small", onclick: o.more }, `All ${plural(order.length, "member")}`)
  ];
}

/**
 * where names the members that ran its attempts.
 * @param {{attempts?: {node_name: string}[] | null}} x
 */
export function where(x) {
  const names = new Set(x.attempts?.map((attempt) => attempt.node_name));
  return names.size > 2 ? plural(names.size, "member") : [...names].join(", ");
}

/**
 * attemptOf returns an attempt by its number, or else the latest. Only the latest ones are listed: of those before,
 * the output is all that is known.
 * @param {{attempts?: {n: number, state: string}[] | null}} x
 * @param {number} n
 */
export function attemptOf(x, n) {
  const listed = x.attempts ?? [];
  if (Number.isInteger(n) && n >= 1 && n < listed[0]?.n) return { n, state: "ended" };
  return listed.find((attempt) => attempt.n === n) ?? listed.at(-1);
}

/**
 * attemptsNear returns the attempts to offer beside one: those that are listed, and its neighbours.
 * @param {{attempts?: {n: number, state: string}[] | null}} x
 * @param {number} n
 */
export function attemptsNear(x, n) {
  const listed = x.attempts ?? [];
  const earlier = [n - 1, n, n + 1].filter((other) => other >= 1 && other < listed[0]?.n);
  return [...earlier.flatMap((other) => attemptOf(x, other) ?? []), ...listed];
}

/**
 * @param {Part} x
 * @param {number} now
 */
function endOf(x, now) {
  const last = x.attempts?.[x.attempts.length - 1];
  if (x.state === "backoff") return Math.max(now, ms(x.retry_at));
  return ["queued", "running", "cancelling"].includes(x.state)
    ? now
    : ms(x.finished_at) || ms(last?.ended_at) || ms(x.created_at);
}

/**
 * @param {Part} x
 * @param {number} now
 * @returns {Bar[]}
 */
function bars(x, now) {
  /** @type {Bar[]} */
  const all = [];
  /**
   * @param {number} from
   * @param {number} to
   * @param {string} state
   * @param {string} caption
   * @param {import("../dom.js").Child} [text]
   */
  const add = (from, to, state, caption, text) => {
    if (to > from) all.push({ from, to, state, caption: `${caption} ${span((to - from) / 1000)}`, text });
  };
  const created = ms(x.created_at);
  if (ms(x.due) && !x.backfill && !x.repairs && !x.approval)
    add(ms(x.due), created, "late", "Waited for a leader or a pause for");
  let at = ms(x.approval?.at) || created;
  const attempts = x.attempts ?? [];
  attempts.forEach((attempt, i) => {
    const begun = ms(attempt.assigned_at);
    const ended = ms(attempt.ended_at) || now;
    add(at, begun, i ? "backoff" : "queued", i ? "Waited to retry for" : "Waited in the queue or for a member for");
    const state = x.state === "cancelled" && i === attempts.length - 1 ? "cancelled" : attempt.state;
    const reason = attempt.reason ? ` (${attempt.reason.replaceAll("_", " ")})` : "";
    const code = attempt.exit_code ? ` with exit code ${attempt.exit_code}` : reason;
    const ending = x.failure && attempt.reason === "exit" ? "" : code; // a call without a response has no exit code
    const how = state === "running" ? "runs for" : `${state}${ending} after`;
    const cost = attempt.cost ? `; ${costText(attempt.cost)}` : "";
    all.push({
      from: begun,
      to: Math.max(ended, begun + 1),
      state,
      caption: `Attempt ${attempt.n} on ${attempt.node_name} ${how} ${span((ended - begun) / 1000)}${cost}`,
      text: attempts.length > 1 && attempt.n
    });
    at = ended;
  });
  if (x.state === "backoff" && x.attempt > 0) add(at, endOf(x, now), "backoff", "Has waited to retry for");
  else if (x.state === "queued" || x.state === "backoff") add(at, now, "queued", "Has waited for");
  return all;
}

/**
 * scale returns round marks for the time since the start.
 * @param {number} whole in milliseconds
 */
function scale(whole) {
  const steps = [
    0.01, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 14400, 21600, 43200, 86400
  ];
  const step = 1000 * (steps.find((s) => whole / 1000 / s <= 6) ?? whole / 6000);
  const marks = [];
  for (let at = 0; at <= whole * 0.95; at += step) {
    marks.push({ left: (100 * at) / whole, text: at ? span(at / 1000) : "0" });
  }
  return marks;
}

/** @typedef {import("../dom.js").Child} Child */
/**
 * @typedef {object} Bar
 * @property {number} from an instant, in milliseconds
 * @property {number} to equal to from for an instant
 * @property {string} state
 * @property {string} caption the tooltip
 * @property {Child} [text] shown inside the bar, if it fits
 * @property {string} [href]
 */
/** @typedef {{key: string, label: Child, bars: Bar[]}} Row */

/**
 * timeline draws rows of bars over a period.
 * @param {object} o
 * @param {string} o.label
 * @param {number} o.from
 * @param {number} o.to
 * @param {Row[]} o.rows
 * @param {readonly {left: number, text: string}[]} o.scale left is in percent
 */
export function timeline({label, from, to, rows, scale}) {
  const whole = Math.max(1, to - from);
  /** @param {number} at */
  const percent = (at) => (100 * Math.min(whole, Math.max(0, at - from))) / whole;
  return h("div", { class: "timeline", role: "group", "aria-label": label },
    rows.map(
      (row) => h("div", { class: "track-row", "data-key": row.key }, h("div", { class: "track-label" }, row.label),
        h("div", { class: "track" }, row.bars.map((bar) => {
          const left = percent(bar.from);
          const props = {
            class: `span is-${bar.state}${bar.to === bar.from ? " moment" : ""}`,
            style: { left: `${left}%`, width: `${percent(bar.to) - left}%` },
            title: bar.caption,
            "aria-label": bar.caption
          };
          return bar.href
            ? h("a", {...props, href: bar.href, tabindex: -1 }, bar.text)
            : h("span", {...props, role: "img" }, bar.text);
        })))),
    h("div", { class: "track-row", "aria-hidden": "true" }, h("div", { class: "track-label" }), axis(scale)));
}
