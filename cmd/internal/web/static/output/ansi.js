// Renders a line of output as a terminal would: with colours, and the last state of progress bars.
// Other escape sequences have no effect.

/** @typedef {{text: string, style: number}} Run text in one style */

// A style is a number, so that a line can inherit it from the one before. Bits 0 to 4 are the foreground
// (0: none, else 1 to 16), bits 5 to 9 the background, and then these flags.
const bold = 1 << 10, dim = 1 << 11, italic = 1 << 12, underlined = 1 << 13, inverse = 1 << 14, struck = 1 << 15;

/** widest is how far a program may move to the right. */
const widest = 20_000;

const colour = /\x1b\[([0-9;:]*)m/g;
const control =
  /\x1b(?:\[([0-9;:<=>?]*)[ -/]*([@-~])|\][^\x07\x1b]*(?:\x07|\x1b\\)|[PX^_][^\x1b]*\x1b\\|[ -/]*[0-~])|[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g;
const odd = /[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/;

/**
 * plain returns the visible text of a line.
 * @param {string} line
 * @returns {string}
 */
export function plain(line) {
  if (!odd.test(line)) return line;
  const text = line.replace(colour, "");
  return odd.test(text) ? read(line, 0).map((run) => run.text).join("") : text;
}

/**
 * after returns the style at the end of a line, given the one at its start.
 * @param {string} line
 * @param {number} style
 */
export function after(line, style) {
  const last = line.lastIndexOf("\x1b[");
  if (last < 0) return style;
  if (line.startsWith("0m", last + 2) || line[last + 2] === "m") return 0; // as most lines end that have colours
  for (const [, codes] of line.matchAll(colour)) style = applySGR(style, codes);
  return style;
}

/**
 * read splits a line into runs.
 * @param {string} line
 * @param {number} style at its start
 * @returns {Run[]}
 */
export function read(line, style) {
  if (line.endsWith("\r")) line = line.slice(0, -1);
  const cells = new Cells();
  let at = 0;
  for (const match of line.matchAll(control)) {
    cells.write(line.slice(at, match.index), style);
    at = /** @type {number} */ (match.index) + match[0].length;
    if (match[2] === "m") style = applySGR(style, match[1]);
    else if (match[2]) cells.move(match[2], match[1]);
    else if (match[0] === "\r" || match[0] === "\b") cells.move(match[0]);
    else if (match[0].length === 1) cells.write(visible(match[0]), style);
  }
  cells.write(line.slice(at), style);
  return cells.runs();
}

/**
 * visible returns the symbol for a control character.
 * @param {string} char
 */
function visible(char) {
  if ("\x07\x0e\x0f".includes(char)) return ""; // the bell, and what terminals are reset with
  const code = char.charCodeAt(0);
  if (code < 32) return String.fromCharCode(0x2400 + code);
  return code === 127 ? "␡" : "�";
}

/** Cells holds the columns of a line. Most lines are written once from left to right, and need no columns. */
class Cells {
  constructor() {
    /** @type {Run[]} */
    this.straight = [];
    /** @type {Run[] | null} a character each */
    this.places = null;
    this.column = 0;
  }

  /** @returns {Run[]} the places, which may be written again */
  apart() {
    if (!this.places) {
      this.places = this.straight.flatMap(({ text, style }) => [...text].map((char) => ({ text: char, style })));
      this.column = this.places.length;
    }
    return this.places;
  }

  /**
   * @param {string} text
   * @param {number} style
   */
  write(text, style) {
    if (!text) return;
    if (!this.places) {
      this.straight.push({ text, style });
      return;
    }
    for (const char of text) {
      while (this.places.length < this.column) this.places.push({ text: " ", style: 0 });
      this.places[this.column++] = { text: char, style };
    }
  }

  /**
   * move applies a cursor or erase sequence. Sequences for the whole screen are ignored.
   * @param {string} what
   * @param {string} [given]
   */
  move(what, given = "") {
    if (!"CDGK\r\b".includes(what)) return;
    const cells = this.apart();
    const n = parseInt(given, 10) || 0;
    if (what === "C") {
      this.column += Math.max(1, n);
    } else if (what === "D" || what === "\b") {
      this.column -= Math.max(1, n);
    } else if (what === "G") {
      this.column = n - 1;
    } else if (what === "\r") {
      this.column = 0;
    } else if (n === 0) {
      cells.length = Math.min(cells.length, this.column);
    } else {
      for (let i = 0; i < (n === 1 ? Math.min(this.column + 1, cells.length) : cells.length); i++) {
        cells[i] = { text: " ", style: 0 };
      }
    }
    this.column = Math.max(0, Math.min(this.column, widest));
  }

  /** @returns {Run[]} */
  runs() {
    /** @type {Run[]} */
    const all = [];
    for (const { text, style } of this.places ?? this.straight) {
      const last = all[all.length - 1];
      if (last && last.style === style) last.text += text;
      else all.push({ text, style });
    }
    return all;
  }
}

/**
 * applySGR applies the codes of a colour sequence to a style.
 * @param {number} style
 * @param {string} codes
 */
function applySGR(style, codes) {
  const all = codes.split(/[;:]/).map(Number);
  for (let i = 0; i < all.length; i++) {
    const code = all[i];
    const many = (code === 38 || code === 48) && (all[i + 1] === 5 ? 2 : all[i + 1] === 2 ? 4 : 0);
    if (many) {
      const to = many === 2 ? ofPalette(all[i + 2]) : nearest(all[i + 2], all[i + 3], all[i + 4]);
      style = code === 38 ? (style & ~31) | to : (style & ~(31 << 5)) | (to << 5);
      i += many;
    } else if (code === 0) style = 0;
    else if (code === 1) style |= bold;
    else if (code === 2) style |= dim;
    else if (code === 3) style |= italic;
    else if (code === 4) style |= underlined;
    else if (code === 7) style |= inverse;
    else if (code === 9) style |= struck;
    else if (code === 22) style &= ~(bold | dim);
    else if (code === 23) style &= ~italic;
    else if (code === 24) style &= ~underlined;
    else if (code === 27) style &= ~inverse;
    else if (code === 29) style &= ~struck;
    else if (code >= 30 && code <= 37) style = (style & ~31) | (code - 29);
    else if (code === 39) style &= ~31;
    else if (code >= 40 && code <= 47) style = (style & ~(31 << 5)) | ((code - 39) << 5);
    else if (code === 49) style &= ~(31 << 5);
    else if (code >= 90 && code <= 97) style = (style & ~31) | (code - 81);
    else if (code >= 100 && code <= 107) style = (style & ~(31 << 5)) | ((code - 91) << 5);
  }
  return style;
}

/**
 * ofPalette maps one of 256 colours to the nearest of the sixteen that are readable in both themes.
 * @param {number} n
 */
function ofPalette(n) {
  if (!(n >= 0 && n < 256)) return 0;
  if (n < 16) return n + 1;
  if (n >= 232) return nearest(8 + 10 * (n - 232), 8 + 10 * (n - 232), 8 + 10 * (n - 232));
  const steps = [0, 95, 135, 175, 215, 255];
  return nearest(steps[Math.floor((n - 16) / 36)], steps[Math.floor((n - 16) / 6) % 6], steps[(n - 16) % 6]);
}

/**
 * nearest picks a colour by its hue.
 * @param {number} r @param {number} g @param {number} b
 */
function nearest(r, g, b) {
  const high = Math.max(r, g, b);
  const low = Math.min(r, g, b);
  if (!(high - low > 40)) return high < 64 ? 1 : high < 160 ? 9 : high < 230 ? 8 : 16;
  const half = (high + low) / 2;
  return 1 + Number(r > half) + 2 * Number(g > half) + 4 * Number(b > half);
}

/** @type {Map<number, string>} */
const known = new Map();

/**
 * classes returns the CSS classes of a style: c1 to c16 for the foreground, g1 to g16 for the background.
 * @param {number} style
 */
export function classes(style) {
  let all = known.get(style);
  if (all === undefined) {
    let text = style & 31;
    let ground = (style >> 5) & 31;
    if (style & inverse) [text, ground] = [ground, text || 17];
    all =
      [
        ground ? `ground g${ground}` : text && `c${text}`, // on a background, the style sheet picks a readable colour
        style & bold && "bold",
        style & dim && !ground && "dim",
        style & italic && "italic",
        style & underlined && "underlined",
        style & struck && "struck",
      ].filter(Boolean)
        .join(" ");
    known.set(style, all);
  }
  return all;
}
