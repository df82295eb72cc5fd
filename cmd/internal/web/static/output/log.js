// The output of an attempt: the end first, then new lines as they arrive. Lines are kept in blocks that are
// laid out and coloured only when they come into view, so hundreds of thousands are no burden and the browser's
// own search still finds them.

import {h, show} from "../dom.js";
import {clock, instant, plural} from "../time.js";
import {classes, read} from "./ansi.js";
import {follow, joiner, readPart} from "./read.js";

/** @typedef {import("./read.js").Line} Line */
/**
 * @typedef {{first: number, lines: Line[], node: HTMLElement, visible: boolean}} Block first is the number of its
 * first line
 */

const blockLines = 500;
const lineHeight = 20; // as in the style sheet

/** Read sizes in bytes: initially, on scrolling up, and for a search. */
const atFirst = 512 << 10, earlier = 1 << 20, allOfIt = 8 << 20;

/**
 * log creates the view.
 * @param {object} o
 * @param {import("./read.js").Of} o.of
 * @param {boolean} o.open the attempt may write more
 * @param {AbortSignal} o.signal
 * @param {(from: number, to: number) => void} o.pick the user selected lines
 * @param {() => void} o.changed there are more lines than before
 */
export function log(o) {
  const lines = h("div", { class: "lines" });
  const before = h("div", { class: "before" });
  const notes = h("div", { class: "notes", role: "status" });
  const scroller =
    h("div", { class: "scroller", tabindex: 0, role: "region", "aria-label": "Output" }, before, lines, notes);
  const jump = h("button", { class: "newer", hidden: true, onclick: () => toEnd() });
  const node = h("div", { class: "log" }, scroller, jump);
  /** @type {Block[]} */
  const blocks = [];
  /** @type {WeakMap<Element, Block>} */
  const blockOf = new WeakMap();
  const join = joiner();
  const state = {
    from: 0,
    numbered: true,
    atEnd: true,
    top: 0,
    fresh: 0,
    widest: 0,
    times: false,
    marked: /** @type {[number, number] | null} */ (null),
    wanted: /** @type {RegExp | null} */ (null),
    current: 0,
    match: 0,
    note: "",
    open: o.open
  };

  const sight = new IntersectionObserver((entries) => {
    for (const { target, isIntersecting } of entries) {
      const block = blockOf.get(target);
      if (!block || block.visible === isIntersecting) continue;
      block.visible = isIntersecting;
      if (isIntersecting) draw(block);
    }
  }, { root: scroller, rootMargin: "400px" });
  // A reader at the end stays there when lines arrive, wrap or are laid out.
  const growth = new ResizeObserver(() => {
    if (state.atEnd) toEnd();
  });
  growth.observe(lines);
  growth.observe(scroller);
  o.signal.addEventListener("abort", () => {
    sight.disconnect();
    growth.disconnect();
  });

  /** @param {Block} block @param {number} [from] */
  function draw(block, from = 0) {
    for (let i = from; i < block.lines.length; i++) {
      const line = block.lines[i];
      const place = block.node.children[i] ?? block.node.appendChild(document.createElement("div"));
      const number = block.first + i;
      const picked = state.marked && number >= state.marked[0] && number <= state.marked[1];
      const current = number === state.current;
      const className = `${line.err ? "err" : ""}${picked ? " picked" : ""}${current ? " current" : ""}`.trim();
      if (place.className !== className) place.className = className;
      if (block.visible) paint(place, line);
      else if (place.textContent !== line.text) place.textContent = line.text;
      if (number === state.current) place.querySelectorAll("mark")[state.match]?.classList.add("current");
      if (line.text.length > state.widest) widen(line.text.length);
    }
    /** @type {HTMLElement} */ (block.node.firstChild)?.style.setProperty("counter-reset", `line ${block.first - 1}`);
    block.node.style.setProperty("contain-intrinsic-size", `auto ${block.lines.length * lineHeight}px`);
  }

  /** @param {Element} place @param {Line} line */
  function paint(place, line) {
    const at = state.times ? instant(line.at) : null;
    if (at) place.setAttribute("data-at", clock(at));
    else if (place.hasAttribute("data-at")) place.removeAttribute("data-at");
    const found = state.wanted?.test(line.text);
    if (!found && !line.left && line.raw === line.text && line.style === 0) {
      if (place.childElementCount || place.textContent !== line.text) place.textContent = line.text;
      return;
    }
    const runs =
      read(line.raw, line.style)
        .map((run) => h("span", { class: classes(run.style) || null },
               found && state.wanted ? marks(run.text, state.wanted) : run.text));
    place.replaceChildren(...runs, line.left ? h("i", null, ` … ${plural(line.left, "more character")}`) : "");
  }

  /** @param {number} length of the longest line, which sets the width of all unwrapped lines */
  function widen(length) {
    state.widest = length;
    lines.style.setProperty("--widest", `${length}ch`);
  }

  /**
   * @param {number} first
   * @param {Line[]} all
   * @param {Element | null} ahead the element to insert it before
   */
  function block(first, all, ahead) {
    /** @type {Block} */
    const made = { first, lines: all, node: h("div", { class: "block" }), visible: false };
    blockOf.set(made.node, made);
    draw(made);
    lines.insertBefore(made.node, ahead);
    sight.observe(made.node);
    return made;
  }

  /**
   * @param {number} first
   * @param {Line[]} all
   * @param {Element | null} [ahead]
   */
  function place(first, all, ahead = null) {
    const made = [];
    for (let i = 0; i < all.length; i += blockLines) made.push(block(first + i, all.slice(i, i + blockLines), ahead));
    return made;
  }

  /** @param {import("./read.js").Piece[]} pieces */
  function append(pieces) {
    if (!blocks.length) blocks.push(block(1, [], null));
    const last = blocks[blocks.length - 1];
    const had = last.lines.length;
    for (const piece of pieces) join(last.lines, piece);
    const added = last.lines.length - had;
    const more = last.lines.splice(blockLines);
    draw(last, Math.max(0, had - 1));
    blocks.push(...place(last.first + blockLines, more));
    if (!state.atEnd) countNew(added);
    if (added) o.changed();
  }

  /** @param {number} added */
  function countNew(added) {
    state.fresh += added;
    jump.hidden = state.fresh === 0;
    show(jump, `${plural(state.fresh, "new line")} ↓`);
  }

  function toEnd() {
    state.atEnd = true;
    state.fresh = 0;
    jump.hidden = true;
    scroller.scrollTop = scroller.scrollHeight;
  }

  function notice() {
    const { from, note, open } = state;
    show(before,
      from > 0 && h("button", { class: "small", onclick: () => more(earlier) }, `Earlier lines (${size(from)})`));
    show(notes, note || (blocks.length ? null : open ? "No output yet." : "No output."));
    lines.classList.toggle("unnumbered", !state.numbered);
  }

  /** @type {Promise<void> | null} */
  let reading = null;

  /**
   * more loads earlier output.
   * @param {number} bytes
   */
  function more(bytes) {
    reading ??= (async () => {
      const end = state.from;
      const part = await readPart(o.of, `${Math.max(0, end - bytes)}-${end - 1}`, o.signal);
      /** @type {Line[]} */
      const all = [];
      const joined = joiner();
      for (const piece of part.pieces) joined(all, piece);
      const [top] = blocks;
      const at = top.node.getBoundingClientRect().top;
      blocks.unshift(...place(part.line ?? top.first - all.length, all, top.node));
      state.from = part.from;
      notice();
      scroller.scrollTop += top.node.getBoundingClientRect().top - at; // keeps the visible lines in place
      o.changed();
    })().finally(() => {
      reading = null;
    });
    return reading;
  }

  scroller.addEventListener("scroll", () => {
    const up = scroller.scrollTop < state.top;
    state.top = scroller.scrollTop;
    if (scroller.scrollTop + scroller.clientHeight > scroller.scrollHeight - 30) state.atEnd = true;
    else if (up) state.atEnd = false;
    if (state.atEnd && state.fresh) toEnd();
    if (scroller.scrollTop < 600 && state.from > 0 && !reading) {
      more(earlier).catch(() => {}); // the button is there, too
    }
  }, { passive: true });

  lines.addEventListener("click", (event) => {
    const place = /** @type {Element} */ (event.target).closest(".block > div");
    const block = place?.parentElement && blockOf.get(place.parentElement);
    if (!place || !block || !state.numbered
      || event.clientX - place.getBoundingClientRect().left > parseFloat(getComputedStyle(place).paddingLeft)) {
      return;
    }
    const number = block.first + [...block.node.children].indexOf(place);
    const [a, b] = event.shiftKey && state.marked ? state.marked : [number, number];
    o.pick(Math.min(a, number), Math.max(b, number));
  });

  const api = {
    node,
    /** start loads the end of the output, and follows it. */
    async start() {
      const part = await readPart(o.of, `-${atFirst}`, o.signal);
      Object.assign(state, { from: part.from, numbered: part.line !== null, note: part.warning });
      if (o.open && part.follow === null) {
        Object.assign(part, { pieces: [], from: 0, line: 1 }); // the stream then starts from the beginning
      }
      state.from = part.from;
      if (part.pieces.length) {
        /** @type {Line[]} */
        const all = [];
        for (const piece of part.pieces) join(all, piece);
        blocks.push(...place(part.line ?? 1, all));
      }
      notice();
      if (o.open) followOn(part.follow ?? "");
    },
    /** @returns {number} the bytes not loaded yet */
    get unread() {
      return state.from;
    },
    /** count is how many lines there are. */
    get count() {
      return blocks.reduce((sum, block) => sum + block.lines.length, 0);
    },
    all: () => more(allOfIt),
    /**
     * search marks the matches of a text, and returns the line number of each.
     * @param {RegExp | null} wanted
     */
    search(wanted) {
      state.wanted = wanted;
      if (!wanted) state.current = 0;
      /** @type {number[]} */
      const found = [];
      const each = wanted && new RegExp(wanted, `${wanted.flags}g`);
      for (const { first, lines: all } of each ? blocks : []) {
        all.forEach((line, i) => {
          while (each?.test(line.text)) found.push(first + i);
        });
      }
      redraw();
      return found;
    },
    /**
     * go shows a line.
     * @param {number} number
     * @param {number} [match] which of the line's matches is the current one, from 0
     */
    go(number, match = 0) {
      state.current = number;
      state.match = match;
      state.atEnd = false;
      const block = blocks.find(({ first, lines: all }) => number >= first && number < first + all.length);
      redraw();
      const place = block?.node.children[number - block.first];
      (place?.querySelector("mark.current") ?? place)?.scrollIntoView({ block: "center" });
    },
    /**
     * mark marks lines, and reads back to the first of them.
     * @param {[number, number] | null} marked
     */
    async mark(marked) {
      state.marked = marked;
      while (marked && state.from > 0 && blocks[0]?.first > marked[0]) await more(allOfIt);
      for (const block of blocks) draw(block);
    },
    /** @param {boolean} on */
    times(on) {
      state.times = on;
      node.classList.toggle("timed", on);
      redraw();
    },
  };

  function redraw() {
    for (const block of blocks) {
      if (block.visible) draw(block);
    }
  }

  /** @param {string} after */
  function followOn(after) {
    /** @type {import("./read.js").Piece[]} */
    let come = [];
    const flush = () => {
      const now = come;
      come = [];
      if (now.length && !o.signal.aborted) append(now);
      notice();
    };
    follow(o.of, after, {
      piece: (piece) => {
        if (come.push(piece) === 1) requestAnimationFrame(flush);
      },
      connected: (on) => node.classList.toggle("away", !on),
      end: ({ truncated, missing }) => {
        state.open = false;
        state.note = missing ? `${missing}.` : truncated ? "Part of the output was not kept." : "";
        flush();
      },
    },
      o.signal);
  }
  return api;
}

/** @param {string} text @param {RegExp} wanted */
function marks(text, wanted) {
  const parts = text.split(new RegExp(`(${wanted.source})`, wanted.flags));
  return parts.map((part, i) => (i % 2 ? h("mark", null, part) : part));
}

/**
 * size formats a number of bytes.
 * @param {number} bytes
 */
export const size = (bytes) =>
  (bytes < 1 << 20 ? `${Math.ceil(bytes / 1024)} kB` : `${(bytes / (1 << 20)).toFixed(1)} MB`);
