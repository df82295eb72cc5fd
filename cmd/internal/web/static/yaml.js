// YAML highlighting. It validates nothing, and shows all of any text.

import {h} from "./dom.js";

/** @typedef {[kind: "" | "key" | "string" | "word" | "comment" | "mark" | "block", text: string]} Token */

const key = /^("(?:[^"\\]|\\.)*"|'(?:[^']|'')*'|[^\s#"'[\]{},&*!|>%@\x60-][^#]*?|-[^\s#][^#]*?)(\s*:)(?=\s|$)/;
const flow =
  /("(?:[^"\\]|\\.)*"?|'(?:[^']|'')*'?)|(\s+#.*)|([{}[\],]|:(?=\s|$))|\s+|([^\s"'{}[\],#:][^{}[\],#:]*)(?=:(?:\s|$))|[^"'{}[\],]+?(?=\s+#|["'{}[\],]|$)/y;
const word = /^(true|false|null|~|[-+]?\d[\d._]*(e[-+]?\d+)?)$/i;

/** longest is the longest line that has colours, in characters: beyond it they take long to find. */
const longest = 2000;

/**
 * colour splits a text into tokens, line by line.
 * @param {string} text
 * @returns {Token[][]} of each line; joined they are the line
 */
export function colour(text) {
  let block = -1; // the indentation of the key whose block scalar is being read
  return text.split("\n").map((line) => {
    const indent = line.search(/\S/);
    if (block >= 0 && (indent < 0 || indent > block)) return [["block", line]];
    block = -1;
    if (indent < 0 || line.length > longest) return [["", line]];
    /** @type {Token[]} */
    const tokens = [];
    const marks = /^(\s*)((?:-\s+)*(?:-$)?)/.exec(line) ?? ["", "", ""];
    if (marks[1]) tokens.push(["", marks[1]]);
    if (marks[2]) tokens.push(["mark", marks[2]]);
    let rest = line.slice(marks[0].length);
    const named = key.exec(rest);
    if (named) {
      tokens.push(["key", named[1]], ["mark", named[2]]);
      rest = rest.slice(named[0].length);
    }
    if (/^\s*(?:[&!]\S+\s+)*[|>][-+\d]*\s*(#.*)?$/.test(rest)) block = named ? marks[0].length : indent;
    return [...tokens, ...value(rest)];
  });
}

/**
 * @param {string} text
 * @returns {Token[]}
 */
function value(text) {
  const lead = /^\s*/.exec(text)?.[0] ?? "";
  const rest = text.slice(lead.length);
  /** @type {Token[]} */
  const tokens = lead ? [["", lead]] : [];
  if (!rest) return tokens;
  if (/^(#|---(\s|$))/.test(rest)) return [...tokens, ["comment", rest]];
  if (/^["'{[]/.test(rest)) return [...tokens, ...flowing(rest)];
  const comment = rest.search(/\s#/);
  const plain = comment < 0 ? rest : rest.slice(0, comment);
  tokens.push([word.test(plain.trim()) ? "word" : /^[|>&*!]/.test(plain) ? "mark" : "string", plain]);
  if (comment >= 0) tokens.push(["comment", rest.slice(comment)]);
  return tokens;
}

/**
 * @param {string} text that begins with a quote or a bracket
 * @returns {Token[]}
 */
function flowing(text) {
  /** @type {Token[]} */
  const tokens = [];
  flow.lastIndex = 0;
  for (let at = 0; at < text.length; at = flow.lastIndex) {
    const found = flow.exec(text);
    if (!found?.[0]) return [...tokens, ["", text.slice(at)]];
    const [all, quoted, comment, mark, name] = found;
    tokens.push([
      quoted      ? "string"
        : comment ? "comment"
        : mark    ? "mark"
        : name    ? "key"
        : word.test(all.trim())
        ? "word"
        : "",
      all
    ]);
  }
  return tokens;
}

/**
 * drawn are the nodes of a line.
 * @param {readonly Token[]} tokens
 */
export const drawn = (tokens) => tokens.map(([kind, text]) => (kind ? h("span", {class: `y-${kind}`}, text) : text));

/**
 * yaml renders a read-only text.
 * @param {string} text
 */
export const yaml = (text) => h("pre", {class: "yaml", tabindex: 0, "aria-label": "Definition"},
  colour(text.trimEnd()).map((tokens) => [drawn(tokens), "\n"]));
