// The executions of all jobs, newest first: loaded page by page, updated incrementally, and drawn by job.

import {get, request} from "../api.js";
import {scale} from "../axis.js";
import {h} from "../dom.js";
import {team} from "../navigation.js";
import {executionAddress, grouped, isBad, isOpen, jobAddress, reasonText, stateLabel} from "../parts.js";
import {clock, instant, plural, span, when} from "../time.js";
import {timeline} from "./attempts.js";
import {completeSince, warnings} from "./cut.js";

/** @typedef {import("../../api").Execution} Execution */
/**
 * @typedef {object} Run an execution, on one member or on several
 * @property {number} id
 * @property {string} job
 * @property {string} state the worst of its parts
 * @property {Execution} part the part with that state
 * @property {number} parts
 * @property {number} from when it started or else was due or created, in milliseconds
 * @property {number} to when it ended; 0 while it is open
 */

/** Page sizes: for the latest executions, for a period (enough for a night), and for an update. */
const latest = 200, ofSpan = 2000, newest = 100;

/** most is how many executions an open page keeps; the oldest are dropped, and can be loaded again. */
const most = 10_000;

/** alone is the most executions that an update requests one by one. */
const alone = 10;

const worst = ["failed", "lost", "cancelling", "running", "backoff", "queued", "cancelled", "succeeded", "skipped"];

/**
 * isLive reports whether a run may still change.
 * @param {Run} run
 */
export const isLive = (run) => run.to === 0;

/**
 * runsOf groups the parts of each execution.
 * @param {readonly Execution[]} all
 */
export const runsOf = (all) => [...grouped(all, (x) => x.group).values()].map(runOf);

/**
 * @param {Execution[]} parts
 * @returns {Run}
 */
function runOf(parts) {
  const part = parts.reduce((a, b) => (worst.indexOf(b.state) < worst.indexOf(a.state) ? b : a));
  const ms = (/** @type {string | undefined} */ at) => instant(at)?.getTime() ?? 0;
  const open = parts.some(isOpen);
  const begun = ms(part.attempts?.[0]?.assigned_at ?? part.started_at);
  const from = begun || (part.state === "skipped" && ms(part.due)) || ms(part.created_at);
  return {
    id: part.group,
    job: part.job_name,
    state: part.state,
    part,
    parts: parts.length,
    from,
    to: open ? 0 : Math.max(from, ...parts.map((x) => ms(x.skipped_to) || ms(x.finished_at)))
  };
}

/** feed creates the list. */
export function feed() {
  /** @type {Map<number, Run>} */
  let known = new Map();
  /** @type {Set<string>} */
  let touched = new Set();
  let asked = "";
  let before = "";
  /** @type {Run[] | null} newest first; null if stale */
  let sorted = null;
  /** @type {Date | null} */
  let since = null;
  /** @type {Set<string>} */
  const warned = new Set();

  /**
   * @param {Record<string, unknown>} filter
   * @param {number} limit
   * @param {string} from
   * @param {AbortSignal} [signal]
   */
  async function read(filter, limit, from, signal) {
    const { data, headers } = await request("GET", "v1/executions",
      { query: {...filter, scope: team(), limit, before: from, output_size_limit: 1 }, signal });
    since = completeSince(headers) ?? since; // an update of the newest says nothing of older pages
    for (const text of warnings(headers)) warned.add(text);
    return { runs: runsOf(data), more: headers.get("X-Orrery-More") ?? "" };
  }

  return {
    get runs() {
      sorted ??= [...known.values()].sort((a, b) => b.id - a.id);
      return sorted;
    },
    /** more reports whether there are older executions. */
    get more() {
      return before !== "";
    },
    /** since is the time before which executions may be missing. */
    get since() {
      return since;
    },
    /** warned has the warnings of all pages that were loaded. */
    warned,

    /**
     * onChange notes what has changed.
     * @param {import("../live.js").Digest} digest
     * @returns {boolean} whether the list may be affected
     */
    onChange(digest) {
      if (digest.more) asked = "";
      for (const x of digest.executions) touched.add(x.execution.split(".")[0]);
      return digest.more || digest.executions.length > 0;
    },

    /** forget makes the next load read the whole list again. */
    forget() {
      asked = "";
    },

    /**
     * load reads the list, or only its changes.
     * @param {Record<string, unknown>} filter
     * @param {AbortSignal} signal
     * @returns {Promise<void>}
     */
    async load(filter, signal) {
      const key = JSON.stringify(filter);
      if (key !== asked) {
        asked = ""; // if this fails, the former list must get its warnings again
        warned.clear();
        since = null;
        const { runs, more } = await read(filter, filter.from ? ofSpan : latest, "", signal);
        known = new Map(runs.map((run) => [run.id, run]));
        [asked, before, touched, sorted] = [key, more, new Set(), null];
        return;
      }
      const changed = touched;
      touched = new Set();
      const { runs, more } = await read(filter, newest, "", signal);
      if (more && !runs.some((run) => known.has(run.id))) { // too many are new: there would be a gap
        asked = "";
        return this.load(filter, signal);
      }
      for (const run of runs) {
        known.set(run.id, run);
        changed.delete(String(run.id));
      }
      // The other changed executions are older, or no longer match the filter.
      const others = [...changed].filter((id) => known.has(Number(id))).slice(0, alone);
      const found = await Promise.all(
        others.map((id) => get(`v1/executions/${id}`, { output_size_limit: 1 }, signal).catch(() => [])));
      for (const run of runsOf(found.flat())) known.set(run.id, run);
      sorted = null;
      const gone = this.runs.splice(most);
      for (const run of gone) known.delete(run.id);
      if (gone.length) before = String(this.runs[most - 1].id);
    },

    /**
     * older loads the next page.
     * @param {Record<string, unknown>} filter
     */
    async older(filter) {
      const { runs, more } = await read(filter, latest, before);
      if (JSON.stringify(filter) !== asked) return;
      for (const run of runs) known.set(run.id, run);
      [before, sorted] = [more, null];
    },
  };
}

