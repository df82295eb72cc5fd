// The overview: what is wrong, and what is running, waiting and due next.

import {get} from "../api.js";
import {kinds, predicate} from "../attention.js";
import {density} from "../density.js";
import {h, show} from "../dom.js";
import {team} from "../navigation.js";
import {needingAttention} from "../now/attention.js";
import {problemList} from "../now/problems.js";
import {trend} from "../now/trend.js";
import {panel} from "../panel.js";
import {dueIn, empty, executionAddress, jobAddress, lasting, time} from "../parts.js";
import {cluster, unknownSince, watch} from "../state.js";
import {digits, plural} from "../time.js";

/** @typedef {import("../../api").Overview} Overview */
/** @typedef {import("../../api").Execution} Execution */

/** ahead is the period of the histogram, in milliseconds. */
const ahead = 3600_000;

/** @param {import("../navigation.js").Page} page */
export function open(page) {
  page.title("Now");
  const verdict = h("section", { class: "verdict" });
  const course = h("section", { class: "panel framed wide trend", hidden: true });
  const attention = needingAttention(page.signal);
  const figures = h("section", { class: "figures" });
  watch(() => {
    if (page.signal.aborted) return;
    const { overview, error } = cluster;
    let calm = false;
    if (overview && !error) {
      calm = drawVerdict(verdict, overview);
    } else {
      show(verdict,
        h("h1", { class: "soft", "aria-busy": error ? null : "true" }, error ? unknownSince() : "Checking…"),
        overview && h("p", { class: "soft" }, "This page shows the last known state."));
    }
    show(course, overview && trend(overview, calm));
    course.hidden = !course.firstChild;
    attention.update(overview);
    show(figures, overview && !overview.jobs_unknown && counts(overview, calm));
  }, page.signal);

  const changed = (/** @type {import("../live.js").Digest} */ digest) => digest.more || digest.executions.length > 0;
  const running = panel({
    title: "Running",
    signal: page.signal,
    when: changed,
    load: (signal) => get("v1/executions", { limit: 50, state: "running,cancelling", scope: team() }, signal),
    view: (/** @type {Execution[]} */ all) => all.length === 0
      ? empty("Nothing is running.")
      : h("ul", { class: "rows" },
          all.map((x) => h("li", { "data-key": x.id, "data-row": true },
                    h("a", { href: executionAddress(x.job_name, x.id) }, x.job_name),
                    h("span", { class: "soft" }, x.progress?.text ?? x.node_name),
                    h("span", { class: "end" }, "for ", lasting(x.started_at))))),
  });
  const waiting = panel({
    title: "Waiting",
    signal: page.signal,
    when: changed,
    load: (signal) => get("v1/executions", { limit: 50, state: "queued,backoff", scope: team() }, signal),
    view: (/** @type {Execution[]} */ all) => all.length === 0
      ? empty("Nothing is waiting.")
      : h("ul", { class: "rows stacked" },
          all.map(
            (x) => h("li", { "data-key": x.id, "data-row": true },
              h("a", { href: executionAddress(x.job_name, x.id) }, x.job_name),
              h("span", { class: "why" },
                x.retry_at ? ["retries ", time(x.retry_at, { ago: true })] : (x.waits_for ?? x.reason ?? "")),
              h("span", { class: "end" }, time(x.created_at, { ago: true }))))),
  });
  const next = panel({
    title: "Due next",
    signal: page.signal,
    tools: () => h("a", { href: "#/rehearse" }, "What happens tomorrow?"),
    when: (digest) => digest.more || digest.jobs.length > 0,
    load: (signal) => {
      const from = new Date();
      return get("v1/upcoming",
        { from: from.toISOString(), to: new Date(from.getTime() + ahead).toISOString(), step: "1m", scope: team() },
        signal);
    },
    view: (/** @type {import("../../api").Upcoming} */ upcoming) => [density(upcoming),
      h("ul", { class: "rows" },
        (cluster.overview?.next ?? [])
          .map((due) => h("li", { "data-key": due.job, "data-row": true },
                 h("a", { href: jobAddress(due.job) }, due.job), h("span", { class: "end" }, dueIn(due.at))))),
      upcoming.total === 0 && empty("Nothing is due within the hour.")],
  });
  watch(next.redraw, page.signal); // it lists due times of the overview
  const minute = setInterval(() => document.hidden || next.refresh(), 60_000);
  page.signal.addEventListener("abort", () => clearInterval(minute));
  return {
    node: h("div", { class: "now" }, verdict, attention.node, course, figures,
      h("div", { class: "columns" }, running.node, waiting.node, next.node))
  };
}

