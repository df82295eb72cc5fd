// A YAML editor: a plain textarea, for exact text and native undo, over a highlighted copy.

import {h} from "../dom.js";
import {colour, drawn} from "../yaml.js";
import {completion} from "./complete.js";

/**
 * editor creates the editor.
 * @param {object} o
 * @param {string} o.text
 * @param {AbortSignal} o.signal of the page
 * @param {(text: string) => void} o.typed is called whenever the text has changed
 */
export function editor(o) {
  const lines = h("pre", { "aria-hidden": "true" });
  const field = h("textarea", {
    value: o.text,
    spellcheck: "false",
    autocapitalize: "off",
    autocomplete: "off",
    wrap: "off",
    "aria-label": "Definition",
    "aria-describedby": "editor-keys",
    oninput: written,
    onkeydown: pressed,
    onblur: () => {
      leaves = false;
    },
  });
  const assist = completion({ field, write, locate, signal: o.signal });
  const node = h("div", { class: "editor-frame", "data-own": true },
    h("div", { class: "editor" }, h("div", { class: "sheet" }, lines, field)), assist.reference, assist.list);
  /** @type {string[]} what each line was drawn from */
  let shown = [];
  /** @type {Map<number, string>} classes of lines, from 1 */
  let mistakes = new Map();
  let leaves = false; // the next Tab leaves the field

  /** draw replaces the lines that differ from those that are shown. */
  function draw() {
    const all = colour(field.value);
    const keys = all.map((tokens, i) => JSON.stringify([tokens, mistakes.get(i + 1)]));
    let start = 0;
    while (start < keys.length && keys[start] === shown[start]) start++;
    let end = 0;
    while (end < keys.length - start && end < shown.length - start
      && keys[keys.length - 1 - end] === shown[shown.length - 1 - end]) {
      end++;
    }
    for (let i = shown.length - end - start; i > 0; i--) lines.children[start].remove();
    const behind = lines.children[start] ?? null;
    for (let i = start; i < keys.length - end; i++) {
      lines.insertBefore(h("div", { class: mistakes.get(i + 1) }, drawn(all[i])), behind);
    }
    shown = keys;
  }

  function changed() {
    draw();
    o.typed(field.value);
  }

  /**
   * write replaces a range in a way that the browser can undo.
   * @param {number} from
   * @param {number} to
   * @param {string} text
   */
  function write(from, to, text) {
    field.focus();
    field.setSelectionRange(from, to);
    const done = text ? document.execCommand("insertText", false, text) : from === to || document.execCommand("delete");
    if (!done) {
      field.setRangeText(text, from, to, "end");
      changed();
    }
  }

  /** @param {KeyboardEvent} event */
  function pressed(event) {
    if (assist.pressed(event)) return event.preventDefault();
    if (event.key === "Escape") leaves = true;
    else if (event.key !== "Tab" && event.key !== "Shift") leaves = false;
    if (event.ctrlKey || event.metaKey || event.altKey || event.isComposing) return;
    if (event.key === "Tab" && !leaves) {
      event.preventDefault();
      indent(event.shiftKey);
    }
  }

  /** @param {InputEvent} event */
  function written(event) {
    if (event.inputType === "insertLineBreak") {
      const at = field.selectionStart;
      const line = field.value.slice(field.value.lastIndexOf("\n", at - 2) + 1, at - 1);
      const deeper = /(:|[|>][-+\d]*)\s*$/.test(line) && !/^\s*#/.test(line);
      const indentation = /^ */.exec(line)?.[0] + (deeper ? "  " : "");
      if (indentation) return write(at, at, indentation); // this fires another input event
    }
    changed();
    reveal();
    assist.typed(event);
  }

  /**
   * locate returns where an offset of the text is in the window.
   * @param {number} offset
   */
  function locate(offset) {
    const before = field.value.slice(0, offset).split("\n");
    const { top, height } = (lines.children[before.length - 1] ?? lines).getBoundingClientRect();
    const { fontSize, fontFamily, paddingLeft } = getComputedStyle(field);
    const ruler = /** @type {CanvasRenderingContext2D} */ (h("canvas").getContext("2d"));
    ruler.font = `${fontSize} ${fontFamily}`;
    const { width } = ruler.measureText(before[before.length - 1]);
    return new DOMRect(field.getBoundingClientRect().left + parseFloat(paddingLeft) + width, top, 0, height);
  }

  /** @param {boolean} back */
  function indent(back) {
    const { selectionStart: from, selectionEnd: to, value } = field;
    const start = value.lastIndexOf("\n", from - 1) + 1;
    if (!back && !value.slice(from, to).includes("\n")) return write(from, to, "  ");
    const end = to > from && value[to - 1] === "\n" ? to - 1 : to;
    const old = value.slice(start, Math.max(end, start));
    const now = old.split("\n").map((line) => (back ? line.replace(/^ {1,2}/, "") : line && `  ${line}`)).join("\n");
    if (now === old) return;
    write(start, start + old.length, now);
    if (from === to) {
      field.setSelectionRange(
        Math.max(start, from + now.length - old.length), Math.max(start, from + now.length - old.length));
    } else {
      field.setSelectionRange(start, start + now.length);
    }
  }

  /** reveal scrolls to the line of the caret. */
  const reveal = () =>
    lines.children[field.value.slice(0, field.selectionStart).split("\n").length - 1]?.scrollIntoView(
      { block: "nearest" });

  draw();
  return {
    node,
    text: () => field.value,
    focus: () => field.focus({ preventScroll: true }),
    /** @param {string} text */
    replace: (text) => write(0, field.value.length, text),
    /** @param {Map<number, string>} by classes of lines, from 1 */
    mark(by) {
      mistakes = by;
      draw();
    },
    /**
     * show puts the caret at a place, from 1.
     * @param {number} line
     * @param {number} [column]
     */
    show(line, column = 1) {
      const all = field.value.split("\n");
      const start = all.slice(0, line - 1).reduce((sum, text) => sum + text.length + 1, 0);
      const end = start + (all[line - 1]?.length ?? 0);
      field.focus({ preventScroll: true });
      field.setSelectionRange(Math.min(start + column - 1, end), end);
      lines.children[line - 1]?.scrollIntoView({ block: "center" });
    },
  };
}
