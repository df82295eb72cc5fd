// A job: its state and its history first, and beside them what is ahead.

import {get, jobPath, Problem, request} from "../api.js";
import {copy} from "../clipboard.js";
import {h, show} from "../dom.js";
import {completeSince} from "../executions/cut.js";
import {bookings} from "../job/bookings.js";
import {chain} from "../job/chain.js";
import {dueTimes, why, zoneOf} from "../job/due.js";
import {head} from "../job/head.js";
import {heldBookings} from "../job/held.js";
import {history} from "../job/history.js";
import {dueActions, outlook} from "../job/outlook.js";
import {chart, ran, runsOf} from "../job/runs.js";
import {versions} from "../job/versions.js";
import {touches} from "../live.js";
import {panel} from "../panel.js";
import {empty, forWriters, isBad, isOpen, jobAddress, scopeOf} from "../parts.js";
import {cluster, subject, watch} from "../state.js";
import {zone} from "../time.js";
import {yaml} from "../yaml.js";

/** @typedef {import("../job/head.js").Summary & {since: Date | null}} Summary since: earlier runs may be missing */
/** @typedef {import("../../api").Execution} Execution */
/**
 * @typedef {import("../navigation.js").Opened & {redraw?: () => void}} Tab redraw is called when the job's zone and
 * scope become known
 */

/** tail is how much of a failed run's output is read, in bytes: enough for its last lines. */
const tail = 2000;

/** charted is the fewest runs that get a chart: for fewer, the history says it all. */
const charted = 3;

const tabs = /** @type {[string, string][]} */ (
  [["", "History"], ["why", "Did it run?"], ["versions", "Versions"], ["definition", "Definition"]]);

/** @param {import("../navigation.js").Page} page */
export function open(page) {
  const name = page.params.job;
  page.title(name);
  const rest = h("div", { hidden: true });

  /** @type {string[]} the jobs whose runs can end what this one needs attention for */
  let related = [];
  /** @type {ReturnType<typeof panel>} */
  const top = panel({
    signal: page.signal,
    when: (digest) => digest.cluster || [name, ...related].some((job) => touches(digest, job)),
    class: "job-head",
    load: async (signal) => {
      try {
        return await summarize(name, signal);
      } catch (error) {
        if (error instanceof Problem && error.status === 404) return null;
        throw error;
      }
    },
    view: (/** @type {Summary | null} */ summary) => {
      rest.hidden = !summary;
      if (!summary) return gone(name);
      related = summary.attention.flatMap((a) => [a.job, a.cure.job]);
      held.expect(summary.attention.some((a) => a.job === name && a.kind === "held"));
      page.title(summary.job.displayname || name);
      if (zone.job !== zoneOf(summary.job) || subject.scope !== scopeOf(summary.job)) {
        zone.job = zoneOf(summary.job);
        subject.scope = scopeOf(summary.job);
        for (const part of [due, notices, booked, held, ...Object.values(opened)]) part.redraw?.();
      }
      const { since } = summary; // of the runs before it, mostly failures are kept
      const runs =
        runsOf(summary.runs.filter((x) => !since || Date.parse(x.created_at) >= since.getTime())).slice(0, 20);
      lastRuns.hidden = runs.length < charted;
      show(chartBody, !lastRuns.hidden && [
        chart(runs, name),
        since && runs.length < 20
          && h("p", { class: "soft gaps" }, "Earlier executions are not counted: some are no longer kept.")
      ]);
      return head(summary, () => top.refresh());
    },
  });

  const chartBody = h("div", { class: "body" });
  const lastRuns =
    h("section", { class: "panel framed" }, h("header", null, h("h2", null, "Latest executions")), chartBody);
  /** @type {ReturnType<typeof panel>} */
  const due = panel({
    title: "Due next",
    signal: page.signal,
    tools: () => h("a", { href: "#/rehearse" }, "What happens tomorrow?"),
    when: (digest) => digest.cluster || touches(digest, name),
    load: (signal) =>
      Promise.all([get(jobPath(name), null, signal), get(jobPath(name, "/next"), { count: 10 }, signal)]),
    view([job, next]) {
      due.node.hidden =
        !job.schedule || job.schedule === "@manually" || Boolean(job.parent_job); // the head says what starts it
      return [
        next.length
          ? dueTimes(next, zoneOf(job))
          : empty(job.disabled ? "The job is disabled." : "The job has no future due time."),
        dueActions(job, next.length > 0)
      ];
    },
  });
  const [notices, booked, held] = [outlook(page, name), bookings(page, name), heldBookings(page, name)];
  const strip = h("div", { class: "tabs", role: "navigation", "aria-label": "About this job" });
  const holder = h("div", { class: "body" });
  rest.append(notices.node, held.node,
    h("div", { class: "job-parts" }, h("section", { class: "panel framed" }, strip, holder),
      h("div", { class: "job-side" }, due.node, booked.node, lastRuns), chain(page, name).node));
  /** @type {Record<string, Tab>} */
  const opened = {};
  const makers = /** @type {Record<string, () => Tab>} */ ({
    "": () => history(page, name),
    why: () => why(page, name),
    versions: () => versions(page, name),
    definition: () => definition(page, name),
  });
  /** @param {URLSearchParams} query */
  function queryChanged(query) {
    page.query = query;
    const tab = makers[query.get("tab") ?? ""] ? query.get("tab") ?? "" : "";
    show(strip, tabs.map(([
      key, text
    ]) => h("a", { href: jobAddress(name, key && `?tab=${key}`), "aria-current": key === tab ? "page" : null }, text)));
    if (opened[tab]) opened[tab].queryChanged?.(query);
    else opened[tab] = makers[tab]();
    if (holder.firstChild !== opened[tab].node) holder.replaceChildren(opened[tab].node);
  }
  queryChanged(page.query);
  let known = "";
  watch(() => { // waits, triggers and notifications change without an event
    const now =
      [...cluster.overview?.attention ?? [], ...cluster.overview?.acknowledged ?? []]
        .filter((a) => a.job === name || a.stranded?.includes(name))
        .map((a) => a.kind + Boolean(a.acknowledged))
        .join();
    if (now === known) return;
    known = now;
    top.refresh();
  }, page.signal);
  watch(() => { // the leader, the pause and the cluster's zone show here
    if (page.signal.aborted) return;
    for (const part of [top, due, notices, booked, held]) part.redraw();
  }, page.signal);
  return { node: h("div", { class: "job" }, top.node, rest), queryChanged };
}

