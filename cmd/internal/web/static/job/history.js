// A job's history: its runs and skips, latest first.

import {jobPath, request} from "../api.js";
import {h} from "../dom.js";
import {costText} from "../executions/cost.js";
import {completeSince, cutNote, warningNotes, warnings} from "../executions/cut.js";
import {namedItems} from "../executions/named.js";
import {chosenValues, origin} from "../executions/origin.js";
import {touches} from "../live.js";
import {panel} from "../panel.js";
import {action, badge, causeChoices, empty, executionAddress, lasting, reasonText, time, took} from "../parts.js";
import {plural, span} from "../time.js";

/** @typedef {import("../../api").Execution} Execution */

/**
 * firstPage is how many executions are shown at first, which leaves the chain within reach; pageSize is how many more
 * follow.
 */
const firstPage = 10, pageSize = 50;

/** filtering are the parameters of the page's query that the API gets. */
const filtering = ["search", "state", "cause", "member"];

const filters = /** @type {[string, [string, string][]][]} */ ([
  [
    "state",
    [
      ["succeeded", "Succeeded"], ["failed,lost", "Failed"], ["unrepaired", "Not repaired"],
      ["running,cancelling", "Running"], ["queued,backoff", "Waiting"], ["cancelled", "Cancelled"],
      ["skipped", "Skipped"]
    ]
  ],
  ["cause", causeChoices.map(([cause, text]) => [cause, text[0].toUpperCase() + text.slice(1)])],
]);

/**
 * history lists the executions of a job.
 * @param {import("../navigation.js").Page} page
 * @param {string} job
 */
export function history(page, job) {
  /** @type {Map<string, Execution>} all that was read, by id */
  let known = new Map();
  /** @type {Set<string>} those that are on the page */
  let drawn = new Set();
  let asked = "";
  let before = ""; // where older ones begin
  let query = page.query;
  /** @type {(Date | null)[]} since when the first page is complete, and the oldest */
  const cuts = [null, null];
  /** @type {string[][]} the warnings of the first page, and of older ones */
  const warned = [[], []];
  const named = namedItems(() => list.redraw(), page.signal);

  /** @param {string} [from] @param {AbortSignal} [signal] */
  async function read(from, signal) {
    const filter = Object.fromEntries(filtering.map((name) => [name, query.get(name)]));
    const answer = await request("GET", jobPath(job, "/executions"),
      { query: {...filter, limit: from ? pageSize : firstPage, before: from, output_size_limit: 1 }, signal });
    cuts[from ? 1 : 0] = completeSince(answer.headers);
    warned[from ? 1 : 0] = [...(from ? warned[1] : []), ...warnings(answer.headers)];
    return {
      all: /** @type {Execution[]} */ (answer.data),
      more: answer.headers.get("X-Orrery-More") ?? "",
      filter: JSON.stringify(filter)
    };
  }

  /** @type {ReturnType<typeof panel>} */
  const list = panel({
    signal: page.signal,
    when: (digest) => touches(digest, job),
    async load(signal) {
      const { all, more, filter } = await read(undefined, signal);
      if (filter !== asked
        || !all.some((x) => known.has(x.id))) { // another filter, or too many are new: there would be a gap
        known = new Map();
        drawn = new Set();
        before = more;
        asked = filter;
        warned[1] = [];
        cuts[1] = null;
      }
      // An execution within the response's range that it lacks has changed its state or was deleted.
      const reach = more && all.length ? all[all.length - 1].group : 0;
      for (const x of known.values()) {
        if (x.group >= reach) known.delete(x.id);
      }
      for (const x of all) known.set(x.id, x);
      return [...known.values()];
    },
    view() {
      const all = [...known.values()].sort((a, b) => b.group - a.group || (a.id < b.id ? -1 : 1));
      const held = drawn.size > 0 && list.node.querySelector("ul")?.matches(":hover, :focus-within");
      const shown = held ? all.filter((x) => drawn.has(x.id) || x.group < newest()) : all;
      const fresh = all.length - shown.length;
      drawn = new Set(shown.map((x) => x.id));
      const since = cuts[0] ?? cuts[1];
      const filtered = filtering.some((name) => query.get(name));
      return [
        h("div", { class: "fresh" },
          fresh > 0
            && h("button", {
                 class: "small",
                 onclick: () => {
                   drawn = new Set();
                   list.redraw();
                 }
               },
              `Show ${fresh} new`)),
        shown.length === 0
          ? (filtered
                ? empty(before ? "None of the latest executions matches." : "No execution matches.",
                    h("button", {
                      class: "small",
                      onclick: () => page.setQuery(Object.fromEntries(filtering.map((name) => [name, null])))
                    },
                      "Show all"))
                : empty(since || warned[0].length ? "No execution is left in the history." : "This job has never run."))
          : h("ul", { class: "rows history", onpointerleave: () => fresh > 0 && list.redraw() },
              spans(shown).map(
                (part) => (part.length > 1 || part[0].state === "skipped"
                    ? skipped(part, job)
                    : row(part[0], job, named(part[0], query.get("search")))))),
        cutNote(since, before !== "", all.at(-1)?.created_at),
        warningNotes(new Set(warned.flat())),
        before && action({ label: "Show more", role: "read", class: "more", act: older }),
      ];
    },
  });

  /** newest is the number of the newest execution on the page. */
  const newest = () => Math.max(...[...drawn].map((id) => parseInt(id, 10)));

  async function older() {
    const { all, more, filter } = await read(before);
    if (filter !== asked) return;
    for (const x of all) {
      known.set(x.id, x);
      drawn.add(x.id);
    }
    before = more;
    list.redraw();
  }

  const bar = h("div", { class: "bar history-filter" });
  const drawBar = () => {
    bar.replaceChildren(
      text("search", "Find an execution", "Find",
        "Search by parameter value, item, booking key, or who started the execution"),
      ...filters.map(([name, choices]) => select(name, choices)), text("member", "Member", "Any member"),
      h("a", { href: `#/executions?job=${encodeURIComponent(job)}` }, "More filters and CSV"));
  };
  /** @param {string} name @param {string} label @param {string} placeholder @param {string} [title] */
  const text = (name, label, placeholder, title) => h("input", {
    type: "search",
    name,
    placeholder,
    title,
    "aria-label": label,
    value: query.get(name) ?? "",
    spellcheck: "false",
    autocomplete: "off",
    onchange: (/** @type {Event} */ event) =>
      page.setQuery({ [name]: /** @type {HTMLInputElement} */ (event.target).value.trim() }),
  });
  /** @param {string} name @param {[string, string][]} choices */
  const select = (name, choices) => h("select", {
    "aria-label": name,
    onchange: (/** @type {Event} */ event) =>
      page.setQuery({ [name]: /** @type {HTMLSelectElement} */ (event.target).value }),
  },
    [["", `Any ${name}`], ...choices].map(
      ([value, text]) => h("option", { value, selected: value === (query.get(name) ?? "") }, text)));
  drawBar();
  return {
    node: h("div", null, bar, list.node),
    redraw: list.redraw,
    /** @param {URLSearchParams} to */
    queryChanged(to) {
      const same = filtering.every((name) => (to.get(name) ?? "") === (query.get(name) ?? ""));
      query = to;
      if (same) return;
      const focus = [...bar.children].indexOf(/** @type {Element} */ (document.activeElement));
      drawBar();
      if (focus >= 0) { /** @type {HTMLElement} */
        (bar.children[focus]).focus();
      }
      list.refresh();
    },
  };
}

