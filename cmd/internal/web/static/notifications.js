// A job's notify.when: its description, and checkboxes that edit it in a definition.

import {h} from "./dom.js";
import {shortDuration} from "./time.js";

/** @typedef {import("../api").Job} Job */

/** triggers are the values of notify.when, with their descriptions. */
export const triggers = /** @type {[string, string][]} */ ([
  ["failure", "it fails"],
  ["recovery", "it recovers"],
  ["missed", "it does not start"],
  ["slow", "it takes too long"],
  ["late", "it will miss finish_by"],
]);

/**
 * describeNotify says when a job notifies; empty if the cluster's settings apply.
 * @param {Job} job
 */
export function describeNotify(job) {
  const { on, when, slow_after: limit } = job.notify ?? {};
  if (on === "never") return "never notifies";
  const asked = on === "failure" ? ["failure"] : when ?? [];
  const known = triggers.filter(([word]) => asked.includes(/** @type {any} */ (word)));
  const all =
    known.map(([word, what]) => (word === "slow" && limit ? `it takes longer than ${shortDuration(limit)}` : what));
  return all.length ? `notifies when ${all.join(", or ")}` : "";
}

/**
 * @typedef {{lines: string[], at: number, end: number, indent: string}} Block notify: at a line, with its fields up to
 * before end
 */

/**
 * block finds notify: in a definition; null if it is written in flow style.
 * @param {string} text
 * @returns {Block | null}
 */
function block(text) {
  if (/^\s*\{/.test(text)) return null;
  const lines = text.split("\n");
  const at = lines.findIndex((line) => /^notify:/.test(line));
  if (at < 0) return { lines, at, end: at, indent: "  " };
  if (!/^notify:\s*(#.*)?$/.test(lines[at])) return null;
  let end = at + 1;
  while (end < lines.length && /^(\s|#|$)/.test(lines[end])) end++;
  while (end > at + 1 && !lines[end - 1].trim()) end--;
  const first = lines.slice(at + 1, end).find((line) => /^\s+[^\s#]/.test(line));
  return { lines, at, end, indent: /^\s*/.exec(first ?? "  ")?.[0] ?? "  " };
}

/**
 * field locates a field of notify, with its list items: its first line and its number of lines.
 * @param {Block} b
 * @param {string} name
 * @returns {[number, number]}
 */
function field(b, name) {
  const start = b.lines.findIndex((line, i) => i > b.at && i < b.end && line.startsWith(`${b.indent}${name}:`));
  if (b.at < 0 || start < 0) return [b.end, 0];
  let next = start + 1;
  while (next < b.end && /^\s*- /.test(b.lines[next])) next++;
  return [start, next - start];
}

/**
 * triggersIn returns a definition's notify.when; null if it cannot be read.
 * @param {string} text
 */
export function triggersIn(text) {
  const b = block(text);
  if (!b) return null;
  const [start, count] = field(b, "when");
  const said = b.lines.slice(start, start + count).map((line) => line.replace(/#.*/, "")).join(" ");
  return triggers.map(([word]) => word).filter((word) => new RegExp(`\\b${word}\\b`).test(said));
}

/**
 * withTriggers sets a definition's notify.when. Unless that is empty, it removes notify.on, which would contradict it.
 * @param {string} text
 * @param {string[]} words
 */
export function withTriggers(text, words) {
  const b = block(text);
  if (!b) return text;
  const line = `${b.indent}when: [${words.join(", ")}]`;
  if (b.at < 0) return words.length ? `${text.replace(/\n*$/, "\n")}notify:\n${line}\n` : text;
  for (const name of words.length ? ["on", "when"] : ["when"]) {
    const [start, count] = field(b, name);
    b.lines.splice(start, count);
    b.end -= count;
  }
  if (words.length) b.lines.splice(b.at + 1, 0, line);
  else if (b.end === b.at + 1) b.lines.splice(b.at, 1); // nothing else was in it
  return b.lines.join("\n");
}

/**
 * notifyBoxes creates the checkboxes.
 * @param {(change: (text: string) => string) => void} write changes the text
 */
export function notifyBoxes(write) {
  /** @type {string[] | null} the text's own list; null if the boxes cannot edit it */
  let written = null;
  let unlisted = { text: "", words: "" }; // the last text without a list, which returns if ticks are taken back
  const boxes = triggers.map(([word]) => h("input", {
    type: "checkbox",
    name: word,
    onchange: () => {
      const words = boxes.filter((box) => box.checked).map((box) => box.name);
      write((text) => {
        const undone = words.join() === unlisted.words && withTriggers(unlisted.text, written ?? []) === text;
        return undone ? unlisted.text : withTriggers(text, words);
      });
    }
  }));
  const note = h("span", { class: "soft" });
  const node = h("fieldset", { class: "edit-news" }, h("legend", null, "Notify when"),
    triggers.map(([, what], i) => h("label", null, boxes[i], what)), note);
  /** @param {readonly string[]} words */
  function tick(words) {
    for (const box of boxes) box.checked = words.includes(box.name);
  }
  return {
    node,
    /**
     * read updates them from a definition. If that lists no events, they are disabled until its plan arrives.
     * @param {string} text
     * @param {boolean} one the text defines a single job
     */
    read(text, one) {
      written = one ? triggersIn(text) : null;
      node.disabled = !written?.length;
      note.textContent = !written ? "Edit notify.when in the definition"
        : written.length
        ? "Only these events, also for the job’s webhook"
        : "Default for jobs that choose no events";
      if (written?.length) tick(written);
    },
    /**
     * planned shows the events in force.
     * @param {import("../api").Change[]} changes the plan of the text
     * @param {string} text that was last read
     */
    planned(changes, text) {
      const words = (changes.length === 1 && changes[0].notify_when) || [];
      if (written?.length === 0) unlisted = { text, words: words.join() };
      tick(words);
      node.disabled = !written;
    },
  };
}
