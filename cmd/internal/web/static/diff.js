// Compares texts line by line and jobs field by field, and renders the differences.

import {h} from "./dom.js";

/** @typedef {{kind: "same" | "old" | "new", text: string}} Line */
/** @typedef {{field: string, before: unknown, after: unknown}} Change */

/** compared is the most pairs of lines to compare. Above it, a diff shows all old lines, then all new ones. */
const compared = 4_000_000;

/**
 * lines compares two texts.
 * @param {string} before
 * @param {string} after
 * @returns {Line[]}
 */
export function lines(before, after) {
  const [a, b] = [split(before), split(after)];
  let start = 0;
  while (start < a.length && start < b.length && a[start] === b[start]) start++;
  let end = 0;
  while (end < a.length - start && end < b.length - start && a[a.length - 1 - end] === b[b.length - 1 - end]) end++;
  /** @param {Line["kind"]} kind @param {string[]} texts */
  const all = (kind, texts) => texts.map((text) => ({ kind, text }));
  return [
    ...all("same", a.slice(0, start)), ...middle(a.slice(start, a.length - end), b.slice(start, b.length - end)),
    ...all("same", a.slice(a.length - end))
  ];
}

/** @param {string} text */
function split(text) {
  const all = text.split("\n");
  if (all[all.length - 1] === "") all.pop();
  return all;
}

/**
 * middle diffs by the longest common subsequence.
 * @param {string[]} a
 * @param {string[]} b
 * @returns {Line[]}
 */
function middle(a, b) {
  const wide = b.length + 1;
  const known = (a.length + 1) * wide <= compared;
  const common = new Uint32Array(known ? (a.length + 1) * wide : 0); // from here to the end of both
  if (known) {
    for (let i = a.length - 1; i >= 0; i--) {
      for (let j = b.length - 1; j >= 0; j--) {
        common[i * wide + j] = a[i] === b[j]
          ? common[(i + 1) * wide + j + 1] + 1
          : Math.max(common[(i + 1) * wide + j], common[i * wide + j + 1]);
      }
    }
  }
  /** @type {Line[]} */
  const all = [];
  let [i, j] = [0, 0];
  while (i < a.length || j < b.length) {
    if (known && i < a.length && j < b.length && a[i] === b[j]) {
      all.push({ kind: "same", text: a[i++] });
      j++;
    } else if (i < a.length && (!known || j === b.length || common[(i + 1) * wide + j] >= common[i * wide + j + 1])) {
      all.push({ kind: "old", text: a[i++] });
    } else {
      all.push({ kind: "new", text: b[j++] });
    }
  }
  return all;
}

/** computed are the fields that the API adds to a definition. */
const computed = new Set([
  "id", "success_count", "error_count", "skip_count", "last_success", "last_error", "last_skip", "dependent_jobs",
  "status", "next", "schedule_text", "version", "created_at", "updated_at", "recent", "running", "waiting"
]);

/**
 * fields compares two jobs, or parts of them. Nested fields have dotted names.
 * @param {Record<string, unknown>} before
 * @param {Record<string, unknown>} after
 * @param {string} [above]
 * @returns {Change[]}
 */
export function fields(before, after, above = "") {
  const names =
    [...new Set([...Object.keys(before), ...Object.keys(after)])].filter((name) => above || !computed.has(name));
  return names.flatMap((name) => {
    const field = above + name;
    const [a, b] = [meant(field, before[name]), meant(field, after[name])];
    if (JSON.stringify(a) === JSON.stringify(b)) return [];
    if (blank(a) && blank(b)) return [{ field, before: a, after: b }];
    if (field.trim() === "pipelines") return fields(byName(a), byName(b), "pipelines.");
    if (field.trim() === "params" && isMap(a) && isMap(b)) return [...fields(a, b, "params."), ...reordered(a, b)];
    if (field.includes("kubernetes.pod.") && Array.isArray(a) && Array.isArray(b) && a.length === b.length) {
      return fields(Object.fromEntries(a.entries()), Object.fromEntries(b.entries()), `${field}.`);
    }
    if ((isMap(a) || isMap(b)) && (isMap(a) || blank(a)) && (isMap(b) || blank(b))) {
      return fields(isMap(a) ? a : {}, isMap(b) ? b : {}, `${field}.`);
    }
    return [{ field, before: a, after: b }];
  });
}