/**
 * spans groups consecutive skips that have the same reason.
 * @param {readonly Execution[]} all
 */
function spans(all) {
  /** @type {Execution[][]} */
  const parts = [];
  for (const x of all) {
    const last = parts[parts.length - 1];
    if (last && x.state === "skipped" && last[0].state === "skipped" && last[0].reason === x.reason) last.push(x);
    else parts.push([x]);
  }
  return parts;
}

/**
 * @param {Execution} x
 * @param {string} job
 * @param {import("../dom.js").Child} items that a search has found
 */
function row(x, job, items) {
  const began = !x.started_at.startsWith("0001-");
  const open = x.finished_at.startsWith("0001-");
  const why =
    x.retry_at && open ? ["retries ", time(x.retry_at, { ago: true })] : (open && x.waits_for) || reasonText(x);
  return h("li", { "data-key": x.id, "data-row": true },
    h("a", { href: executionAddress(job, x.id) }, time(began ? x.started_at : x.created_at)),
    h("span", null, badge(x.state)), h("span", { class: "why" }, why, why && " · ", origin(x), chosenValues(x), items),
    h("span", { class: "soft member" }, x.node_name, x.attempt > 1 && `, attempt ${x.attempt}`),
    h("span", { class: "soft cost", title: "CPU time, and memory of the largest process" }, x.cost && costText(x.cost)),
    h("span", { class: "end" }, began && (open ? lasting(x.started_at) : span(took(x)))));
}

/**
 * skipped is a row for a span in which the job did not run.
 * @param {readonly Execution[]} part the latest first
 * @param {string} job
 */
function skipped(part, job) {
  const [last, first] = [part[0], part[part.length - 1]];
  const count = part.reduce((sum, x) => sum + (x.skips || 1), 0);
  const from = first.due ?? first.created_at;
  const to = last.skipped_to ?? last.due ?? last.created_at;
  return h("li", { "data-key": `skipped ${first.id}`, "data-row": true, class: "skipped" },
    h("a", { href: executionAddress(job, last.id) }, time(from), count > 1 && to !== from && [" to ", time(to)]),
    h("span", null, badge("skipped", count > 1 ? `skipped ${plural(count, "time")}` : undefined)),
    h("span", { class: "why" }, reasonText(last)));
}
