// The jobs page: search, filter, sort and act on jobs.

import {get, request} from "../api.js";
import {h, keepingFocus, show} from "../dom.js";
import {filterOf, filters} from "../jobs/filters.js";
import {first, jobRow, listing} from "../jobs/list.js";
import {bulk, selection} from "../jobs/selection.js";
import {subscribe} from "../live.js";
import {go, team} from "../navigation.js";
import {panel} from "../panel.js";
import {action, empty, forWriters} from "../parts.js";
import {hindrance, me, watch} from "../state.js";
import {plural} from "../time.js";

/** @typedef {import("../jobs/list.js").Row} Row */

/** fields are what a row shows. */
const fields =
  "name,tags,displayname,schedule,schedule_brief,timezone,owner,disabled,status,next,paused_by,paused_from," +
  "pause_cause,last_success,last_error,labels,scope,metadata,executor,recent,running,waiting,attention";

/** pause is the shortest time between two refreshes, in milliseconds. */
const pause = 2000;

/** lookedThrough is how many search results to check for the job with an exact name. */
const lookedThrough = 100;

/** scrolled is how many rows load on scrolling; more need a click. */
const scrolled = 1000;

/** sorts are the columns with their API names; the last item is true if the highest come first. */
const sorts = /** @type {[string, string, string][]} */ ([
  ["Name", "name", "ASC"], ["Schedule", "schedule", "ASC"], ["History", "error_count", "DESC"],
  ["Last", "last_run", "DESC"], ["Next", "next", "ASC"], ["Owner", "owner", "ASC"]
]);

