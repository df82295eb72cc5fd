// The job list, loaded page by page. A refresh updates rows in place, and only counts those that were added,
// removed or moved until the reader asks to see them.

import {run} from "../actions.js";
import {cureButton, kindBadge, sentence} from "../attention.js";
import {h} from "../dom.js";
import {team} from "../navigation.js";
import {
  action,
  badge,
  dueIn,
  executionAddress,
  forWriters,
  jobAddress,
  notStartable,
  scopeOf,
  strip,
  time
} from "../parts.js";

/** @typedef {{name: string, gone?: boolean}} Row gone: it was deleted */

/** pageSize is how many rows are read at once. */
const pageSize = 100;

/** margin is how far rows may have shifted and still be found by a refresh. */
const margin = 20;

/** lookedUp is the most missing rows that a refresh requests one by one. */
const lookedUp = 10;

/**
 * lastKnown returns the index of the last known row, or -1.
 * @param {readonly Row[]} rows
 * @param {Map<string, number>} known
 */
const lastKnown = (rows, known) => rows.reduce((last, row, i) => (known.has(row.name) ? i : last), -1);

/**
 * listing creates a list.
 * @template {Row} T
 * @param {(start: number, end: number, signal: AbortSignal) => Promise<{rows: T[], total: number}>} read
 * @param {(name: string, signal: AbortSignal) => Promise<T | null>} readOne null: there is no such row any more
 */
export function listing(read, readOne) {
  /** @type {T[]} */
  let rows = [];
  let total = 0;
  let generation = 0;
  let reordered = false;
  /** @type {Set<string>} names of rows that have come, gone or moved */
  const moved = new Set();

  const places = () => new Map(rows.map((row, i) => [row.name, i]));

  /**
   * @param {number} at
   * @param {T} row
   */
  function put(at, row) {
    if (JSON.stringify(rows[at]) !== JSON.stringify(row)) {
      rows[at] = row; // the same object says that nothing has changed
    }
  }

  return {
    get rows() {
      return rows;
    },
    get total() {
      return total;
    },
    /** changes is how many rows were added, removed or moved; -1 if only their order changed. */
    get changes() {
      return moved.size || (reordered ? -1 : 0);
    },

    /**
     * load reloads the list.
     * @param {AbortSignal} signal
     * @param {boolean} [same] the filter is unchanged, so load as many rows as before
     */
    async load(signal, same) {
      const answer = await read(0, same ? Math.max(pageSize, rows.length) : pageSize, signal);
      generation++;
      ({ rows, total } = answer);
      moved.clear();
      reordered = false;
    },

    /**
     * more reads the next page.
     * @param {AbortSignal} signal
     */
    async more(signal) {
      const list = generation;
      const answer = await read(Math.max(0, rows.length - margin), rows.length + pageSize, signal);
      if (list !== generation) return;
      total = answer.total;
      const known = places();
      rows = [...rows, ...answer.rows.slice(lastKnown(answer.rows, known) + 1)];
    },

    /**
     * refresh reloads a range of rows in place.
     * @param {number} from
     * @param {number} to
     * @param {AbortSignal} signal
     */
    async refresh(from, to, signal) {
      const list = generation;
      const answer = await read(Math.max(0, from - margin), to + margin, signal);
      if (list !== generation) return;
      const known = places();
      const whole = rows.length >= total;
      const last = lastKnown(answer.rows, known);
      total = answer.total;
      let before = -1;
      reordered = false;
      for (const [i, row] of answer.rows.entries()) {
        const at = known.get(row.name);
        if (at === undefined) {
          if (i < last || whole) moved.add(row.name);
          continue;
        }
        moved.delete(row.name);
        reordered ||= at < before;
        before = at;
        put(at, row);
      }
      const found = new Set(answer.rows.map((row) => row.name));
      const missing = rows.slice(from, to).filter((row) => !found.has(row.name));
      for (const row of missing) moved.add(row.name);
      await Promise.all(missing.filter((row) => !row.gone).slice(0, lookedUp).map(async (row) => {
        const now = await readOne(row.name, signal);
        if (list === generation) put(places().get(row.name) ?? 0, now ?? {...row, gone: true });
      }));
    },
  };
}

/**
 * @typedef {import("../../api").Job & {gone?: boolean, schedule_brief?: string, recent?:
 * import("../parts.js").Recent[], running?: number, waiting?: number, attention?: import("../../api").Attention[] |
 * null}} JobRow
 */

/** labelled is how many labels a row shows. */
const labelled = 3;

/**
 * jobRow renders the cells of a row.
 * @param {JobRow} job
 * @param {boolean} on it is selected
 * @param {(name: string, on: boolean, range: boolean) => void} select
 */
