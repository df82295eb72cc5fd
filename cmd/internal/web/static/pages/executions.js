// The executions page: all jobs, latest first, as a list and a timeline.

import {jobPath, post} from "../api.js";
import {confirm, toast} from "../dialog.js";
import {h, show} from "../dom.js";
import {downloads} from "../executions/csv.js";
import {cutNote, warningNotes} from "../executions/cut.js";
import {clear, datesOf, filterOf, pastFilter, periodOf, states, unrepaired} from "../executions/filter.js";
import {byJob, feed, isLive} from "../executions/list.js";
import {namedItems} from "../executions/named.js";
import {chosenValues, origin} from "../executions/origin.js";
import {search} from "../executions/search.js";
import {onlyAwaits} from "../executions/standing.js";
import {panel} from "../panel.js";
import {action, badge, empty, executionAddress, isBad, jobAddress, lasting, reasonText, time} from "../parts.js";
import {watch} from "../state.js";
import {instant, plural, span, when, zone, zoneName} from "../time.js";

/** @typedef {import("../executions/list.js").Run} Run */

/** rowsAtOnce is how many rows are drawn at a time. */
const rowsAtOnce = 100;

/** @param {Run} run */
const isRetriable = (run) => isBad(run) && !run.part.repaired_by && !onlyAwaits(run.part);

/** @param {import("../navigation.js").Page} page */
export function open(page) {
  page.title("Executions");
  const all = feed();
  const bar = h("div", { class: "executions-filter" });
  const matches = h("div");
  let searching = new AbortController();
  let query = page.query;
  let rows = rowsAtOnce;
  let allJobs = false;
  /** @type {Set<number>} the rows on the page, which stay in place under the pointer */
  let drawn = new Set();
  /** @type {Set<number>} */
  const chosen = new Set();
  const named = namedItems(() => list.redraw(), page.signal);

  /** @type {ReturnType<typeof panel>} */
  const list = panel({
    signal: page.signal,
    subject: () => String(query),
    when: (digest) => {
      const changed = [...digest.jobs, ...digest.executions.map((x) => x.job_name)];
      const maySettle = query.get("state") === unrepaired && all.runs.some((run) => changed.includes(run.job));
      if (maySettle) all.forget();
      return all.onChange(digest) || maySettle;
    },
    load: async (signal) => {
      await all.load(filterOf(query), signal);
    },
    view: () => {
      const held = drawn.size > 0 && list.node.querySelector(".all-runs")?.matches(":hover, :focus-within");
      const wanted = all.runs.filter(fits);
      const newest = Math.max(...drawn);
      const shown = held ? all.runs.filter((run) => drawn.has(run.id) || (run.id < newest && fits(run))) : wanted;
      const fresh = held ? wanted.filter((run) => run.id > newest).length : 0;
      drawn = new Set(shown.map((run) => run.id));
      return [
        h("h1", null, verdict(shown, query, all.more)),
        cutNote(all.since, all.more, all.runs.at(-1)?.part.created_at),
        warningNotes(all.warned),
        shown.length > 0 && h("div", { class: "panel framed by-job" }, h("div", { class: "body" }, byJob(shown, {
          ...shownPeriod(shown),
          all: allJobs,
          more: () => {
            allJobs = true;
            list.redraw();
          }
        }))),
        h("div", { class: "executions-news", role: "status" },
          fresh > 0 && h("button", { class: "small", onclick: renew }, `Show ${fresh} new`), cancelChosen(),
          retryChosen(), shown.length > 0 && downloads(() => filterOf(query))),
        shown.length > 0
          ? h("ul", { class: "rows all-runs", onpointerleave: () => fresh > 0 && renew() },
              shown.slice(0, rows).map((run) => row(run, chosen, list.redraw, named(run.part, query.get("search")))))
          : nothing(),
        (shown.length > rows || all.more) && action({ label: "Older", role: "read", class: "older", act: older }),
      ];
    },
  });

  /**
   * fits says whether a run is still in the state that was asked for.
   * @param {Run} run
   */
  function fits(run) {
    const state = query.get("state");
    return !state || state === unrepaired || state.replace("waiting", "queued,backoff").split(",").includes(run.state);
  }

  function renew() {
    drawn = new Set();
    list.redraw();
  }

  /** @param {readonly Run[]} runs */
  function shownPeriod(runs) {
    const { from, to } = periodOf(query);
    const end = Math.min(Date.now(), to?.getTime() ?? Infinity);
    return {
      from: from && !all.more ? from.getTime() : Math.min(...runs.map((run) => run.from), end - 60_000),
      to: end
    };
  }

  const nothing = () => ([...query].length
      ? empty("No execution matches.", h("button", { class: "small", onclick: () => clear(page) }, "Show the latest"))
      : empty("Nothing has run yet.", h("a", { href: "#/jobs" }, "See the jobs")));

  async function older() {
    if (all.runs.length <= rows) await all.older(filterOf(query));
    rows += rowsAtOnce;
    list.redraw();
  }

  function cancelChosen() {
    const runs = all.runs.filter((run) => chosen.has(run.id) && isLive(run));
    return runs.length > 0 && action({
      label: `Cancel ${plural(runs.length, "execution")}`,
      role: "run",
      class: "danger small",
      act: async () => {
        await cancel(runs);
        chosen.clear();
        list.redraw();
      }
    });
  }

  function retryChosen() {
    const runs = all.runs.filter((run) => chosen.has(run.id) && isRetriable(run));
    return runs.length > 0 && action({
      label: `Retry ${plural(runs.length, "execution")}`,
      role: "run",
      class: "primary small",
      act: async () => {
        if (await (await import("../executions/repair.js")).retryAll(runs.map((run) => run.id).reverse())) {
          chosen.clear();
        }
        list.redraw();
      }
    });
  }

  /** drawQuery shows the filters and, in place of the list, the search that they ask for. */
  function drawQuery() {
    const text = query.get("grep");
    searching.abort();
    searching = new AbortController();
    show(bar, pastFilter(page, query));
    matches.replaceChildren(
      text ? search(text, filterOf(query), searching.signal) : ""); // show would copy a view that is still being filled
    list.node.hidden = Boolean(text);
  }

  page.signal.addEventListener("abort", () => searching.abort());
  drawQuery();
  let clusterZone = zone.cluster; // it may arrive after the page has opened
  watch(() => {
    const moves = clusterZone !== zone.cluster && datesOf(query);
    clusterZone = zone.cluster;
    if (!moves) return;
    drawQuery();
    list.refresh();
  }, page.signal);
  return {
    node: h("div", { class: "executions" }, bar, matches, list.node),
    queryChanged: (/** @type {URLSearchParams} */ now) => {
      query = now;
      rows = rowsAtOnce;
      drawn = new Set();
      drawQuery();
      list.refresh();
    },
  };
}

