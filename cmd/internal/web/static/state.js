// State that all pages share: the user, their rights, and the cluster's overview.

import { get, Problem, request } from "./api.js";
import { publish, restart, subscribe } from "./live.js";
import { schedule, zone } from "./time.js";

/** @typedef {"read" | "run" | "write" | "admin"} Scope */
/** @typedef {import("../api").Overview} Overview */

const scopes = ["read", "run", "write", "admin"];

/** me is the user: the name and the scope of their token, or "" without a session. known is false until the API was asked. */
export const me = { name: "", scope: "", tokens: false, member: "", known: false };

let settle = () => {};

/** identified resolves once the first request for the session has ended. The first page opens before that. */
export const identified = /** @type {Promise<void>} */ (new Promise((done) => { settle = done; }));

/** @type {Set<() => void>} */
const watchers = new Set();

/**
 * watch calls fn now, and whenever the shared state changes.
 * @param {() => void} fn
 * @param {AbortSignal} [signal]
 */
export function watch(fn, signal) {
  watchers.add(fn);
  signal?.addEventListener("abort", () => watchers.delete(fn));
  fn();
}

export function changed() {
  for (const fn of [...watchers]) fn();
}

/**
 * identify loads the session.
 * @returns {Promise<boolean>} whether the user may read
 */
export async function identify() {
  try {
    const session = await get("v1/session");
    Object.assign(me, { name: session.name, scope: session.scope, tokens: session.tokens, member: session.member });
  } catch (error) {
    if (!(error instanceof Problem) || error.status !== 401) throw error;
    Object.assign(me, { name: "", scope: "", tokens: true });
  } finally {
    me.known = true;
    settle();
  }
  restart(me.scope !== "");
  if (me.scope) get("v1/cluster/config").then((config) => { zone.cluster = config.zone || "UTC"; changed(); }, () => {});
  changed();
  return me.scope !== "";
}

export async function logout() {
  await request("DELETE", "v1/session");
  Object.assign(me, { name: "", scope: "" });
  forget();
}

/** cluster is the latest known state of the cluster. */
export const cluster = {
  /** @type {Overview | null} */
  overview: null,
  /** @type {Date | null} */
  at: null,
  /** @type {Error | null} why there is nothing newer */
  error: null,
};

/** forget drops the overview, when it may no longer be shown as the present. */
export function forget() {
  Object.assign(cluster, { overview: null, at: null, error: null });
  changed();
}

/**
 * hindrance says why an action is not possible now; "" if it is.
 * @param {Scope} scope the scope that it needs
 * @returns {string}
 */
export function hindrance(scope) {
  if (!me.known) return "";
  if (scopes.indexOf(me.scope) < scopes.indexOf(scope)) return me.name ? `Your token “${me.name}” has the scope ${me.scope}; this needs ${scope}.` : "Log in first.";
  if (scope !== "read" && cluster.overview && !cluster.overview.leader) return "There is no leader: nothing can be changed until the servers elect one.";
  return "";
}

/**
 * others are the problems that concern neither jobs nor pauses, which have their own places on the page.
 * A leader of an older release names no kinds, so all of its problems count.
 * @param {Overview} o
 */
export const others = (o) => o.problems.filter((_, i) => !["job", "pause"].includes(o.problem_kinds?.[i] ?? ""));

/** @param {Overview} o */
const pausesOf = (o) => o.pauses?.map((window) => window.pause).join() ?? "";

let asking = false;
let again = false;

/** loadOverview reloads the state of the cluster. */
export async function loadOverview() {
  if (me.known && !me.scope) return;
  if (asking) {
    again = true;
    return;
  }
  asking = true;
  try {
    /** @type {Overview} */
    const overview = await get("v1/overview");
    if (cluster.overview && pausesOf(cluster.overview) !== pausesOf(overview)) publish({ jobs: [], executions: [], more: false, cluster: true }); // no event says that a pause begins or ends
    if (me.scope || !me.known) Object.assign(cluster, { overview, at: new Date(), error: null }); // else the session has ended meanwhile
    schedule.held = !overview.leader ? "there is no leader" : overview.schedule_paused ? "the schedule is paused" : "";
  } catch (error) {
    if (!(error instanceof Problem) || error.status !== 401) cluster.error = /** @type {Error} */ (error);
    setTimeout(() => document.hidden || loadOverview(), 3000);
  }
  asking = false;
  changed();
  if (again) {
    again = false;
    setTimeout(loadOverview, 1000);
  }
}

/** kept is slightly more than the time for which the API caches the overview, in milliseconds. */
const kept = 1200;

/** every is how often the overview is read even if nothing happens, in milliseconds. */
const every = 10_000;

/** initState keeps the overview current for the life of the tab. */
export function initState() {
  /** @type {number | undefined} */
  let later;
  subscribe(() => {
    loadOverview();
    clearTimeout(later);
    later = setTimeout(loadOverview, kept); // this response may have been cached before the change
  }, new AbortController().signal);
  setInterval(() => document.hidden || loadOverview(), every);
  const back = () => { // from another tab, another site or a locked phone
    if (document.hidden) return;
    if (cluster.at && Date.now() - cluster.at.getTime() > 2 * every) forget();
    loadOverview();
  };
  document.addEventListener("visibilitychange", back);
  addEventListener("pageshow", (event) => event.persisted && back());
  loadOverview();
}
