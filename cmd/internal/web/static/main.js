// Starts the interface, and routes each URL to its page.

import {denied} from "./api.js";
import {dismiss} from "./dialog.js";
import {escaped, h} from "./dom.js";
import {initFrame, initKeys, main, mark, reloadIfOutdated} from "./frame.js";
import {login} from "./login.js";
import {go, restoreScroll, swapScroll, team} from "./navigation.js";
import {empty} from "./parts.js";
import {forget, identified, identify, initState, loadOverview, subject, watch} from "./state.js";
import {when, zone} from "./time.js";

/** @typedef {import("./navigation.js").Opened} Opened */
/** @typedef {{open: (page: import("./navigation.js").Page) => Opened | Promise<Opened>}} Module */

/** routes are the paths of the pages. A word after a colon is a parameter. */
const routes = /** @type {[string, string, () => Promise<Module>][]} */ ([
  ["", "now", () => import("./pages/now.js")],
  ["jobs", "jobs", () => import("./pages/jobs.js")],
  ["new", "jobs", () => import("./pages/edit.js")],
  ["jobs/:job", "jobs", () => import("./pages/job.js")],
  ["jobs/:job/show", "jobs", () => import("./pages/job.js")], // where Dkron's interface has it
  ["jobs/:job/edit", "jobs", () => import("./pages/edit.js")],
  ["jobs/:job/executions/:id", "executions", () => import("./pages/execution.js")],
  ["executions", "executions", () => import("./pages/executions.js")],
  ["executions/:id", "executions", () => import("./pages/execution.js")],
  ["calendar", "calendar", () => import("./pages/calendar.js")],
  ["calendar/new", "calendar", () => import("./pages/edit.js")],
  ["calendars/:calendar/edit", "calendar", () => import("./pages/edit.js")],
  ["pauses/:pause/edit", "calendar", () => import("./pages/edit.js")],
  ["rehearse", "rehearse", () => import("./pages/rehearse.js")],
  ["cluster", "cluster", () => import("./pages/cluster.js")],
  ["notifications", "cluster", () => import("./pages/receivers.js")],
  ["cluster/new", "cluster", () => import("./pages/edit.js")],
  ["resources/:resource/edit", "cluster", () => import("./pages/edit.js")],
  ["scopes", "access", () => import("./pages/scopes.js")],
  ["scopes/new", "access", () => import("./pages/edit.js")],
  ["scopes/:scope/edit", "access", () => import("./pages/edit.js")],
  ["secrets", "access", () => import("./pages/secrets.js")],
  ["tokens", "access", () => import("./pages/tokens.js")],
]);

/**
 * route returns the page that a URL fragment names; null if there is none.
 * @param {string} hash
 */
