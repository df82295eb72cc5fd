// The jobs that need attention. Rows keep their places while the page is open: new ones wait behind a button, and
// resolved ones are marked in place. The jobs of one cause, such as a member that is away, are below its row.

import {get, jobPath} from "../api.js";
import {acknowledgeButton, consequences, cureButton, dismissButton, kindBadge, sentence} from "../attention.js";
import {h, show} from "../dom.js";
import {subscribe} from "../live.js";
import {action, badge, executionAddress, jobAddress, streak, strip, time} from "../parts.js";
import {digits} from "../time.js";

import {problemRow} from "./problems.js";

/** @typedef {import("../../api").Overview} Overview */
/** @typedef {import("../../api").Attention} Attention */
/**
 * @typedef {Attention & {resolved?: string, checked?: number}} Row resolved: the job's state if the reason is gone;
 * checked: when it was last requested by name
 */

/** atFirst is how many rows are shown by default, so that the panels below stay in sight. */
const atFirst = 8;

/**
 * recheck is after how long a job that the overview no longer lists is requested again, in milliseconds: a busy
 * cluster does not name all changes.
 */
const recheck = 5000;

/**
 * keyOf identifies a row. A failing job keeps its row when its failures pause it, and owed work when its retry fails.
 * @param {Attention} a
 */
const keyOf = (a) => [a.kind === "paused" ? "failed" : a.kind, a.job,
  ...a.bookings ? ["bookings"]
    : a.owed    ? [a.date, a.since, a.behind, a.booking, JSON.stringify(a.params)]
    : a.kind === "stuck" || a.kind === "approval"
    ? [a.execution]
    : []].join(" ");

/** @type {Set<string>} the key and the time of each row that was dismissed in this tab: it has not succeeded */
const dismissed = new Set();

/** @param {Attention} a */
const began = (a) => Date.parse(a.since ?? a.at);

/**
 * needingAttention makes the panel.
 * @param {AbortSignal} signal of the page
 * @returns {{node: HTMLElement, update: (o: Overview | null) => void}}
 */