/** setWhenEmpty matches the fields that say something by being there, such as a parameter without settings. */
const setWhenEmpty = /^(approval$|(params|env|kubernetes|processors|tags|members|metadata|labels|values)\.)/;

/**
 * meant returns the value of a field, or undefined if it is the same as none.
 * @param {string} field
 * @param {unknown} value
 */
function meant(field, value) {
  if (value === null || (blank(value) && !setWhenEmpty.test(field.trim()))) return undefined;
  return value;
}

/** @param {unknown} list of things with a name */
const byName = (list) => Object.fromEntries((Array.isArray(list) ? list : []).map(({ name, ...rest }) => [name, rest]));

/**
 * reordered reports if the parameters that both versions have are in another order.
 * @param {Record<string, unknown>} a
 * @param {Record<string, unknown>} b
 * @returns {Change[]}
 */
function reordered(a, b) {
  const [before, after] = [a, b].map(
    (params) => Object.keys(params).filter((name) => Object.hasOwn(a, name) && Object.hasOwn(b, name)).join(", "));
  return before === after ? [] : [{ field: "order of params", before, after }];
}

/**
 * blank reports whether a value is unset or empty.
 * @param {unknown} value
 */
export const blank = (value) => value === undefined || value === null || value === ""
  || (typeof value === "object" && Object.keys(value).length === 0);

/**
 * @param {unknown} value
 * @returns {value is Record<string, unknown>}
 */
const isMap = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/** around is the number of context lines before and after a difference. */
const around = 3;

/**
 * changes shows what differs between jobs, field by field.
 * @param {readonly Change[]} all
 */
export const changes = (all) => h("dl", {class: "changes"},
  all
    .flatMap(
      ({field, before, after}) =>
        fields({[field]: before}, {[field]: after}, " ").map((change) => ({...change, field: change.field.trim()})))
    .map(({field, before, after}) =>
           h("div", {"data-key": field}, h("dt", null, h("code", null, field)), h("dd", null, change(before, after)))));

/**
 * @param {unknown} before
 * @param {unknown} after
 */
function change(before, after) {
  const [a, b] = [text(before), text(after)];
  if (a.includes("\n") || b.includes("\n")) return difference(a, b);
  return [
    before === undefined ? h("span", { class: "soft" }, "not set") : h("del", null, a),
    h("span", { class: "soft", "aria-label": "is now" }, " → "),
    after === undefined ? h("span", { class: "soft" }, "not set") : h("ins", null, b)
  ];
}

/** @param {unknown} value */
function text(value) {
  if (value === undefined) return "";
  if (blank(value)) return isMap(value) ? "set" : "empty";
  return typeof value === "string" ? value : JSON.stringify(value);
}

/**
 * difference renders a unified diff of two texts.
 * @param {string} before
 * @param {string} after
 */
export function difference(before, after) {
  const all = lines(before, after);
  const near =
    all.map((_, i) => all.slice(Math.max(0, i - around), i + around + 1).some((line) => line.kind !== "same"));
  return h("pre", { class: "difference", tabindex: 0, "aria-label": "Difference" }, all.map((line, i) => {
    if (!near[i]) return (i === 0 || near[i - 1]) && h("div", { class: "soft" }, "…");
    if (line.kind === "same") return h("div", null, "  ", line.text);
    return line.kind === "old" ? h("del", null, "− ", line.text) : h("ins", null, "+ ", line.text);
  }));
}