function route(hash) {
  const [path, query = ""] = hash.replace(/^#?\/?/, "").split("?", 2);
  const parts = path.split("/").filter(Boolean).map((part) => {
    try {
      return decodeURIComponent(part);
    } catch {
      return part;
    }
  });
  for (const [pattern, part, load] of routes) {
    const names = pattern.split("/").filter(Boolean);
    if (names.length !== parts.length || !names.every((name, i) => name.startsWith(":") || name === parts[i])) continue;
    const params =
      Object.fromEntries(names.flatMap((name, i) => (name.startsWith(":") ? [[name.slice(1), parts[i]]] : [])));
    return { path, part, load, params, query: new URLSearchParams(query) };
  }
  return null;
}

/** @type {{path: string, part: string, opened: Opened} | null} */
let current = null;
/** @type {AbortController | null} of the page that is open or being opened */
let leaving = null;

/** blocked is true while the login or an error replaces all pages. */
let blocked = false;

/** leave stops the page that is open or being opened. */
function leave() {
  leaving?.abort();
  current = null;
  leaving = null;
  subject.scope = undefined;
  zone.job = undefined;
  main.removeAttribute("aria-busy");
}

/** @param {boolean} [force] reopen the page even if it is open */
async function visit(force) {
  if (blocked) return;
  const top = force ? scrollY : swapScroll();
  const place = route(location.hash);
  if (place && current && current.path === place.path && !force && current.opened.queryChanged) {
    current.opened.queryChanged(place.query);
    return;
  }
  leave();
  if (!place) {
    mark("");
    main.replaceChildren(empty("Page not found.", h("a", { href: "#/" }, "Go to the overview")));
    return;
  }
  const left = new AbortController();
  leaving = left;
  main.setAttribute("aria-busy", "true");
  mark(place.part);
  document.title = "Orrery";
  try {
    const module = await place.load().catch(() => null);
    if (left.signal.aborted) return;
    if (!module) {
      return trouble("This page could not be loaded. The network may be down, or Orrery has been updated.", "Reload",
        () => location.reload());
    }
    const opened = await module.open({
      params: place.params,
      query: place.query,
      signal: left.signal,
      title: (text) => {
        if (!left.signal.aborted) document.title = `${escaped(text)} · Orrery`;
      },
      setQuery: (changes, o = {}) => setQuery(changes, o.push ?? false),
    });
    if (left.signal.aborted) return;
    current = { path: place.path, part: place.part, opened };
    main.replaceChildren(opened.node);
    restoreScroll(top, left.signal);
    document.documentElement.dataset.page = place.part;
  } catch (error) {
    if (!left.signal.aborted) trouble(/** @type {Error} */ (error).message, "Retry", () => visit(true));
  } finally {
    if (!left.signal.aborted) main.removeAttribute("aria-busy");
  }
}

/**
 * trouble shows an error in place of a page.
 * @param {string} text
 * @param {string} [label] of a button
 * @param {() => unknown} [onclick]
 */
function trouble(text, label, onclick) {
  main.replaceChildren(
    h("p", { class: "trouble", role: "alert" }, text, " ", label && h("button", { class: "small", onclick }, label)));
}

/**
 * @param {Record<string, string | null>} changes
 * @param {boolean} push
 */
function setQuery(changes, push) {
  const [path, query = ""] = location.hash.split("?", 2);
  const params = new URLSearchParams(query);
  for (const [name, value] of Object.entries(changes)) {
    if (value === null || value === "") params.delete(name);
    else params.set(name, value);
  }
  const address = `${path || "#/"}${String(params) && `?${params}`}`;
  if (address === location.hash) return;
  if (push) return go(address);
  history.replaceState(history.state, "", address);
  current?.opened.queryChanged?.(params);
}

/** block removes the page and all that is known of the cluster. */
function block() {
  blocked = true;
  leave();
  forget();
  dismiss();
  main.replaceChildren();
  document.title = "Orrery";
}

let entering = false;

/** enter identifies the user. It asks for a token until one may read. */
async function enter() {
  if (entering) return;
  entering = true;
  for (let wait = 1;; wait = Math.min(30, 2 * wait)) {
    try {
      if (await identify()) break;
      block();
      await login();
    } catch (error) {
      block();
      trouble(`${/** @type {Error} */ (error).message} Retrying in ${wait} s.`);
      await new Promise((done) => setTimeout(done, wait * 1000));
    }
  }
  entering = false;
  if (!blocked) return;
  blocked = false;
  loadOverview();
  await visit(true);
}

/** followTeam reopens the page whenever the address names another team. */
function followTeam() {
  let shown = team();
  addEventListener("popstate", () => {
    if (shown === team()) return;
    shown = team();
    forget();
    loadOverview();
    visit(true);
  });
}

/** start requests the session, the overview and the page's data in parallel, to save round trips. */
async function start() {
  if (location.hash.startsWith("#/login?")) {
    initFrame(() => {});
    return (await import("./handover.js")).handOver();
  }
  denied.call = enter;
  const entered = enter();
  identified.then(reloadIfOutdated);
  initState();
  initFrame(() => visit(true));
  initKeys();
  watch(() => mark(current?.part ?? route(location.hash)?.part ?? ""));
  addEventListener("hashchange", () => visit());
  followTeam();
  await visit();
  when(new Date()); // loads the browser's data for dates while the requests are under way
  await entered;
  document.documentElement.dataset.ready = "yes";
  route("#/jobs")?.load().catch(() => {}); // the other pages, before they are needed
}

start();