/**
 * drawVerdict says in one sentence whether all is well, or how many rows need attention.
 * @param {Element} node
 * @param {Overview} o
 * @returns {boolean} nothing needs attention, so nothing below may be red
 */
function drawVerdict(node, o) {
  const entries = o.all_entries ?? 0;
  const open = o.findings?.filter((f) => !f.acknowledged) ?? [];
  const [first, second] = Object.keys(o.attention_kinds ?? {});
  let text = o.all_acknowledged || o.findings ? "Nothing new needs attention." : "All is well.";
  if (!o.leader) {
    text = "There is no leader.";
  } else if (kinds[first] && !second && entries === o.all_attention
    && entries === o.all_problems) { // a row for each job
    const [only] = o.attention;
    text = entries > 1 ? `${digits(entries)} jobs ${kinds[first][2]}.` : `Job ${only.job} ${predicate(only)}.`;
  } else if (entries > 1) {
    text = `${digits(entries)} things need attention.`;
  } else if (entries) {
    text = open[0]?.id === "schedule-paused" ? "The schedule is paused." : "One thing needs attention.";
  }
  const stopsWork = !o.leader || second || (first && first !== "approval")
    || open.some((f) => /^(member|worker|leader|behind|schedule-paused)/.test(f.id));
  const alarm = stopsWork ? "bad" : "amber";
  show(node, h("h1", { class: entries ? alarm : "good" }, text),
    h("p", { class: "soft" }, o.leader ? [o.leader, " has been the leader since ", time(o.since), ". "] : null,
      plural(o.members, "member"), ", ", plural(o.servers, "server"),
      o.no_spare && o.servers > 1 ? "; if one more server fails, scheduling stops" : "", "."),
    o.jobs === 0 && !o.jobs_unknown
      && h("p", null, "There are no jobs yet. ", h("a", { href: "#/jobs" }, "Get started")),
    problemList(o));
  return !entries;
}

/**
 * counts are the figures of the overview, each a link to what it counts.
 * @param {Overview} o
 * @param {boolean} calm
 */
function counts(o, calm) {
  const hour = new Date(Date.now() - 3600_000).toISOString().slice(0, 16) + "Z";
  /** @param {number} n @param {string} text @param {string} address @param {string} [kind] */
  const figure = (n, text, address, kind) => h("a", { class: `figure ${n && !calm ? kind ?? "" : ""}`, href: address },
    h("b", null, digits(n)), h("span", null, text));
  return [
    figure(o.running, "running", "#/executions?state=running"),
    figure(o.waiting + o.retrying, "waiting", "#/executions?state=queued,backoff"),
    figure(o.last_hour.succeeded, "succeeded in the last hour", `#/executions?state=succeeded&from=${hour}`),
    figure(o.last_hour.failed + o.last_hour.lost, "failed in the last hour",
      `#/executions?state=failed,lost&from=${hour}`, "bad"),
    figure(o.last_hour.skipped, "skipped in the last hour", `#/executions?state=skipped&from=${hour}`, "amber"),
    figure(o.jobs, o.disabled ? `jobs, ${o.disabled} disabled` : "jobs", "#/jobs"),
  ];
}
