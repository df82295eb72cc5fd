// The frame around all pages: navigation, banners, account, keyboard shortcuts, and reloading after an upgrade.

import {account, initAccount, menu} from "./account.js";
import {pauseNotice, resumeButton, resumeChanges, sharedPauses} from "./actions.js";
import {request} from "./api.js";
import {openDialog, toast} from "./dialog.js";
import {h, s, show} from "./dom.js";
import {find} from "./find.js";
import {chooseTeam, go, team} from "./navigation.js";
import {action} from "./parts.js";
import {cluster, loadOverview, may, me, unknownSince, watch} from "./state.js";
import {plural, zone, zoneName} from "./time.js";

/** @typedef {import("./dom.js").Child} Child */

const parts = /** @type {[string, string, string, string][]} */ ([
  ["now", "Now", "#/", "M3 12h4l3-7 4 14 3-7h4"],
  ["jobs", "Jobs", "#/jobs", "M8 6h12M8 12h12M8 18h12M4 6h.01M4 12h.01M4 18h.01"],
  ["executions", "Executions", "#/executions", "M6 4l13 8-13 8z"],
  ["calendar", "Calendar", "#/calendar", "M4 6h16v14H4zM4 10h16M9 3v4M15 3v4"],
  ["rehearse", "Rehearse", "#/rehearse", "M12 3a9 9 0 1 0 9 9M12 7v5l3 2M16 3l5 1-2 4"],
  ["cluster", "Cluster", "#/cluster", "M12 4v6M12 10l-6 8M12 10l6 8M12 4h.01M6 18h.01M18 18h.01"],
  ["access", "Access", "#/scopes", "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3"],
]);

const banners = h("div", { class: "banners" });
const nav = h("nav", { "aria-label": "Pages" });
const tools = h("div", { class: "tools" });
const zoneLine = h("div", { class: "zone-line" });
const manual = h("a", { target: "_blank" }, "Manual");

/** main holds the open page. */
export const main = h("main", {id: "main", tabindex: -1});

/**
 * mark highlights the open section in the navigation.
 * @param {string} open
 */
export function mark(open) {
  manual.href = `manual/${location.hash}`; // its script opens the fitting page
  const troubles = cluster.overview?.all_entries ?? 0;
  show(nav,
    parts.map(
      ([part, name, address, path]) => h("a", { href: address, "aria-current": part === open ? "page" : null },
        s("svg", { viewBox: "0 0 24 24", width: 20, height: 20, "aria-hidden": "true" }, s("path", { d: path })),
        h("span", null, name),
        part === "now" && troubles > 0
          && h("span", { class: "count", title: `${plural(troubles, "problem")}` }, troubles))));
}

/**
 * initFrame puts the frame on the page.
 * @param {() => void} redraw redraws the open page after a change of the display zone
 */
export function initFrame(redraw) {
  document.body.replaceChildren(
    h("header", { class: "top" }, h("button", { class: "skip", onclick: () => main.focus() }, "Skip to the content"),
      h("a", { class: "home", href: "#/", "aria-label": "Orrery: now" },
        h("img", { src: `icon.svg?v=${version}`, alt: "", width: 24, height: 24 }), h("b", null, "Orrery")),
      nav,
      h("button", { class: "finder", onclick: find, "aria-label": "Find a job, a booking, a page and more" },
        h("span", null, "Find"), h("kbd", null, "/")),
      manual, tools),
    menu, h("div", { class: "progress", "aria-hidden": "true" }), banners, zoneLine, main);
  initAccount();
  applyTheme();
  const draw = () => {
    drawBanners();
    drawZone(redraw);
    drawTools();
  };
  watch(draw);
  zone.watch(draw);
}

