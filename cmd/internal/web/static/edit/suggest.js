// Decides what can be written at the caret.

import {unquoted} from "./place.js";
import {schemaOf, typeOf, valuesOf} from "./schema.js";

/** @typedef {import("./place.js").Place} Place */
/** @typedef {import("./schema.js").Schema} Schema */
/**
 * @typedef {{name: string, about?: string, text: string, entry?: import("./place.js").Entry}} Suggestion text replaces
 * the place. entry: of a key, what it would add
 */

/**
 * suggest returns what fits a place, and what was typed there. That very name comes first, then those that begin with
 * it.
 * @param {Schema} root
 * @param {import("./names.js").Names} names
 * @param {string} text
 * @param {number} caret
 * @param {Place} place
 * @returns {Promise<{typed: string, found: Suggestion[]}>}
 */
export async function suggest(root, names, text, caret, place) {
  const typed = unquoted(text.slice(place.from, caret));
  const all = place.role === "text"
    ? []
    : await keys(root, names, text, place, typed) ?? await values(root, names, text, place, typed);
  const lower = typed.toLowerCase();
  const at = (/** @type {Suggestion} */ { name }) => name.toLowerCase().indexOf(lower);
  const fitting = all.filter((one) => at(one) === 0 || (lower.length > 1 && at(one) > 0));
  const distance = (/** @type {Suggestion} */ one) => (one.name === typed ? -1 : Math.sign(at(one)));
  return { typed, found: fitting.sort((a, b) => distance(a) - distance(b)) };
}

/**
 * keys returns those that the map at a place does not have yet, or null if no key belongs there.
 * @param {Schema} root
 * @param {import("./names.js").Names} names
 * @param {string} text
 * @param {Place} place
 * @param {string} typed
 * @returns {Promise<Suggestion[] | null>}
 */
async function keys(root, names, text, { entry, role, from, inline }, typed) {
  const map = role === "key" ? entry.parent : role === "word" ? entry : null;
  if (!map) return null;
  const outer = schemaOf(root, map);
  const dash = typeOf(outer) === "array" && role === "word" && !inline ? "- " : ""; // the key begins an item
  const schema = dash ? outer.items : outer;
  if (role === "word" && typeOf(schema) !== "object" && !schema.properties) return null;
  const indent = " ".repeat(from - text.lastIndexOf("\n", from - 1) - 1 + dash.length);
  const parent = dash ? { parent: map, key: null, text: "", children: [] } : map;
  /** @param {Schema} value */
  const opening = (value) =>
    (inline ? " " : { object: `\n${indent}  `, array: `\n${indent}- ` }[typeOf(value) ?? ""] ?? " ");
  /** @type {[string, Schema][]} */
  const known = [
    ...Object.entries(schema.properties ?? {}), ...(await names(schema["x-names"], typed, "")).map(({ name,
      about }) => /** @type {[string, Schema]} */ ([name, { description: about }]))
  ];
  return known
    .filter(
      ([name, value]) => !value.doNotSuggest && !map.children.some((other) => other.key === name && other !== entry))
    .map(([name, value]) => ({
      name,
      about: value.description,
      text: role === "key" ? name : `${dash}${name}:${opening(value)}`,
      entry: { parent, key: name, text: "", children: [] }
    }));
}

/**
 * values returns the fixed values and the names that fit a place. Any value may refer to a secret.
 * @param {Schema} root
 * @param {import("./names.js").Names} names
 * @param {string} text
 * @param {Place} place
 * @param {string} typed
 * @returns {Promise<Suggestion[]>}
 */
async function values(root, names, text, { entry, from }, typed) {
  const schema = schemaOf(root, entry);
  if (typeOf(schema) === "object") return [];
  const isTag = entry.parent && schemaOf(root, entry.parent)["x-names"] === "tag";
  const kind = typed.startsWith("secret:") ? "secret-reference" : isTag ? "tag-value" : schema["x-names"];
  const others =
    entry.key === null ? entry.parent?.children.filter((other) => other !== entry).map((other) => other.text) : [];
  /** @type {import("./names.js").Name[]} */
  const all = [
    ...valuesOf(schema).map((name) => ({ name, about: name === String(schema.default) ? "default" : "" })),
    ...await names(kind, typed, entry.key ?? "")
  ];
  return all.filter(({ name }) => !others?.includes(name)).map((one) => ({
    ...one,
    text: /["']/.test(text[from] ?? "") || !/^[\p{L}\d][\p{L}\d_./+-]*$/u.test(one.name)
      ? JSON.stringify(one.name)
      : one.name
  }));
}
