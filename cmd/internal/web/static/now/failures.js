// The failing jobs and the last hour's trend. Rows keep their places while the page is open: new ones wait
// behind a button, and resolved ones are marked in place.

import { run } from "../actions.js";
import { get, jobPath } from "../api.js";
import { h, show } from "../dom.js";
import { subscribe } from "../live.js";
import { action, badge, executionAddress, isOpen, jobAddress, reasonText, streak, strip, time } from "../parts.js";
import { clock, digits, plural, zone } from "../time.js";

/** @typedef {import("../../api").Overview} Overview */
/**
 * @typedef {import("../../api").FailedJob & {resolved?: string, checked?: number}} Row resolved: the job's state if it is no
 *   longer failing; checked: when it was last requested by name
 */

/** atFirst is how many rows are shown by default, so that the panels below stay in sight. */
const atFirst = 8;

/** recheck is after how long a job that the overview no longer lists is requested again, in milliseconds: a busy cluster does not name all changes. */
const recheck = 5000;

/**
 * failing makes the panel.
 * @param {AbortSignal} signal of the page
 * @returns {{node: HTMLElement, update: (o: Overview | null) => void}}
 */
export function failing(signal) {
  const node = h("section", { class: "panel framed wide failing", hidden: true });
  /** @type {Map<string, Row>} in the order of the page */
  let rows = new Map();
  /** @type {Overview | null} */
  let overview = null;
  let most = atFirst;
  let floor = 0; // jobs that began to fail before this were left out of the overview, and are not new

  /** @param {Row} job */
  const began = (job) => Date.parse(job.failing?.since ?? job.at);

  /** adopt takes the rows and their order from the overview. */
  function adopt() {
    const listed = overview?.failed_jobs ?? [];
    rows = new Map(listed.map((job) => [job.job, job]));
    floor = listed.length < (overview?.all_failed_jobs ?? 0) ? Math.min(...listed.map(began)) : 0;
  }

  /** @param {Overview | null} o */
  function update(o) {
    if (o?.jobs_unknown) return draw(); // the rows stay as they were last known
    overview = o;
    if (!o || rows.size === 0) adopt();
    const listed = new Map(o?.failed_jobs.map((job) => [job.job, job]));
    for (const [name, row] of rows) {
      const job = listed.get(name);
      if (job) rows.set(name, job);
      else if (row.resolved !== "deleted" && Date.now() - (row.checked ?? 0) > recheck) check(row);
    }
    draw();
  }

  /**
   * check finds out what became of a job that the overview no longer lists. Newer ones may have pushed it out.
   * @param {Row} row
   */
  async function check(row) {
    row.checked = Date.now();
    try {
      /** @type {{status: string, disabled: boolean, recent: import("../../api").Run[], failing: Row["failing"] | null}} */
      const job = await get(jobPath(row.job), { fields: `status,disabled,recent${row.failing ? ",failing" : ""}` }, signal);
      const last = job.recent.find((one) => !isOpen(one));
      row.resolved = job.disabled ? "disabled" : job.status === "failed" || job.failing ? undefined : last?.state ?? job.status;
      Object.assign(row, { recent: job.recent, failing: job.failing ?? row.failing }, last && { at: last.at, execution: last.id });
    } catch (error) {
      if (/** @type {any} */ (error).status === 404) row.resolved = "deleted";
    }
    draw();
  }

  function draw() {
    const all = [...rows.values()];
    const total = overview?.all_failed_jobs ?? 0;
    const fresh = (overview?.failed_jobs ?? []).filter((job) => !rows.has(job.job) && began(job) >= floor).length;
    const resolved = all.filter((row) => row.resolved).length;
    const renew = () => {
      adopt();
      draw();
    };
    const more = () => {
      most = Infinity;
      draw();
      /** @type {HTMLElement | undefined} */ (node.querySelectorAll("a.name")[atFirst])?.focus();
    };
    node.hidden = all.length === 0;
    show(node,
      h("header", null, h("h2", null, "Failing jobs"), h("div", { class: "tools", "aria-live": "polite" },
        fresh > 0 ? h("button", { class: "primary small", onclick: renew }, `${fresh}${fresh === overview?.failed_jobs.length && total > fresh ? "+" : ""} new`)
          : resolved > 0 && h("button", { class: "small", onclick: renew }, `Hide ${resolved} resolved`))),
      h("ul", { class: "rows" }, all.slice(0, most).map(row)),
      all.length > most ? h("footer", null, h("button", { class: "plain", onclick: more }, `Show ${all.length - most} more`))
        : total > all.length - resolved + fresh && h("footer", null, h("a", { href: "#/jobs?status=failed&disabled=false" }, `All ${digits(total)} failing jobs`)));
  }
  subscribe((digest) => {
    for (const name of [...digest.jobs, ...digest.executions.map((x) => x.job_name)]) {
      const changed = rows.get(name);
      if (changed) changed.checked = 0; // the next overview follows at once
    }
  }, signal);
  return { node, update };
}