function drawBanners() {
  const { overview, error } = cluster;
  /** @type {Child[]} */
  const all = [];
  if (me.demo) {
    all.push(h("p", { class: "banner demo" }, h("b", null, "This is a demo. "),
      "The company is made up, and nothing is kept. ", overview?.leader && `The leader is ${overview.leader}. `,
      action({
        label: "Kill the leader",
        role: "admin",
        class: "small",
        act: async () => toast((await request("POST", "demo/kill-leader")).data)
      })));
  }
  if (error && (me.name || !me.known)) {
    all.push(h("p", { class: "banner bad stale", role: "alert" }, h("b", null, unknownSince()), " ", error.message, " ",
      h("button", { class: "small", onclick: loadOverview }, "Retry")));
  } else if (overview && !overview.leader) {
    all.push(h("p", { class: "banner bad", role: "alert" }, h("b", null, "There is no leader, so no job starts. "),
      `Nothing can be changed until the servers elect one. This is the last state known to ${overview.member}.`));
  }
  if (overview?.schedule_paused) {
    all.push(h("p", { class: "banner amber" }, h("b", null, "The schedule is paused. "),
      "Jobs do not start when they are due. ", resumeButton("")));
  }
  const [widest, ...more] = sharedPauses();
  if (widest) {
    all.push(h("p", { class: "banner amber" }, pauseNotice(widest), " ",
      more.length > 0 && h("a", { href: "#/calendar" }, plural(more.length, "more pause"))));
  }
  if (overview?.writes_paused) {
    all.push(h("p", { class: "banner amber" }, h("b", null, "Jobs cannot be changed. "), "Changes are paused. ",
      action({ label: "Resume", role: "write", scope: "*", class: "small", act: resumeChanges })));
  }
  show(banners, all);
}

/**
 * drawZone names the zone of the page's times, and lets the reader choose another.
 * @param {() => void} redraw
 */
function drawZone(redraw) {
  const names = { local: `Your zone: ${zoneName(zone.local)}`, UTC: "UTC", job: "The job’s zone, on a job’s page" };
  show(zoneLine,
    me.name
      && h("label", null, "Times in ", h("b", null, zoneName(zone.of())),
        h("select", {
          "aria-label": "Time zone for display",
          value: zone.choice,
          onchange: (/** @type {any} */ event) => {
            zone.choice = event.target.value;
            redraw();
          },
        },
          Object.entries(names).map(
            ([value, text]) => h("option", { value, selected: value === zone.choice }, text)))));
}

/**
 * drawTools draws the right end of the frame. The choice of scope takes the place of the theme's button, which moves to
 * the menu.
 */
function drawTools() {
  const choice = scopeChoice();
  show(tools, choice || themeButton(), account(choice && themeButton()));
}

/** scopeChoice selects a scope, if the user sees more than one part of the cluster. */
function scopeChoice() {
  const teams = [...new Set([...me.scopes, team()])].filter(Boolean);
  const matters = teams.length > 1 || team() || (teams.length > 0 && may("read", "*"));
  return me.tokens && me.name && matters
    && h("select", {
         class: "team",
         "aria-label": "Scope",
         title: "Show only one scope",
         value: team(),
         onchange: (/** @type {any} */ event) => chooseTeam(event.target.value),
       },
      ["", ...teams].map((value) => h("option", { value, selected: value === team() }, value || "All scopes")));
}

const themeButton = () => h("button",
  { class: "plain", onclick: toggleTheme, "aria-label": "Light or dark theme", title: "Light or dark theme" },
  s("svg", { viewBox: "0 0 24 24", width: 18, height: 18, "aria-hidden": "true" },
    s("path", { d: "M12 3a9 9 0 1 0 9 9 7 7 0 0 1-9-9z" })));

const theme = "orrery.theme";

function applyTheme() {
  const chosen = localStorage.getItem(theme);
  if (chosen) document.documentElement.dataset.theme = chosen;
}