/** @param {import("../navigation.js").Page} page */
export function open(page) {
  page.title("Jobs");
  let query = page.query;
  let rebuild = true; // else the rows stay where they are
  let same = false; // only the order may have changed

  const list = listing(
    async (start, end, signal) => {
      const { data, headers } =
        await request("GET", "v1/jobs", { query: asked({ fields, _start: String(start), _end: String(end) }), signal });
      return { rows: /** @type {Row[]} */ (data), total: Number(headers.get("X-Total-Count") ?? data.length) };
    },
    async (name, signal) => {
      // Requested as a list: a missing job would be a 404, which the browser logs as an error.
      const found = await get("v1/jobs", { fields, search: name, _start: 0, _end: lookedThrough }, signal);
      return found.find((/** @type {Row} */ row) => row.name === name)
        ?? (found.length < lookedThrough ? null : drawn.get(name)?.row ?? null);
    });
  const shown = () => list.rows.filter((row) => !row.gone).map((row) => row.name);
  const chosen = selection(shown, () => draw());

  /** listed is the filter of the rows. While another one loads, they are neither counted nor acted on. */
  let listed = String(filterOf(query));
  const stale = () => listed !== String(filterOf(query));

  /** selected is the filter with the team, both for the list and for actions on all of it. */
  const selected = () => {
    const all = filterOf(query);
    if (team()) all.set("metadata[orrery/scope]", team());
    return all;
  };

  /** @param {Record<string, string>} more */
  const asked = (more) => {
    const all = selected();
    for (const name of ["_sort", "_order"]) {
      if (query.get(name)) all.set(name, query.get(name) ?? "");
    }
    for (const [name, value] of Object.entries(more)) all.set(name, value);
    return all;
  };

  const bar = h("div", { class: "bar jobs-filter" });
  const count = h("p", { class: "soft", role: "status" });
  const create = h("div", { class: "actions" });
  const head = h("div", { class: "columns-head" });
  const news = h("div", { class: "news", role: "status" });
  const rows = h("ul", { class: "jobs-rows" });
  const foot = h("div", { class: "foot" });
  const marked = h("section", { class: "marked", "aria-label": "Selected jobs" });
  const inside = h("div", { "data-own": true }, news, head, rows, foot);

  /** @type {Map<string, {node: HTMLElement, row: Row | null, on: boolean}>} */
  const drawn = new Map();

  const drawRows = () => keepingFocus(rows, placeRows);

  function placeRows() {
    let at = rows.firstElementChild;
    const names = new Set(list.rows.map((row) => row.name));
    for (const [name, known] of drawn) {
      if (names.has(name)) continue;
      if (known.node === at) at = at.nextElementSibling;
      known.node.remove();
      drawn.delete(name);
    }
    for (const row of list.rows) {
      const on = chosen.has(row.name);
      const known = drawn.get(row.name) ?? { node: h("li", { "data-row": true }), row: null, on: false };
      if (known.row !== row) show(known.node, jobRow(row, on, chosen.set));
      else if (known.on !== on) /** @type {HTMLInputElement} */ (known.node.querySelector("input")).checked = on;
      if (known.row !== row || known.on !== on) {
        known.node.className = `${on ? "picked" : ""} ${row.gone ? "gone" : ""} ${row.disabled ? "off" : ""}`;
      }
      Object.assign(known, { row, on });
      drawn.set(row.name, known);
      if (known.node === at) at = at.nextElementSibling;
      else rows.insertBefore(known.node, at);
    }
  }

  function draw() {
    const filtered = listed !== "";
    show(count,
      stale() ? "Searching…"
        : filtered
        ? `${plural(list.total, "job")} ${list.total === 1 ? "matches" : "match"}`
        : plural(list.total, "job"));
    const none = list.rows.length === 0;
    const all = !none && list.rows.every((row) => row.gone || chosen.has(row.name));
    head.hidden = none;
    count.hidden = none && !filtered && !stale();
    bar.hidden = count.hidden;
    show(head, h("label", { class: "pick" }, h("input", {
      type: "checkbox",
      "aria-label": "Select all jobs shown",
      checked: all,
      onclick: () => (all ? chosen.clear() : chosen.page())
    })),
      sorts.map(([text, name, first]) => {
        const on = (query.get("_sort") ?? "name") === name;
        const order = query.get("_order") ?? "ASC";
        const next = on ? (order === "ASC" ? "DESC" : "ASC") : first;
        return h("button", {
          type: "button",
          class: "plain small",
          "aria-pressed": on ? "true" : "false",
          title: `Sort by ${text.toLowerCase()}`,
          onclick: () => page.setQuery({ _sort: name, _order: next }, { push: true })
        },
          text, on && h("span", { "aria-hidden": "true" }, order === "ASC" ? "↑" : "↓"));
      }));
    const { changes } = list;
    show(news,
      changes !== 0
        && h("button", { type: "button", class: "primary small", onclick: () => reload(true) },
          changes > 0 ? `Show ${plural(changes, "change")}` : "Update the order"));
    drawRows();
    show(foot, none && (filtered ? empty("No job matches.", h("a", { href: "#/jobs" }, "Show all jobs")) : first()),
      list.rows.length < list.total && more);
    drawMarked();
  }

  function drawMarked() {
    const names = chosen.names;
    const n = chosen.all ? list.total : names.length;
    marked.hidden = n === 0 || stale();
    const jobs = chosen.all
      ? { names: list.rows.map((row) => row.name), filter: String(selected()), count: n }
      : { names, count: n };
    const whole =
      !chosen.all && list.total > list.rows.length && list.rows.every((row) => row.gone || chosen.has(row.name));
    /**
     * @param {import("../jobs/selection.js").Action} what
     * @param {string} label
     * @param {import("../state.js").Role} role
     */
    const button = (what, label, role) => action({
      label,
      role,
      class: what === "delete" ? "danger" : "",
      act: () => bulk(what, jobs,
        () => {
          chosen.clear();
          reload(true);
        })
    });
    show(marked, n > 0 && [
      h("b", { role: "status" }, chosen.all ? `All ${plural(n, "job")} selected` : `${n} selected`),
      whole
        && h("button", { type: "button", class: "small", onclick: chosen.everything },
          `Select all ${plural(list.total, "job")}${String(filterOf(query)) ? " that match" : ""}`),
      h("div", { class: "does" }, button("run", "Run", "run"),
        list.rows.some((row) => chosen.has(row.name)
            && row.attention?.some((/** @type {import("../../api").Attention} */ a) => a.cure.action === "retry"))
          && button("retry", "Retry", "run"),
        button("enable", "Enable", "write"), button("disable", "Disable", "write"),
        button("delete", "Delete", "write")),
      h("button", { type: "button", class: "plain", "aria-label": "Clear selection", onclick: chosen.clear }, "×"),
    ]);
  }

  const more = action({
    label: "Show the next 100",
    role: "read",
    act: async () => {
      await list.more(page.signal);
      draw();
    }
  });
  const near = new IntersectionObserver(
    (escaped) => escaped.some((entry) => entry.isIntersecting) && list.rows.length < scrolled && more.click(),
    { rootMargin: "800px" });
  near.observe(more);

  const table = panel({
    signal: page.signal,
    class: "framed jobs-list",
    load: async (signal) => {
      const [filter, former] = [String(filterOf(query)), shown()];
      if (rebuild || !list.rows.length) await list.load(signal, same);
      else await list.refresh(...inSight(rows), signal);
      rebuild = false;
      same = false;
      if (filter === listed) return;
      listed = filter;
      chosen.follow(former);
    },
    view: () => {
      draw();
      return inside.isConnected ? h("div", { "data-own": true }) : inside;
    },
  });

  /** @param {boolean} [asBefore] */
  function reload(asBefore = false) {
    rebuild = true;
    same = asBefore;
    return table.refresh();
  }

  let renewing = false;
  let behind = false;
  async function renew() {
    behind = renewing;
    if (renewing) return;
    renewing = true;
    await table.refresh();
    await new Promise((done) => setTimeout(done, pause));
    renewing = false;
    if (behind && !page.signal.aborted) renew();
  }
  subscribe(
    (digest) =>
      (digest.more || digest.cluster || digest.jobs.length > 0 || digest.executions.some((x) => drawn.has(x.job_name)))
      && renew(),
    page.signal);
  page.signal.addEventListener("abort", () => near.disconnect());

  const rights = () => hindrance("run") + JSON.stringify(me.roles);
  let drawnWith = rights();
  watch(() => {
    if (drawnWith !== rights()) { // the rows have buttons
      drawnWith = rights();
      for (const known of drawn.values()) known.row = null;
      drawRows();
    }
    show(create,
      forWriters(
        action({ label: "New job", role: "write", class: "primary", act: () => go("#/new") }), team() || undefined));
    drawMarked();
  }, page.signal);
  show(bar, filters(page, query));
  return {
    node: h("div", { class: "jobs" },
      h("header", { class: "head" }, h("div", null, h("h1", null, "Jobs"), count), create), bar, table.node, marked),
    queryChanged: (/** @type {URLSearchParams} */ now) => {
      const other = String(filterOf(now)) !== String(filterOf(query));
      query = now;
      show(bar, filters(page, query));
      if (other) chosen.clear();
      reload();
    },
  };
}

/**
 * inSight returns the range of visible rows.
 * @param {Element} list
 * @returns {[number, number]}
 */
function inSight(list) {
  /** @param {number} y */
  const at = (y) => {
    let [low, high] = [0, list.children.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (list.children[middle].getBoundingClientRect().bottom < y) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  return [at(0), at(innerHeight) + 1];
}