/**
 * row has the same lines in every state, so that the rows below it stay where they are.
 * @param {Row} job
 */
const row = (job) => h("li", { "data-key": job.job, "data-row": true, class: job.resolved ? "resolved" : null },
  h("div", { class: "who" }, h("a", { class: "name", href: jobAddress(job.job) }, job.job), h("span", { class: "soft" }, job.owner)),
  h("div", { class: "what" },
    h("p", null, job.resolved ? badge(job.resolved) : badge("failed", reasonText({ reason: job.why }) || "failed"), " ",
      job.resolved !== "disabled" && job.resolved !== "deleted" && time(job.at, { ago: true })),
    h("p", null, job.resolved ? "No longer failing" : job.failing && ["Failing ", streak(job.failing)])),
  h("code", { class: "last", title: job.last_line }, !job.resolved && job.last_line),
  strip(job.recent, job.job),
  h("div", { class: "end" },
    job.execution && h("a", { class: "button", href: executionAddress(job.job, job.execution), "aria-label": `Log of ${job.job}` }, "Log"),
    action({ label: "Run again", role: "run", scope: job.scope ?? "", name: `Run again: ${job.job}`, not: job.resolved === "deleted" ? "The job was deleted." : "", act: () => run(job.job, job.execution) })));

/**
 * direction compares the failures of the latest period with those of the one before. A change counts from
 * two failures and a quarter: the latest period lacks a part of its last minute, and schedules are uneven.
 * @param {number} now
 * @param {number} before
 * @returns {[string, string]} the words and their class
 */
export function direction(now, before) {
  const clear = Math.abs(now - before) >= Math.max(2, Math.max(now, before) / 4);
  if (now === 0) return ["No recent failures", "good"];
  if (now > before && (clear || before === 0)) return ["Getting worse", "bad"];
  return now < before && clear ? ["Getting better", "good"] : ["About the same", "amber"];
}

/**
 * trend is the content of the panel; null if nothing failed in the last hour.
 * @param {Overview} o
 */
export function trend({ failures = [], last_hour: hour }) {
  const most = Math.max(0, ...failures.map((period) => period.count));
  if (most === 0) return null;
  const [before, now] = failures.slice(-2).map((period) => period.count);
  const [words, kind] = direction(now, before);
  return [
    h("div", null, h("h2", { class: kind }, words),
      h("p", { class: "soft" }, h("span", null, `${plural(now, "failure")} in the last 10 minutes,`), " ", h("span", null, `${before ? digits(before) : "none"} in the 10 before.`)),
      hour.cut && h("p", { class: "soft" }, "Counts from before the leader’s restart may be too low.")),
    h("div", { class: "periods", role: "group", "aria-label": "Failures by ten minutes" }, failures.map(({ from, to, count }) => {
      const [begins, ends] = [from, to].map((at) => clock(new Date(at), zone.of(), false));
      const caption = `${plural(count, "failure")} from ${begins} to ${ends}`;
      return h("a", { href: `#/executions?${new URLSearchParams({ state: "failed,lost", from, to })}`, title: caption, "aria-label": caption, class: count ? null : "none" },
        h("b", null, digits(count)), h("i", { style: { "--share": count / most } }), h("span", null, begins));
    })),
  ];
}