function toggleTheme() {
  const dark = document.documentElement.dataset.theme
    ? document.documentElement.dataset.theme === "dark"
    : matchMedia("(prefers-color-scheme: dark)").matches;
  localStorage.setItem(theme, dark ? "light" : "dark");
  applyTheme();
}

/** keysHelp says what each key does. */
const keysHelp = [
  ["/", "find a job, a booking, a page and more"],
  ["g n", "now"],
  ["g j", "jobs"],
  ["g e", "executions"],
  ["g a", "calendar"],
  ["g r", "rehearse a day"],
  ["g c", "cluster"],
  ["g t", "scopes, secrets and tokens"],
  ["j  k", "next row, previous row"],
  ["Enter", "open the row"],
  ["x", "select the row"],
  ["Esc", "close the dialog or the menu"],
  ["?", "this list"],
];

/** help lists the keys. */
export function help() {
  /** @param {string} keys */
  const shown = (keys) => keys.split(/ +/).map((key, i) => [i > 0 && " ", h("kbd", null, key)]);
  const rows = keysHelp.map(([keys, does]) => h("div", null, h("dt", null, shown(keys)), h("dd", null, does)));
  return openDialog("Keyboard shortcuts",
    (close) => [h("h2", null, "Keyboard shortcuts"), h("dl", { class: "keys" }, rows),
      h("footer", null, h("button", { onclick: () => close(), autofocus: true }, "Close"))]);
}

const places = /** @type {Record<string, string>} */ (
  { n: "#/", j: "#/jobs", e: "#/executions", a: "#/calendar", r: "#/rehearse", c: "#/cluster", t: "#/scopes" });

/** soon is how long g waits for its second letter, in milliseconds. */
const soon = 1200;

let went = 0;

/** @param {EventTarget | null} target */
const writes = (target) =>
  target instanceof HTMLElement && (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName));

/**
 * step moves the focus to the link of the next or previous row (data-row).
 * @param {number} by
 */
function step(by) {
  const rows = /** @type {HTMLElement[]} */ ([...main.querySelectorAll("[data-row]")]);
  const at = rows.findIndex((row) => row.contains(document.activeElement));
  const next = rows[at < 0 ? (by > 0 ? 0 : rows.length - 1) : Math.max(0, Math.min(rows.length - 1, at + by))];
  const link = next?.querySelector("a, button");
  if (link instanceof HTMLElement) link.focus();
  next?.scrollIntoView({ block: "nearest" });
}

export function initKeys() {
  document.addEventListener("keydown", (event) => {
    if ((event.ctrlKey || event.metaKey) && event.key === "k") {
      event.preventDefault();
      find();
      return;
    }
    if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented || writes(event.target)
      || document.querySelector("dialog[open]")) {
      return;
    }
    const second = Date.now() - went < soon && places[event.key];
    went = 0;
    if (second) go(second);
    else if (event.key === "g") went = Date.now();
    else if (event.key === "/") find();
    else if (event.key === "?") help();
    else if (event.key === "j") step(1);
    else if (event.key === "k") step(-1);
    else if (event.key === "x") document.activeElement?.closest("[data-row]")?.querySelector("input")?.click();
    else return;
    event.preventDefault();
  });
}

/** version is "" if the modules are loaded one by one. */
export const version = new URL(import.meta.url).searchParams.get("v") ?? "";

/**
 * reloaded names the version that this tab has last replaced: behind a load balancer, members may differ for a while.
 */
const reloaded = "orrery.reloaded";

/** reloadIfOutdated revalidates the cached main page, and reloads the tab if the member serves another one. */
export async function reloadIfOutdated() {
  const response = await fetch(location.href, { cache: "no-cache",
    redirect:
      "manual" }).catch(() => null); // a proxy may redirect to its login
  if (!version || !response || response.status >= 400) return;
  const text = await response.text().catch(() => version);
  if (text.includes(version) || sessionStorage.getItem(reloaded) === version) return;
  sessionStorage.setItem(reloaded, version);
  location.reload();
}
