// What Find finds, and in which order.

import {get, request} from "../api.js";
import {badge, editAddress, executionAddress, inOneLine, jobAddress, newAddress} from "../parts.js";
import {may} from "../state.js";

/**
 * @typedef {object} Hit
 * @property {string} text
 * @property {string} kind
 * @property {string} address
 * @property {string} [name] by which it is ranked, if not by text
 * @property {string} [about] a second line
 * @property {import("../dom.js").Child} [hint]
 */
/** @typedef {{hits: Hit[], notes: string[]}} Found notes say what was not searched or is not shown */

/** listed is how many hits are shown. */
const listed = 20;

/** sectionsListed is how many sections of the manual follow them. */
const sectionsListed = 3;

/** requested is how many jobs or bookings are requested. The best of them are shown. */
const requested = 100;

/** @type {[text: string, address: string, role?: import("../state.js").Role, scope?: string][]} */
const pages = [
  ["Now", "#/"],
  ["Jobs", "#/jobs"],
  ["New job", "#/new", "write"],
  ["Executions", "#/executions"],
  ["Failed executions", "#/executions?state=failed,lost"],
  ["Calendar", "#/calendar"],
  ["New calendar", newAddress("calendar"), "write"],
  ["New pause", newAddress("pause"), "write"],
  ["Rehearse a day", "#/rehearse"],
  ["Cluster", "#/cluster"],
  ["Notifications and their receivers", "#/notifications", "admin", "*"],
  ["New resource", newAddress("resource"), "write"],
  ["Scopes", "#/scopes"],
  ["Secrets", "#/secrets", "write"],
  ["Tokens", "#/tokens", "admin"],
  ["Manual", "manual/"],
];

/**
 * searcher returns the search of one dialog. It loads the short lists once, and asks for jobs and bookings each time.
 * @param {AbortSignal} closed of the dialog
 * @returns {(text: string, signal: AbortSignal) => Promise<Found>}
 */
export function searcher(closed) {
  /** @type {Record<string, Promise<Hit[]>> | undefined} */
  let lists;
  return async (text, signal) => {
    const lower = text.toLowerCase();
    const has = (/** @type {Hit} */ hit) => `${hit.text}\n${hit.about ?? ""}`.toLowerCase().includes(lower);
    const places =
      pages.filter(([, , role, scope]) => !role || may(role, scope))
        .map(([name, address]) => ({ text: name, kind: "page", address }))
        .filter(has);
    if (!text) return { hits: places, notes: [] };
    lists ??= {
      calendars: definitions("calendar", closed),
      pauses: definitions("pause", closed),
      resources: definitions("resource", closed),
      scopes: definitions("scope", closed),
      secrets: secrets(closed),
    };
    /** @type {string[]} */
    const notes = [];
    const sources = {
      jobs: jobs({ search: text }, signal),
      descriptions: jobs({ description: text }, signal),
      bookings: bookings(text, notes, signal),
      ...Object.fromEntries(Object.entries(lists).map(([what, list]) => [what, list.then((all) => all.filter(has))])),
    };
    /** @type {Map<string, string[]>} what was not searched, by the reason */
    const failures = new Map();
    const sections = manual(text, signal).catch(() => []); // the other sources are useful without it
    const found = await Promise.all(Object.entries(sources).map(([what, hits]) => hits.catch((error) => {
      failures.set(error.message, [...failures.get(error.message) ?? [], what]);
      return [];
    })));
    const execution = /^\d+(\.\d+)?$/.test(text)
      ? [{ text: `Execution ${text}`, name: text, kind: "execution", address: `#/executions/${text}` }]
      : [];
    const hits = ranked([...found.flat(), ...execution, ...places], lower);
    for (const [reason, what] of failures) notes.push(`Not searched: ${what.join(", ")}. ${reason}`);
    if (hits.length > listed) notes.push(`These are the first ${listed}. Type more to narrow them down.`);
    if (!hits.length && !failures.size) {
      notes.unshift("No name, description, owner, command or booking key matches.");
    }
    return { hits: [...hits.slice(0, listed), ...await sections], notes };
  };
}