/**
 * describePeriod returns the end of a sentence, such as " last month (Europe/Berlin)".
 * @param {URLSearchParams} query
 */
function describePeriod(query) {
  if (datesOf(query)) return ` ${query.get("when")?.replace("-", " ")} (${zoneName(zone.cluster)})`;
  const { from, to } = periodOf(query);
  const day = (/** @type {Date} */ at) => when(at, undefined, false);
  if (from && to) return ` from ${day(from)} to ${day(to)}`;
  if (from) return ` since ${day(from)}`;
  return to ? ` until ${day(to)}` : "";
}

/**
 * verdict summarizes the runs in a sentence.
 * @param {readonly Run[]} runs
 * @param {URLSearchParams} query
 * @param {boolean} more there are older ones
 */
function verdict(runs, query, more) {
  const period = describePeriod(query);
  const only = states.find(([, state]) => state === query.get("state"))?.[0].toLowerCase() ?? "";
  const what = query.get("state") === unrepaired ? "unrepaired failure" : `${only} execution`.trim();
  if (runs.length === 0) return `No ${what}s${period}`;
  const count = (/** @type {string} */ of) => runs.filter((run) => of.split(",").includes(run.state)).length;
  const counts = query.get("state")
    ? []
    : states.map(([name, state]) => ({ name: name.toLowerCase(), n: count(state) })).filter(({ n }) => n);
  const all = `${more ? "The latest " : ""}${plural(runs.length, what)}${period}`;
  if (counts.length) return `${all}: ${counts.map(({ name, n }) => `${n} ${name}`).join(", ")}`;
  return query.get("state") ? all : `${all}, none failed`;
}

/**
 * cancel asks for confirmation, and cancels the runs one by one.
 * @param {readonly Run[]} runs
 */
async function cancel(runs) {
  const does = `Cancel ${plural(runs.length, "execution")}`;
  const names = runs.map((run) => `${run.job} ${run.id}`);
  if (!(await confirm(`${does}?`,
        h("ul", null, names.slice(0, 10).map((name) => h("li", null, name)),
          names.length > 10 && h("li", { class: "soft" }, `and ${names.length - 10} more`)),
        does, { danger: true, stay: "Go back" }))) {
    return;
  }
  /** @type {string[]} */
  const failed = [];
  for (const run of runs) {
    await post(jobPath(run.job, `/executions/${run.id}/cancel`))
      .catch((error) => failed.push(`${run.job} ${run.id}: ${error.message}`));
  }
  toast(failed.length
      ? `${failed.length} of ${runs.length} could not be cancelled. ${failed[0]}`
      : `${plural(runs.length, "execution")} cancelled.`,
    failed.length ? "bad" : "good");
}

/**
 * @param {Run} run
 * @param {Set<number>} chosen
 * @param {() => void} redraw
 * @param {import("../dom.js").Child} items that a search has found
 */
function row(run, chosen, redraw, items) {
  const { part, job, id } = run;
  const why = !isLive(run) ? reasonText(part)
    : part.retry_at
    ? ["retries ", time(part.retry_at, { ago: true })]
    : part.waits_for ?? part.progress?.text ?? "";
  const cause = part.cause !== "scheduled" && origin(part);
  const values = chosenValues(part);
  return h("li", { "data-key": id, "data-row": true },
    isLive(run) || isRetriable(run) ? h("input", {
      type: "checkbox",
      checked: chosen.has(id),
      "aria-label": `Select ${job} ${id}`,
      onchange: (/** @type {Event} */ event) => {
        if (/** @type {HTMLInputElement} */ (event.target).checked) chosen.add(id);
        else chosen.delete(id);
        redraw();
      },
    })
                                    : h("span"),
    h("a", { href: executionAddress(job, String(id)), "aria-label": `Execution ${id} of ${job}` },
      time(new Date(run.from))),
    h("a", { class: "of-job", href: jobAddress(job) }, job),
    h("span", null, badge(run.state, (part.skips ?? 0) > 1 ? `skipped ${plural(part.skips ?? 0, "time")}` : undefined)),
    h("span", { class: "why" }, why, why && cause && " · ", cause, values && [" ", values], items),
    h("span", { class: "soft member" }, run.parts > 1 ? plural(run.parts, "member") : part.node_name),
    h("span", { class: "end" },
      instant(part.started_at) || part.attempts?.length
        ? (isLive(run) ? lasting(new Date(run.from)) : span((run.to - run.from) / 1000))
        : ""));
}