export const jobRow = (job, on, select) => [h("label", {class: "pick"}, h("input", {
  type: "checkbox",
  "aria-label": `Select ${job.name}`,
  checked: on,
  disabled: job.gone,
  onclick: (/** @type {MouseEvent} */ event) =>
    select(job.name, /** @type {HTMLInputElement} */ (event.target).checked, event.shiftKey),
})),
  h("div", {class: "name"}, h("a", {href: jobAddress(job.name)}, job.name), about(job)),
  h("div", {class: "when", title: [job.schedule, job.timezone].filter(Boolean).join(" ") || null},
    job.schedule_brief || job.schedule || (job.parent_job ? `after ${job.parent_job}` : "only by hand")),
  h("div", {class: "latest"}, strip(job.recent, job.name)), h("div", {class: "last"}, last(job)),
  h("div", {class: "next"}, next(job)),
  h("div", {class: "owner"},
    job.owner
      && h("a", {href: `#/jobs?${new URLSearchParams({owner: job.owner})}`, title: `All jobs of ${job.owner}`},
        job.owner)),
  h("div", {class: "does"}, !job.gone && action({
    label: "Run",
    role: "run",
    scope: scopeOf(job),
    not: notStartable(job),
    class: "small",
    name: `Run ${job.name}`,
    act: () => run(job.name)
  })),
  needs(job)];

/**
 * needs says, in a line below the others, why the job needs attention.
 * @param {JobRow} job
 */
function needs(job) {
  const a = !job.gone && mostUrgent(job.attention);
  const others = (job.attention ?? []).reduce((sum, one) => sum + 1 + (one.more ?? 0), -1);
  return a
    && h("div", { class: "needs" },
      h("p", null, kindBadge(a), " ", sentence(a.cause), a.acknowledged && ` Acknowledged by ${a.acknowledged.by}.`,
        others > 0 && [" ", h("a", { href: jobAddress(job.name) }, `${others} more`)]),
      cureButton(a, { class: "small" }));
}

/** @param {JobRow} job */
function about(job) {
  const labels = Object.entries(job.labels ?? {}).slice(0, labelled);
  const called = job.displayname && job.displayname !== job.name ? job.displayname : "";
  const scope = !team() && scopeOf(job);
  const where = Object.entries(job.tags ?? {}).map((tag) => tag.join("=")).join(", ");
  return (scope || called || where || labels.length > 0)
    && h("div", { class: "labels" }, scope && h("b", { title: "The job’s scope" }, scope),
      called && h("span", null, called),
      where && h("span", { title: "Runs on members with these tags" }, `on ${where}`),
      labels.map(([name, value]) => h("a", {
        href: `#/jobs?${new URLSearchParams({ [`labels[${name}]`]: value })}`,
        title: `All jobs with ${name}=${value}`
      },
                   `${name}=${value}`)));
}

/** @param {JobRow} job */
function last(job) {
  if (job.running) return badge("running", job.running > 1 ? `${job.running} running` : null);
  if (job.waiting) return badge("queued");
  const latest = job.recent?.[0];
  if (latest) {
    const bad = latest.state === "failed" || latest.state === "lost";
    return h("a", { href: executionAddress(job.name, latest.id), class: bad ? "bad" : "" },
      bad && h("span", null, "✕ "), time(latest.at, { zone: job.timezone, ago: true }));
  }
  const failed = job.status === "failed";
  return time(failed ? job.last_error : job.last_success, { zone: job.timezone, ago: true, none: "never" });
}

/** @param {JobRow} job */
function next(job) {
  if (job.gone) return badge("skipped", "deleted");
  if (job.disabled) return badge("disabled");
  const title = `The pause ${job.paused_by}`;
  const skipped = job.pause_cause === "skip";
  if (job.paused_by && !job.paused_from && !skipped) return h("span", { title }, badge("disabled", "paused"));
  return [
    dueIn(job.next, job.timezone),
    job.paused_by && h("div", { class: "held", title }, skipped ? "is skipped" : "in a pause")
  ];
}

const example = `name: hello
schedule: "@every 1m"
command: echo hello from $(hostname)
`;

export const first = () => h("div", {class: "first"}, h("h2", null, "There are no jobs yet"),
  h("div", {class: "ways"},
    h("section", null, h("h3", null, "Write one"), h("pre", null, example),
      forWriters(
        h("a", {class: "button", href: `#/new?${new URLSearchParams({yaml: example})}`}, "Open it in the editor"))),
    h("section", null, h("h3", null, "Import crontabs"), h("p", null, "In a terminal on the machine that has them:"),
      h("pre", null, "crontab -l |\n  orrery job import crontab - --apply")),
    h("section", null, h("h3", null, "Move from Dkron"),
      h("p", null, "Differences are shown before anything is saved:"),
      h("pre", null, "curl http://dkron:8080/v1/jobs |\n  orrery job import dkron - --apply"))));

/**
 * mostUrgent returns the first reason that nobody has acknowledged, or else the first.
 * @param {readonly import("../../api").Attention[] | null | undefined} all
 */
const mostUrgent = (all) => all?.find((a) => !a.acknowledged) ?? all?.[0];