export function needingAttention(signal) {
  const node = h("section", { class: "panel framed wide attention", hidden: true });
  /** @type {Map<string, Row>} in the order of the page */
  let rows = new Map();
  /** @type {Overview | null} */
  let overview = null;
  let most = atFirst;
  let floor = 0; // jobs whose trouble began before this may have been left out of the overview, and are not new
  const listed = () => [...overview?.attention ?? [], ...overview?.acknowledged ?? []];

  /** @param {readonly Attention[]} all */
  const jobsIn = (all) => new Set(all.flatMap((a) => [a.job, ...a.stranded ?? []])).size;

  /** adopt takes the rows and their order from the overview. */
  function adopt() {
    const open = overview?.attention ?? [];
    rows = new Map(listed().map((a) => [keyOf(a), a]));
    floor = jobsIn(open) < (overview?.all_attention ?? 0) ? Math.min(...open.map(began)) : 0;
  }

  /** @param {Overview | null} o */
  function update(o) {
    if (o?.jobs_unknown) return draw(); // the rows stay as they were last known
    overview = o;
    if (!o || rows.size === 0) adopt();
    const now = new Map(listed().map((a) => [keyOf(a), a]));
    for (const [key, a] of now) {
      if (a.under) rows.set(key, a); // its cause has a row already
    }
    for (const [key, row] of rows) {
      const a = now.get(key);
      if (a) rows.set(key, a);
      else if (row.resolved !== "deleted" && Date.now() - (row.checked ?? 0) > recheck) check(row);
    }
    draw();
  }

  /**
   * check finds out what became of a reason that the overview no longer lists. Newer ones may have pushed it out.
   * @param {Row} row
   */
  async function check(row) {
    row.checked = Date.now();
    try {
      /** @type {{disabled: boolean, recent: import("../../api").Run[], attention: Attention[] | null}} */
      const job = await get(jobPath(row.job), { fields: "disabled,recent,attention" }, signal);
      /** @type {Attention[] | null} */
      const all = row.owed ? await get("v1/attention", { job: row.job }, signal) : job.attention; // that has only a few
      const still = all?.find((a) => keyOf(a) === keyOf(row));
      Object.assign(row, still && { acknowledged: undefined, more: undefined, under: undefined }, still, {
        recent: job.recent,
        resolved: still                        ? undefined
          : dismissed.has(keyOf(row) + row.at) ? "dismissed"
          : job.disabled && !row.owed
          ? "disabled"
          : "resolved"
      });
    } catch (error) {
      if (/** @type {any} */ (error).status === 404) row.resolved = "deleted";
    }
    draw();
  }

  function draw() {
    const all = [...rows.values()];
    const open = all.filter((row) => !row.resolved && !row.acknowledged);
    const total = overview?.all_attention ?? 0;
    const causes = overview?.findings?.filter((f) => f.jobs) ?? [];
    const own = all.filter((row) => !causes.some((f) => f.id === row.under));
    const fresh = (overview?.attention ?? []).filter((a) => !rows.has(keyOf(a)) && began(a) >= floor).length;
    // The heading counts the entries. Those that are neither problems nor rows here were cut from the overview.
    const cut = (overview?.all_entries ?? 0) - (overview?.all_problems ?? 0) + total - fresh
      - own.filter((row) => open.includes(row)).length;
    const resolved = all.filter((row) => row.resolved).length;
    const retried = open.filter((row) => row.cure.action.startsWith("retry"));
    const retries = new Set(retried.map((row) => row.cure.execution ?? row.job)).size;
    const renew = () => {
      adopt();
      draw();
    };
    const more = () => {
      most = Infinity;
      draw();
      /** @type {HTMLElement | undefined} */ (node.querySelectorAll(":scope > .rows a.name")[atFirst])?.focus();
    };
    const retryAll = async () => (await import("../executions/repair.js")).retryEntries(open);
    /** @param {import("../../api").Finding} f */
    const cause = (f) => {
      const below = all.filter((row) => row.under === f.id);
      const unlisted = (f.jobs ?? 0) - jobsIn(below);
      return problemRow(f, [
        h("ul", { class: "rows" }, below.map(row)),
        unlisted > 0 && h("a", { href: "#/jobs?status=attention" }, `${digits(unlisted)} more jobs`)
      ]);
    };
    node.hidden = all.length === 0;
    show(node,
      h("header", null,
        h("h2", null,
          open.length || fresh || resolved || causes.some((f) => !f.acknowledged) ? "Needs attention" : "Acknowledged"),
        h("div", { class: "tools" },
          h("span", { "aria-live": "polite" },
            fresh > 0 ? h("button", { class: "primary small", onclick: renew },
                          `${fresh}${fresh === overview?.attention.length && total > fresh ? "+" : ""} new`)
                      : resolved > 0 && h("button", { class: "small", onclick: renew }, `Hide ${resolved} resolved`)),
          retries > 1 && action({ label: `Retry all ${retries}…`, role: "run", class: "small", act: retryAll }))),
      h("ul", { class: "causes" }, causes.map(cause)), h("ul", { class: "rows" }, own.slice(0, most).map(row)),
      own.length > most
        ? h("footer", null, h("button", { class: "plain", onclick: more }, `Show ${own.length - most} more`))
        : cut > 0
          && h("footer", null, `${digits(cut)} more.\u00a0`,
            h("a", { href: "#/jobs?status=attention" }, `All ${digits(total)} jobs that need attention`)));
  }
  subscribe((digest) => {
    const changed = new Set([...digest.jobs, ...digest.executions.map((x) => x.job_name)]);
    for (const row of rows.values()) {
      if (changed.has(row.job) || changed.has(row.cure.job)) row.checked = 0; // the next overview follows at once
    }
  }, signal);
  return { node, update };
}

/**
 * row keeps its lines when it is resolved, so that the rows below it stay where they are.
 * @param {Row} a
 */
function row(a) {
  const not = a.resolved ? "It no longer needs attention." : "";
  const failure = a.failing && !a.owed && (a.kind === "failed" || a.kind === "paused") ? a.failing : undefined;
  return h("li", {
    "data-key": keyOf(a),
    "data-row": true,
    class: a.resolved ? "resolved"
      : a.acknowledged
      ? "acknowledged"
      : null
  },
    h("div", { class: "who" }, h("a", { class: "name", href: jobAddress(a.job) }, a.job),
      h("span", { class: "soft" }, a.owner)),
    h("div", { class: "what" },
      h("p", { class: "kind" },
        a.resolved ? badge(a.resolved === "resolved" ? "succeeded" : a.resolved, a.resolved) : kindBadge(a), " ",
        failure ? streak(failure) : a.since && a.kind !== "late" && ["since ", time(a.since, { seconds: false })]),
      h("p", { class: "cause" }, sentence(a.cause),
        a.execution &&
          [
            " ",
            h("a", {
              href: executionAddress(a.job, a.execution),
              "aria-label": `${a.last_line ? "Log" : "Execution"} of ${a.job}`
            },
              a.last_line ? "Log" : "Execution")
          ]),
      a.last_line && h("code", { class: "last", title: a.last_line }, a.last_line), consequences(a)),
    a.recent?.length ? strip(a.recent, a.job) : h("span"),
    h("div", { class: "end" },
      cureButton(a, { class: a.resolved || a.acknowledged || a.cure.action === "inspect" ? "" : "primary", not }),
      acknowledgeButton(a, { not }), dismissButton(a, { not, done: () => dismissed.add(keyOf(a) + a.at) })));
}
