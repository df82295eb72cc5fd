// Finds where in a definition the caret is. The text is being typed, so this reads any text, and never fails.

/**
 * @typedef {object} Entry a key of a map, an item of a list, or the document
 * @property {Entry | null} parent
 * @property {string | null} key null unless it is in a map
 * @property {string} text its value, if that is a scalar on the same line
 * @property {Entry[]} children
 */

/**
 * @typedef {object} Place
 * @property {Entry} entry
 * @property {"key" | "value" | "word" | "text"} role of what the caret is in: the entry's key, its value, a word within
 * the entry that may become either, or text that nothing completes
 * @property {number} from the range of that, with its quotes
 * @property {number} to
 * @property {boolean} inline it is within {} or []
 */

/** longest is the longest line that is read, in characters. */
const longest = 2000;

const quoted = String.raw`"(?:[^"\\]|\\.)*"|'(?:[^']|'')*'`;
const patterns = {
  spaces: /\s*/y,
  dash: /-(?: +|$)/y,
  anchor: /[&!]\S*\s+/y,
  key: new RegExp(String.raw`(?:${quoted}|[^\s#"'{[][^#]*?)(?=:(?:\s|$))`, "y"),
  scalar: new RegExp(String.raw`${quoted}|(?:[^#]|(?<=\S)#)*`, "y"),
  inlineKey: new RegExp(String.raw`(?:${quoted})(?=:)|[^\s#"'{}[\],][^#{}[\],]*?(?=:(?:[\s,}]|$))`, "y"),
  inlineScalar: new RegExp(String.raw`${quoted}|(?:[^#{}[\],]|(?<=\S)#)*`, "y"),
};

/** @param {string} text */
export const unquoted = (text) => text.replace(/^(["'])(.*?)\1?$/, "$2");

/**
 * @param {Entry | null} parent
 * @param {string | null} [key]
 */
function entryIn(parent, key = null) {
  /** @type {Entry} */
  const entry = { parent, key, text: "", children: [] };
  parent?.children.push(entry);
  return entry;
}

/**
 * placeAt reads the document that holds an offset.
 * @param {string} text
 * @param {number} caret
 * @returns {Place | null} null in a comment, or between the parts of a line
 */
export function placeAt(text, caret) {
  /** @type {Place | null} */
  let place = null;
  /** @type {{entry: Entry, column: number}[]} the entries that further lines may belong to, the outermost first */
  let open = [{ entry: entryIn(null), column: -1 }];
  /** @type {{entry: Entry, list: boolean, current: Entry | null}[]} likewise, the open brackets */
  let brackets = [];
  let inBlock = false; // the last open entry has a block scalar
  let line = "";
  let start = 0; // of the line in the text
  let at = 0; // in the line

  const last = () => open[open.length - 1];

  /** take reads what a pattern matches next. */
  function take(/** @type {RegExp} */ pattern) {
    pattern.lastIndex = at;
    const found = pattern.exec(line)?.[0] ?? "";
    at += found.length;
    return found;
  }

  /** note makes a range of the line the place, if the caret is in it. */
  function note(/** @type {Entry} */ entry, /** @type {Place["role"]} */ role, /** @type {number} */ from,
    /** @type {number} */ to) {
    if (!place && start + from <= caret && caret <= start + to) {
      place = { entry, role, from: start + from, to: start + to, inline: brackets.length > 0 };
    }
  }

  /** readKey returns the new entry, or null if no key follows. */
  function readKey(/** @type {Entry} */ parent, /** @type {RegExp} */ pattern) {
    const key = take(pattern);
    if (!key) return null;
    const entry = entryIn(parent, unquoted(key));
    note(entry, "key", at - key.length, at);
    at++;
    note(entry, "text", at, at); // a value needs a space first
    return entry;
  }

  /** readScalar reads a scalar, which may be empty. gap is where the spaces before it begin. */
  function readScalar(/** @type {Entry} */ entry, /** @type {"value" | "word"} */ role, /** @type {RegExp} */ pattern,
    /** @type {number} */ gap) {
    const from = at;
    const scalar = take(pattern).trimEnd();
    const column = caret - start;
    if (scalar) note(entry, role, from, Math.max(from + scalar.length, Math.min(column, at)));
    else if (gap <= column && column <= at) note(entry, role, column, column);
    if (scalar && role === "value") entry.text = unquoted(scalar);
    return scalar;
  }

  /** readInline reads what is within brackets, to their end or that of the line. */
  function readInline() {
    do {
      const gap = at;
      take(patterns.spaces);
      const box = brackets[brackets.length - 1];
      if (box?.list) box.current ??= entryIn(box.entry);
      if (line[at] === "{" || line[at] === "[") {
        brackets.push(
          { entry: box ? box.current ?? box.entry : last().entry, list: line[at++] === "[", current: null });
        continue;
      }
      if (!box.current) {
        box.current = readKey(box.entry, patterns.inlineKey);
        if (box.current) continue;
      }
      if (!box.current?.children.length) {
        readScalar(box.current ?? box.entry, box.current ? "value" : "word", patterns.inlineScalar, gap);
      }
      take(patterns.spaces);
      const next = line[at++];
      if (next === undefined || next === "#") return;
      if (next === ",") box.current = null;
      else if (next === "}" || next === "]") brackets.pop();
    } while (brackets.length);
  }

  function readLine() {
    for (let column = at; take(patterns.dash); column = at) {
      while (last().column > column || (last().column === column && last().entry.key === null)) {
        open.pop(); // a list may be as far in as its key
      }
      open.push({ entry: entryIn(last().entry), column });
      note(last().entry, "text", column, column + 1);
    }
    const column = at;
    while (last().column >= column) open.pop();
    const entry = readKey(last().entry, patterns.key);
    if (entry) open.push({ entry, column });
    const gap = at;
    take(patterns.spaces);
    take(patterns.anchor);
    if (line[at] === "{" || line[at] === "[") readInline();
    else inBlock = /^[|>][-+\d]*$/.test(readScalar(last().entry, entry ? "value" : "word", patterns.scalar, gap));
  }

  for (line of text.split("\n")) {
    const here = start <= caret && caret <= start + line.length;
    at = line.trim() || !here ? line.search(/\S/) : caret - start; // the caret indents an empty line
    if (/^---(\s|$)/.test(line)) {
      if (caret <= start + line.length) break;
      [open, brackets, inBlock] = [[{ entry: entryIn(null), column: -1 }], [], false];
    } else if (inBlock && at > last().column) {
      note(last().entry, "text", 0, line.length);
    } else if (at >= 0 && line[at] !== "#" && line.length <= longest) {
      if (at <= last().column && !/[\]}]/.test(line[at] ?? "")) brackets = []; // they are not closed yet
      inBlock = false;
      if (brackets.length) readInline();
      else readLine();
    }
    start += line.length + 1;
  }
  return place;
}
