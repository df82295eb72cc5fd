// A job: is it healthy, when does it run, what changed?

import { get, jobPath, Problem } from "../api.js";
import { h, show } from "../dom.js";
import { bookings } from "../job/bookings.js";
import { chain } from "../job/chain.js";
import { dueTimes, why, zoneOf } from "../job/due.js";
import { head } from "../job/head.js";
import { history } from "../job/history.js";
import { dueActions, outlook } from "../job/outlook.js";
import { chart, ran, runsOf } from "../job/runs.js";
import { versions } from "../job/versions.js";
import { touches } from "../live.js";
import { panel } from "../panel.js";
import { copy, empty, isBad, isOpen, jobAddress, scopeOf } from "../parts.js";
import { subject, watch } from "../state.js";
import { plural, zone } from "../time.js";
import { yaml } from "../yaml.js";

/** @typedef {import("../../api").Job} Job */
/** @typedef {import("../job/head.js").Summary} Summary */
/** @typedef {import("../../api").Execution} Execution */
/** @typedef {import("../navigation.js").Opened & {redraw?: () => void}} Tab redraw is called when the job's zone and scope become known */

/** tail is how much of a failed run's output is read, in bytes: enough for its last lines. */
const tail = 2000;

const tabs = /** @type {[string, string][]} */ ([["", "History"], ["why", "Did it run?"], ["versions", "Versions"], ["definition", "Definition"]]);

/** @param {import("../navigation.js").Page} page */
export function open(page) {
  const name = page.params.job;
  page.title(name);
  const rest = h("div", { hidden: true });

  /** @type {ReturnType<typeof panel>} */
  const top = panel({
    signal: page.signal, when: (digest) => digest.cluster || touches(digest, name), class: "job-head",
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
      page.title(summary.job.displayname || name);
      if (zone.job !== zoneOf(summary.job) || subject.scope !== scopeOf(summary.job)) {
        zone.job = zoneOf(summary.job);
        subject.scope = scopeOf(summary.job);
        for (const part of [due, notices, booked, ...Object.values(opened)]) part.redraw?.();
      }
      show(chartBody, chart(runsOf(summary.runs).slice(0, 20), name));
      return head(summary, () => top.refresh());
    },
  });

  const chartBody = h("div", { class: "body" });
  const due = panel({
    title: "Due next", signal: page.signal, tools: () => h("a", { href: "#/rehearse" }, "What happens tomorrow?"), when: (digest) => digest.cluster || touches(digest, name),
    load: (signal) => Promise.all([get(jobPath(name), null, signal), get(jobPath(name, "/next"), { count: 10 }, signal)]),
    view: ([job, next]) => [next.length ? dueTimes(next, zoneOf(job)) : notDue(job), job.schedule && dueActions(job, next.length > 0)],
  });
  const [notices, booked] = [outlook(page, name), bookings(page, name)];
  rest.append(notices.node, h("div", { class: "columns" }, h("section", { class: "panel framed" }, h("header", null, h("h2", null, "Last runs")), chartBody), due.node), booked.node, chain(page, name).node);

  const strip = h("div", { class: "tabs", role: "navigation", "aria-label": "About this job" });
  const holder = h("div", { class: "body" });
  rest.append(h("section", { class: "panel framed" }, strip, holder));
  /** @type {Record<string, Tab>} */
  const opened = {};
  const makers = /** @type {Record<string, () => Tab>} */ ({
    "": () => history(page, name), why: () => why(page, name), versions: () => versions(page, name), definition: () => definition(page, name),
  });
  /** @param {URLSearchParams} query */
  function queryChanged(query) {
    page.query = query;
    const tab = makers[query.get("tab") ?? ""] ? query.get("tab") ?? "" : "";
    show(strip, tabs.map(([key, text]) => h("a", { href: jobAddress(name, key && `?tab=${key}`), "aria-current": key === tab ? "page" : null }, text)));
    if (opened[tab]) opened[tab].queryChanged?.(query);
    else opened[tab] = makers[tab]();
    if (holder.firstChild !== opened[tab].node) holder.replaceChildren(opened[tab].node);
  }
  queryChanged(page.query);
  watch(() => page.signal.aborted || [top, due, notices, booked].forEach((part) => part.redraw()), page.signal); // the leader, the pause and the cluster's zone show here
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
  const [job, runs, newest, now] = await Promise.all([
    get(jobPath(name), null, signal), executions({ limit: 20, state: ran, output_size_limit: 1 }), executions({ limit: 1, output_size_limit: tail }),
    get(jobPath(name), { fields: "failing" }, signal).catch(() => null), // an older release does not know it
  ]);
  const ended = runsOf(runs).find((run) => !isOpen(run));
  /** @type {Execution[]} */
  let parts = [];
  if (ended && isBad(ended)) {
    parts = String(newest[0]?.group) === ended.id ? newest : await get(`v1/executions/${ended.id}`, { output_size_limit: tail }, signal).catch(() => []); // it may be gone
  }
  return { job, runs, last: newest[0], failure: parts.find(isBad), failing: now?.failing ?? undefined };
}

/** @param {string} name */
const gone = (name) => [h("h1", null, name), empty("There is no job with this name. It may have been deleted or renamed.",
  h("a", { href: `#/jobs?search=${encodeURIComponent(name)}` }, "Search for it"), " · ", h("a", { href: "#/new" }, "Create a job"))];

/** @param {Job} job */
function notDue(job) {
  if (job.disabled) return empty("The job is disabled.");
  const parents = job.needs?.length ? job.needs.map((need) => need.job) : job.parent_job ? [job.parent_job] : [];
  if (parents.length) {
    const [named, more] = [parents.slice(0, 8), parents.length - 8];
    return empty(["It runs after ", named.map((parent, i) => [i > 0 && ", ", h("a", { href: jobAddress(parent) }, parent)]), more > 0 && ` and ${plural(more, "other")}`, "."]);
  }
  return empty(job.triggers?.length ? "It runs when it is triggered." : "It only runs by hand.");
}

/**
 * definition is the text that a person edits.
 * @param {import("../navigation.js").Page} page
 * @param {string} name
 */
function definition(page, name) {
  return panel({
    signal: page.signal, when: (digest) => digest.more || digest.jobs.includes(name),
    load: (signal) => get(jobPath(name, "/definition"), null, signal),
    view: (/** @type {string} */ text) => h("div", { class: "definition" }, yaml(text), h("button", { class: "small", onclick: async () => {
      await copy(text);
    } }, "Copy")),
  });
}