/**
 * ranked sorts hits by how well their names match, and drops those that were found twice.
 * @param {Hit[]} hits
 * @param {string} lower
 */
function ranked(hits, lower) {
  const distance = (/** @type {Hit} */ hit) => {
    const name = (hit.name ?? hit.text).toLowerCase();
    return name === lower ? 0 : name.startsWith(lower) ? 1 : name.includes(lower) ? 2 : 3;
  };
  return [...new Map(hits.map((hit) => [`${hit.kind} ${hit.text} ${hit.address}`, hit])).values()].sort(
    (a, b) => distance(a) - distance(b));
}

/**
 * excerpt returns the part of a description that has a text.
 * @param {string | undefined} description
 * @param {string} text
 */
function excerpt(description, text) {
  const line = inOneLine(description);
  const at = line.toLowerCase().indexOf(text.toLowerCase());
  return at > 30 ? `…${line.slice(line.lastIndexOf(" ", at - 15) + 1 || at)}` : line;
}

/**
 * @param {{search: string} | {description: string}} filter
 * @param {AbortSignal} signal
 * @returns {Promise<Hit[]>}
 */
async function jobs(filter, signal) {
  /** @type {import("../../api").Job[]} */
  const all =
    await get("v1/jobs", {...filter, fields: "name,displayname,description,status,disabled", _end: requested }, signal);
  return all.map(({ name, displayname, description, status, disabled }) => ({
    text: displayname && displayname !== name ? `${displayname} · ${name}` : name,
    name,
    kind: "job",
    address: jobAddress(name),
    about: excerpt(description, Object.values(filter)[0]),
    hint: disabled ? badge("disabled")
      : status === "failed"
      ? badge("failed")
      : null,
  }));
}

/**
 * manual returns the sections that answer a text best.
 * @param {string} q
 * @param {AbortSignal} signal
 * @returns {Promise<Hit[]>}
 */
async function manual(q, signal) {
  /** @type {{address: string, title: string, excerpt: string}[]} */
  const all = await get("ui/manual/search.json", { q }, signal);
  return all.slice(0, sectionsListed)
    .map((hit) => ({ text: hit.title, kind: "manual", about: hit.excerpt, address: `manual/${hit.address}` }));
}

/**
 * bookings lead to the booking on its job's page, which outlasts the execution.
 * @param {string} search
 * @param {string[]} notes gets one if not all keys were examined
 * @param {AbortSignal} signal
 * @returns {Promise<Hit[]>}
 */
async function bookings(search, notes, signal) {
  const { data, headers } = await request("GET", "v1/bookings", { query: { search, limit: requested }, signal });
  if (!headers.has("X-Total-Count")) {
    notes.push("There are too many bookings to search them all. Enter a whole key to find one.");
  }
  return /** @type {import("../../api").Booking[]} */ (data).map(({ job, key, state, execution }) => ({
    text: key,
    kind: "booking",
    about: job,
    hint: badge(state === "waiting" ? "queued"
        : state === "started"
        ? "running"
        : state,
      state),
    address: state === "started" && execution
      ? executionAddress(job, execution)
      : jobAddress(job, `?${new URLSearchParams({ booking: key })}`),
  }));
}

/**
 * @param {string} kind
 * @param {AbortSignal} signal
 * @returns {Promise<Hit[]>}
 */
async function definitions(kind, signal) {
  /** @type {import("../../api").NamedView[]} */
  const all = await get(`v1/${kind}s`, null, signal);
  return all.map(({ name, definition }) => ({
    text: name,
    about: definition.description,
    ...(kind === "scope"
        ? { kind: "scope", address: `#/scopes?${new URLSearchParams({ name })}` }
        : { kind, address: editAddress(kind, name) }),
  }));
}

/**
 * @param {AbortSignal} signal
 * @returns {Promise<Hit[]>}
 */
async function secrets(signal) {
  /** @type {import("../../api").Secret[]} */
  const all = may("write") ? await get("v1/secrets", null, signal) : [];
  return all.map(({ name }) => ({ text: name, kind: "secret", address: `#/secrets?${new URLSearchParams({ name })}` }));
}