/** @typedef {import("./attempts.js").Bar} Bar */

/** mostJobs is how many jobs are shown by default; fine is the narrowest bar, as a share of the width. */
const mostJobs = 12, fine = 1 / 500;

/** late is how long after its due time a start is shown as late, in milliseconds. */
const late = 60_000;

/**
 * byJob draws a timeline with a row for each job, failing jobs first.
 * @param {readonly Run[]} runs
 * @param {{from: number, to: number, all: boolean, more: () => void}} o
 */
export function byJob(runs, {from, to, all, more}) {
  const weight = (/** @type {Run[]} */ of) => of.reduce((sum, run) => sum
      + (isBad(run) ? 1000
          : run.state === "skipped"
          ? 1
          : 0),
    0);
  const order =
    [...grouped(runs, (run) => run.job)]
      .map(([job, of]) => ({ job, of, weight: weight(of) }))
      .sort((a, b) => b.weight - a.weight || a.job.localeCompare(b.job));
  const shown = all ? order : order.slice(0, mostJobs);
  return [
    timeline({
      label: "Executions by job",
      from,
      to,
      scale: scale(new Date(from), new Date(to)),
      rows: shown.map(({ job, of }) => ({
        key: job,
        label: h("a", { href: jobAddress(job), title: job }, job),
        bars: thin(of.flatMap(barsOf).sort((a, b) => a.from - b.from), (to - from) * fine)
      })),
    }),
    order.length > shown.length && h("button", { class: "small", onclick: more }, `All ${plural(order.length, "job")}`),
  ];
}

/** @type {WeakMap<Run, Bar[]>} the bars of ended runs: a night has thousands, redrawn every second */
const known = new WeakMap();

/** @param {Run} run */
function barsOf(run) {
  const bars = known.get(run) ?? makeBars(run, run.job);
  if (run.to) known.set(run, bars);
  return bars;
}

/**
 * @param {Run} run
 * @param {string} job
 * @returns {Bar[]}
 */
function makeBars(run, job) {
  const short = run.state === "skipped" && run.to - run.from < late;
  const to = short ? run.from : run.to || Date.now();
  const due = run.part.due && !run.part.backfill && !run.part.repairs ? new Date(run.part.due).getTime() : run.from;
  const why = reasonText(run.part);
  const caption = `${stateLabel(run.state)[1]}${why && `: ${why}`}, ` +
    `${when(new Date(run.from))}${run.state === "skipped" ? "" : `, ${span((to - run.from) / 1000)}`}`;
  const bar = { from: run.from, to, state: run.state, caption, href: executionAddress(job, String(run.id)) };
  return run.from - due > late && run.state !== "skipped"
    ? [{...bar, from: due, to: run.from, state: "late", caption: `${span((run.from - due) / 1000)} late` }, bar]
    : [bar];
}

/**
 * thin merges bars that are too close to tell apart. A merged bar links to the worst of them.
 * @param {readonly Bar[]} all sorted by start
 * @param {number} least in milliseconds
 */
function thin(all, least) {
  /** @type {(Bar & {count: number, bad: number})[]} */
  const bars = [];
  for (const bar of all) {
    const last = bars[bars.length - 1];
    if (!last || bar.from - last.from > least || bar.to - last.from > 2 * least || bar.state === "late"
      || last.state === "late") {
      bars.push({...bar, count: 1, bad: Number(isBad(bar)) });
      continue;
    }
    const worse = isBad(bar) && !isBad(last);
    Object.assign(last, { to: Math.max(last.to, bar.to), count: last.count + 1, bad: last.bad + Number(isBad(bar)) },
      worse && { state: bar.state, href: bar.href });
    last.caption =
      `${plural(last.count, "execution")}${last.bad ? `, ${last.bad} failed` : ""}, from ${clock(new Date(last.from))}`;
  }
  return bars;
}
