// Looks up the entries of a definition in the JSON Schema that the member publishes. It knows the keywords that
// this schema uses.

import {get} from "../api.js";

/** @typedef {import("./place.js").Entry} Entry */
/** @typedef {Record<string, any>} Schema */

/** @type {Promise<Schema> | null} */
let loading = null;

/** loadSchema loads it once for the tab, or again after a failure. */
export const loadSchema = () => (loading ??= get("definitions.schema.json").catch((error) => {
  loading = null;
  throw error;
}));

/**
 * schemaOf returns what the schema says about an entry, with its references and conditions resolved; {} if nothing.
 * @param {Schema} root
 * @param {Entry} entry
 * @returns {Schema}
 */
export function schemaOf(root, entry) {
  if (!entry.parent) return resolved(root, root, entry);
  const around = schemaOf(root, entry.parent);
  return resolved(root,
    (entry.key === null ? around.items : own(around.properties, entry.key) ?? around.additionalProperties) || {},
    entry);
}

/** own keeps a key such as "constructor" from finding what all objects have. */
const own = (/** @type {Schema | undefined} */ object, /** @type {string} */ key) =>
  (object && Object.hasOwn(object, key) ? object[key] : undefined);

/**
 * @param {Schema} root
 * @param {Schema} schema
 * @param {Entry} entry
 * @returns {Schema}
 */
function resolved(root, schema, entry) {
  const {
    $ref, if: condition, then, else: otherwise, allOf = [], ...rest
  }
  = schema;
  const parts = [
    $ref && root.definitions[$ref.split("/").pop()], condition && (holds(condition, entry) ? then : otherwise), ...allOf
  ];
  return parts.filter(Boolean).map((part) => resolved(root, part, entry)).reduce(merged, rest);
}

/**
 * @param {Schema} a
 * @param {Schema} b
 */
function merged(a, b) {
  if (!a.properties || !b.properties) return {...a, ...b };
  const both = Object.entries(b.properties).map(([key, value]) => [key, {...a.properties[key], ...value }]);
  return {...a, ...b, properties: {...a.properties, ...Object.fromEntries(both) } };
}

/**
 * holds says whether an entry meets a condition. One that is still empty counts as a map.
 * @param {Schema} condition
 * @param {Entry} entry
 * @returns {boolean}
 */
function holds({ type, required = [], properties = {}, propertyNames, not }, { children, text }) {
  const child = (/** @type {string} */ key) => children.find((one) => one.key === key);
  return (!type ||
           [type].flat().includes(text ? "string"
               : children[0]?.key === null
               ? "array"
               : "object"))
    && required.every(child)
    && Object.entries(properties).every(([key, value]) => (child(key)?.text ?? value.const) === value.const)
    && !propertyNames // only anchors so far: a definition may follow
    && !(not && holds(not, { children, text, key: null, parent: null }));
}

/**
 * typeOf returns the usual type of a value. The schema lists it first.
 * @param {Schema} schema
 * @returns {string | undefined}
 */
export const typeOf = (schema) => [schema.type].flat()[0];

/**
 * valuesOf returns the values that the schema names for a key, or for the items of its list.
 * @param {Schema} schema
 * @returns {string[]}
 */
export const valuesOf = (schema) =>
  (typeOf(schema) === "boolean" ? [true, false] : schema.enum ?? schema.examples ?? schema.items?.enum ?? [])
    .filter((/** @type {unknown} */ value) => value !== null && value !== "")
    .map(String);