/**
 * summarize reads what the head of the page shows.
 * @param {string} name
 * @param {AbortSignal} signal
 * @returns {Promise<Summary>}
 */
async function summarize(name, signal) {
  /** @type {(query: Record<string, unknown>) => Promise<Execution[]>} */
  const executions = (query) => get(jobPath(name, "/executions"), query, signal);
  const [job, { data: runs, headers }, newest, now, attention] = await Promise.all([
    get(jobPath(name), null, signal),
    request("GET", jobPath(name, "/executions"),
      { query: { limit: 20, state: ran, output_size_limit: 1, archive: "false" }, signal }),
    executions({ limit: 1, output_size_limit: tail, archive: "false" }),
    get(jobPath(name), { fields: "failing,command" }, signal).catch(() => null), // the page is useful without it
    get("v1/attention", { job: name }, signal).catch(() => []), // likewise
  ]);
  const ended = runsOf(runs).find((run) => !isOpen(run));
  /** @type {Execution[]} */
  let parts = [];
  if (ended && isBad(ended)) {
    parts = String(newest[0]?.group) === ended.id
      ? newest
      : await get(`v1/executions/${ended.id}`, { output_size_limit: tail }, signal).catch(() => []); // it may be gone
  }
  if (parts[0]?.progress?.failed) { // its own output only counts the items
    const query = { limit: 1, output_size_limit: tail };
    /** @type {Execution[]} */
    const first = await get(`v1/executions/${parts[0].group}/items`, query, signal).catch(() => []);
    parts = [...first.filter((x) => x.attempt > 0), ...parts];
  }
  return {
    job,
    runs,
    since: completeSince(headers),
    isCut: Date.parse(headers.get("X-Orrery-Complete-Since") ?? "") > Date.parse(job.created_at ?? "1970"),
    last: newest[0],
    failure: parts.find(isBad),
    failing: now?.failing ?? undefined,
    command: now?.command,
    attention
  };
}

/** @param {string} name */
const gone = (name) => [h("h1", null, name),
  empty("There is no job with this name. It may have been deleted or renamed.",
    h("a", { href: `#/jobs?search=${encodeURIComponent(name)}` }, "Search for it"),
    forWriters(h("span", null, " · ", h("a", { href: "#/new" }, "Create a job"))))];

/**
 * definition is the text that a person edits.
 * @param {import("../navigation.js").Page} page
 * @param {string} name
 */
function definition(page, name) {
  return panel({
    signal: page.signal,
    when: (digest) => digest.more || digest.jobs.includes(name),
    load: (signal) => get(jobPath(name, "/definition"), { keys: "orrery" }, signal),
    view: (/** @type {string} */ text) => h("div", { class: "definition" }, yaml(text),
      h("button", {
        class: "small",
        onclick: async () => {
          await copy(text);
        }
      },
        "Copy")),
  });
}
