// State that all pages share: the user, their rights, and the cluster's overview.

import {get, Problem, request, unreachable} from "./api.js";
import {publish, restart, subscribe} from "./live.js";
import {team} from "./navigation.js";
import {schedule, when, zone} from "./time.js";

/** @typedef {"read" | "run" | "write" | "admin"} Role */
/** @typedef {import("../api").Overview} Overview */

const ranks = ["read", "run", "write", "admin"];

const nobody = {
  name: "",
  way: "",
  logout_url: "",
  roles: /** @type {{scope: string, role: string, group?: string}[]} */ ([]),
  scopes: /** @type {string[]} */ ([])
};

/**
 * me is the user, with their roles and the scopes that they can choose. Without a session, name is "". known is false
 * until the API was asked. demo is set behind orrery demo.
 */
export const me = {
  ...nobody,
  tokens: false,
  member: "",
  known: false,
  demo: false
};

/**
 * subject is the job or execution that the open page is about. Its scope is "" if it has none, and undefined on other
 * pages.
 */
export const subject = {
  scope: /** @type {string | undefined} */ (undefined)
};

let settle = () => {};

/** identified resolves once the first request for the session has ended. The first page opens before that. */
export const identified = /** @type {Promise<void>} */ (new Promise((done) => {
  settle = done;
}));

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
    const { data: session, headers } = await request("GET", "v1/session");
    me.demo = headers.has("X-Orrery-Demo");
    Object.assign(me, nobody, session);
  } catch (error) {
    if (!(error instanceof Problem) || error.status !== 401) throw error;
    Object.assign(me, nobody, { tokens: true });
  } finally {
    me.known = true;
    settle();
  }
  restart(me.name !== "");
  if (me.name) loadZone();
  changed();
  return me.name !== "";
}

function loadZone() {
  get("v1/cluster/config").then((config) => {
    zone.cluster = config.zone;
    changed();
  }, () => {});
}

export async function logout() {
  await request("DELETE", "v1/session");
  Object.assign(me, nobody);
  forget();
}

/** cluster is the latest known state of the cluster. */
export const cluster = {
  /** @type {Overview | null} */
  overview: null,
  /** @type {Date | null} when the last overview arrived */
  at: null,
  /** @type {Error | null} why there is nothing newer */
  error: null,
};

/** unknownSince is what the pages say in place of a verdict while cluster.error is set. */
export const unknownSince = () =>
  (cluster.at ? `No status update since ${when(cluster.at, zone.of())}.` : "The state of the cluster is unknown.");

/** forget drops the overview, when it may no longer be shown as the present. */
export function forget() {
  cluster.overview = null;
  changed();
}

/**
 * may reports whether the user has a role in a scope.
 * @param {Role} role
 * @param {string} [scope] "" or "*": the whole cluster; undefined: any
 */
export const may = (role, scope) => me.roles.some((has) => ranks.indexOf(has.role) >= ranks.indexOf(role)
    && (scope === undefined || has.scope === scope || has.scope === "*"));

/**
 * hindrance says why an action is not possible now; "" if it is.
 * @param {Role} role the role that it needs
 * @param {string} [scope] as for may; by default that of the page's subject, else the chosen team
 * @returns {string}
 */
export function hindrance(role, scope = subject.scope ?? (team() || undefined)) {
  if (!me.known) return "";
  if (!me.name) return "Log in first.";
  if (!may(role, scope)) {
    const where = scope && scope !== "*" ? ` in scope ${scope}` : " in the whole cluster";
    return `This needs the role ${role}${scope === undefined ? "" : where}.`;
  }
  if (role !== "read" && cluster.overview && !cluster.overview.leader) {
    return "There is no leader: nothing can be changed until the servers elect one.";
  }
  return "";
}

/** @param {Overview} o */
const pausesOf = (o) => o.pauses?.map((window) => window.pause).join() ?? "";

/**
 * patience is how long the overview may take before the pages stop showing the last one as the present, and giveUp when
 * it is requested again, in milliseconds. A member that hangs keeps its connections open, so no request fails.
 */
const patience = 5000, giveUp = 30_000;

let asking = false;
let again = false;

/** loadOverview reloads the state of the cluster. */
export async function loadOverview() {
  if (me.known && !me.name) return;
  if (asking) {
    again = true;
    return;
  }
  asking = true;
  const asked = new AbortController();
  const hopeless = setTimeout(() => asked.abort(), giveUp);
  const overdue = setTimeout(() => {
    cluster.error ??= unreachable();
    changed();
  }, patience);
  try {
    const scope = team();
    /** @type {Overview} */
    const overview = await get("v1/overview", { scope }, asked.signal);
    if (cluster.overview && pausesOf(cluster.overview) !== pausesOf(overview)) {
      publish({ jobs: [], executions: [], more: false, cluster: true }); // no event says that a pause begins or ends
    }
    if ((me.name || !me.known) && scope === team()) {
      Object.assign(
        cluster, { overview, at: new Date(), error: null }); // else the session has ended or the team has changed
    }
    schedule.held = !overview.leader ? "there is no leader" : overview.schedule_paused ? "the schedule is paused" : "";
  } catch (error) {
    if (error instanceof Problem && error.status === 401) cluster.error = null;
    else cluster.error = asked.signal.aborted ? unreachable() : /** @type {Error} */ (error);
    setTimeout(() => document.hidden || loadOverview(), 3000);
  }
  clearTimeout(overdue);
  clearTimeout(hopeless);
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
  subscribe((digest) => {
    if (digest.cluster) loadZone();
    if (digest.cluster && me.tokens) {
      get("v1/session").then((session) => {
        Object.assign(me, me.name && session);
        changed();
      }, () => {}); // a scope may have changed the roles
    }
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
