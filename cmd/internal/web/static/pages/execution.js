// An execution's page: its outcome, the reason for it, and its output.

import {run} from "../actions.js";
import {get, jobPath, post} from "../api.js";
import {cancel} from "../cures.js";
import {confirm, toast} from "../dialog.js";
import {h} from "../dom.js";
import {course} from "../executions/attempts.js";
import {memoryText} from "../executions/cost.js";
import {starter} from "../executions/origin.js";
import {runsOf} from "../job/runs.js";
import {go} from "../navigation.js";
import {plain} from "../output/ansi.js";
import {outputPanel} from "../output/panel.js";
import {panel} from "../panel.js";
import {
  action,
  badge,
  editAddress,
  empty,
  executionAddress,
  isBad,
  isOpen,
  jobAddress,
  lasting,
  sentencesOf,
  spaced,
  strip,
  time,
  took
} from "../parts.js";
import {subject} from "../state.js";
import {instant, plural, span} from "../time.js";

/** @typedef {import("../dom.js").Child} Child */
/** @typedef {import("../../api").Why} Why */
/**
 * @typedef {import("../../api").Execution & {job_version?: number, retry_at?: string, children?: {job_name: string,
 * execution: string}[]}} Part
 */
/** @typedef {import("../executions/approval.js").Question} Question */
/** @typedef {import("../job/runs.js").Run} Run */
/**
 * @typedef {{before: Run[], next: Run[], zone?: string, params?: string[], pods?: boolean}} Around runs of the job
 * beside this one, the nearest first, the job's zone, its parameters in order, and whether it runs pods
 */
/** @typedef {{parts: Part[], why: Why | null, part: Part, question?: Question}} Loaded */

/** podsEvery is how often the page asks what pods wait for, in seconds: no event announces that. */
const podsEvery = 5;

/** causes has a label for each cause, and for each kind of trigger. */
const causes = /** @type {Record<string, string>} */ ({
  scheduled: "Scheduled",
  catch_up: "Catch-up of a missed due time",
  manual: "Run by hand",
  chain: "Another job has ended",
  backfill: "A backfill",
  boot: "Start of the member",
  booking: "A booking",
  repair: "A repair",
  ping: "A ping while the job was not due",
  webhook: "A webhook",
  file: "A file",
  message: "A message",
});

/** @param {Part} x */
function causeOf(x) {
  if (x.marked) return "Marked as done";
  if (x.follow_up) return "A follow-up, for items that came late";
  if (x.completes) return "A repair, for members that were away";
  return causes[x.trigger ?? x.cause] ?? x.cause;
}

/** @param {import("../navigation.js").Page} page */
export function open(page) {
  const [id, slot] = page.params.id.split(".");
  const output = outputPanel(page);
  let query = page.query;
  let all = false;
  /** @type {Loaded | null} */
  let loaded = null;
  /** @type {Around | null} */
  let around = null;
  /** @type {ReturnType<typeof import("../executions/items.js").itemList> | undefined} */
  let items;
  /** @type {((question: Question) => Child) | undefined} */
  let asking;
  const place = h("div", { class: "item-list" });
  let notFound = "";

  /**
   * gone turns "not found" into null, and keeps the reason: it may name a gap of the archive.
   * @param {any} error
   */
  function gone(error) {
    if (error.status !== 404) throw error;
    notFound = error.message;
    return null;
  }

  /**
   * chosen returns the part to show: the one that the URL names, or else one that failed.
   * @param {Part[]} parts
   */
  const chosen = (parts) => parts[Number(query.get("slot") ?? slot ?? NaN)] ?? parts.find(isBad) ?? parts[0];

  /** @param {Part} x @param {AbortSignal} signal */
  async function loadQuestion(x, signal) {
    if (x.approval?.state !== "waiting") return undefined;
    const { questionOf, questionView } = await import("../executions/approval.js");
    asking ??= questionView(about.refresh);
    return questionOf(x, x.approval, signal);
  }

  /** @type {ReturnType<typeof panel>} */
  const about = panel({
    signal: page.signal,
    when: (digest) => digest.more || digest.executions.some((x) => x.execution.split(".")[0] === id)
      || (Boolean(loaded?.part.approval) && digest.jobs.includes(loaded?.part.job_name ?? "")),
    load: async (signal) => {
      const path = `v1/executions/${encodeURIComponent(id)}`;
      const [parts, why] = await Promise.all(
        [get(path, { output_size_limit: 1 }, signal).catch(gone), get(`${path}/why`, null, signal).catch(() => null)]);
      if (!parts) {
        loaded = null;
        return null;
      }
      loaded = { parts, why, part: chosen(parts), question: await loadQuestion(parts[0], signal) };
      if (!page.signal.aborted) subject.scope = loaded.part.scope ?? "";
      page.title(`${loaded.part.job_name} ${id}`);
      const { total, settled, left, awaited, away } = loaded.part.progress ?? {};
      if (total || settled || left || awaited || away) {
        const { itemList } = await import("../executions/items.js");
        if (!items) {
          items = itemList(page, id, () => /** @type {Loaded} */ (loaded).part, (x) => output.update(x, query));
          place.append(items.node);
        }
      }
      showOutput();
      if (!around) loadNeighbours(loaded.part);
      return loaded;
    },
    view: () => {
      if (!loaded) return empty(`Not found: ${notFound}.`, h("a", { href: "#/executions" }, "See the latest"));
      if (loaded.question) return [head(loaded, id, around), asking?.(loaded.question), facts(loaded, around)];
      const { state, reason, progress, problem } = loaded.part;
      const hasCourse = state !== "skipped" && reason !== "rejected" && !progress && !problem;
      return [
        head(loaded, id, around),
        facts(loaded, around),
        values(loaded.part, around?.params),
        (loaded.why?.members?.length ?? 0) > 0 && members(/** @type {Why} */ (loaded.why)),
        hasCourse && course(loaded.parts, {
          chosen: loaded.part,
          all,
          address: (n) => `${executionAddress(/** @type {Loaded} */ (loaded).part.job_name, id)}?slot=${n}`,
          more: () => {
            all = true;
            about.redraw();
          },
        }),
      ];
    },
  });

  const showOutput = () => (items ? items.refresh() : loaded && output.update(loaded.part, query));

  /** @param {Part} x */
  async function loadNeighbours(x) {
    around = { before: [], next: [] };
    const fields = "timezone,params,executor";
    const ran = { output_size_limit: 1, skipped: "false", waiting: "false" };
    const [before, next, job] =
      await Promise
        .all([
          get("v1/executions", { job: x.job_name, before: id, limit: 20, ...ran }, page.signal),
          get(jobPath(x.job_name, "/executions"),
            { _sort: "id", _order: "ASC", _start: 0, _end: 8, from: x.created_at, ...ran }, page.signal),
          get(jobPath(x.job_name), { fields }, page.signal).catch(() => null), // it may be deleted
        ])
        .catch(() => [[], [], null]);
    around = {
      before: runsOf(before),
      next: runsOf(next).filter((other) => Number(other.id) > Number(id)),
      zone: job?.timezone,
      pods: job?.executor === "kubernetes",
      params: Object.keys(job?.params ?? {})
    };
    about.redraw();
  }

  let seconds = 0;
  const second = setInterval(() => {
    if (!document.hidden && loaded?.parts.some(isOpen)) {
      for (const one of [about, items]) one?.redraw();
      seconds++;
      if (around?.pods && seconds % podsEvery === 0) about.refresh();
    }
  }, 1000);
  page.signal.addEventListener("abort", () => clearInterval(second));
  return {
    node: h("div", { class: "execution" }, about.node, place, output.node),
    queryChanged: (/** @type {URLSearchParams} */ now) => {
      query = now;
      if (!loaded) return;
      loaded.part = chosen(loaded.parts);
      showOutput();
      about.redraw();
    },
  };
}

/**
 * sentence describes the execution's state.
 * @param {Loaded} loaded
 * @param {boolean} [pods]
 * @returns {[Child, Child]}
 */
function sentence({ parts, why, part }, pods) {
  if (parts.length > 1) {
    const count = (/** @type {string[]} */...states) => parts.filter((x) => states.includes(x.state)).length;
    const failed = count("failed", "lost");
    const running = parts.filter(isOpen).length;
    const cancelled = count("cancelled");
    const of = `of ${parts.length + (part.left_out_count ?? 0)} members`;
    const all = part.left_out ? `${parts.length} ${of}` : `all ${parts.length} members`;
    return [
      failed ? `Failed on ${failed} ${of}.`
        : running ? `Running on ${running} ${of}.`
        : cancelled
        ? `Cancelled on ${cancelled} ${of}.`
        : `Succeeded on ${all}.`,
      pods && why && failed + running > 0 && spaced(sentencesOf(why, true))
    ];
  }
  const [first = `It is ${part.state}.`, ...more] = why?.text ? sentencesOf(why, true) : [];
  return [first, more.length > 0 && spaced(more)];
}

/** releasable lists the waits that a person can end. */
const releasable = ["wait_for", "disabled", "pause", "schedule_paused"];

/**
 * @param {Loaded} loaded
 * @param {string} id
 * @param {Around | null} around
 */
function head(loaded, id, around) {
  const { part, parts, why } = loaded;
  const job = part.job_name;
  const [first, more] = sentence(loaded, around?.pods);
  const open = parts.some(isOpen);
  const answerable = loaded.question && !loaded.question.approval.cannot_reject; // the question has the buttons
  /** @param {Run | undefined} to @param {string} text @param {string} name */
  const neighbour = (to, text, name) => (
    to ? h("a", {
      class: "button small",
      href: executionAddress(job, to.id),
      title: `${name}: ${to.state}`,
      "aria-label": `${name}: ${to.state}`
    },
           text)
       : null);
  return h("div", { class: "head" },
    h("div", null,
      h("p", { class: "trail" }, h("a", { href: jobAddress(job) }, job),
        h("span", { class: "soft" }, `execution ${id}`), badge(open ? (parts.find(isOpen) ?? part).state : part.state),
        neighbour(around?.before[0], "‹", "Previous execution"), neighbour(around?.next[0], "›", "Next execution")),
      h("h1", null, first),
      why?.output
        && h("pre", { class: part.excerpt ? "last-words buried" : "last-words" },
          why.output.split("\n")
            .map((line) => plain(line).slice(0, 300))
            .filter((line) => line.trim())
            .slice(-3)
            .join("\n")),
      !loaded.question && more && h("p", { class: "soft" }, more),
      why?.rule
        && h("p", { class: "soft" }, "Decided by ", h("code", null, why.rule),
          why.unsaid ? ", which is the default." : ", set in the job.")),
    !answerable && actions(loaded, id));
}

/**
 * @param {Loaded} loaded
 * @param {string} id
 */
function actions({ part, parts }, id) {
  const job = part.job_name;
  const open = parts.some(isOpen);
  const failed = parts.some((x) => x.state !== "succeeded");
  const repairable = !open && !part.repaired_by && !part.skipped_to;
  const away = Boolean(part.progress?.away || part.lacking);
  const repairs = () => import("../executions/repair.js");
  return h("div", { class: "actions" }, releasable.includes(part.wait ?? "") && action({
    label: "Start anyway",
    role: "run",
    act: async () => {
      if (!(await confirm(`Start execution ${id} of ${job} anyway?`,
            `It has not started because ${part.waits_for}. It keeps its date; overlap and resources still apply.`,
            "Start it", { stay: "Go back" }))) {
        return;
      }
      await post(`v1/executions/${part.group}/release`);
      toast("Released.");
    },
  }),
    open && action({
      label: "Cancel",
      role: "run",
      class: "danger",
      act: () => cancel(job, id, Boolean(part.attempts?.length || part.progress)),
    }),
    repairable && (failed || away || Boolean(part.children?.length)) && action({
      label: failed    ? "Retry"
        : part.lacking ? "Run on those left out"
        : away         ? "Complete the roll"
                       : "Retry what failed after it",
      role: "run",
      class: failed && !part.progress?.awaited ? "primary" : "",
      act: async () => (await repairs()).retry(parts)
    }),
    repairable && !failed && (part.parents || part.children)
      && action({ label: "Redo in its chain", role: "run", act: async () => (await repairs()).redo(part) }),
    repairable && failed
      && action({ label: "Mark as done", role: "run", act: async () => (await repairs()).markDone(part) }),
    action({
      label: open ? "Run another" : "Run again",
      role: "run",
      act: async () => {
        const next = await run(job, id);
        if (next) go(executionAddress(job, next));
      }
    }));
}

/**
 * @param {Loaded} loaded
 * @param {Around | null} around
 */
function facts({ part, parts }, around) {
  const { job_name: job, approval } = part;
  const at = (/** @type {string | Date} */ instant) => time(instant, { zone: around?.zone });
  const begun = instant(part.attempts?.[0]?.assigned_at ?? part.started_at);
  const due = instant(part.due);
  const lateBy = due && begun && !part.backfill && !part.repairs ? (begun.getTime() - due.getTime()) / 1000 : 0;
  const lasts = took(part);
  const usual =
    (around?.before ?? []).filter((x) => x.state === "succeeded" && x.took).map((x) => x.took).sort((a, b) => a - b);
  const typical = usual[Math.floor(usual.length / 2)];
  const whole = begun && instant(part.finished_at)
    ? (/** @type {Date} */ (instant(part.finished_at)).getTime() - begun.getTime()) / 1000
    : 0;
  const links = (/** @type {{job_name: string, execution: string, outcome?: string}[]} */ all) => all.map(
    (x) => h("a", { href: executionAddress(x.job_name, x.execution) }, `${x.job_name} ${x.execution}`,
      x.outcome && h("span", { class: "soft" }, ` ${x.outcome}`)));
  /** @type {[string, Child][]} */
  const loaded = [
    ["Cause", causeOf(part)],
    [part.marked ? "Marked by" : "Started by", starter(part)],
    [
      approval?.state === "rejected" ? "Rejected by" : "Approved by",
      approval?.by && [approval.by, ", ", at(approval.at ?? ""), approval.note && [": ", h("q", null, approval.note)]]
    ],
    ["Only for", part.chosen_items?.join(", ")],
    ["Key", part.booking && h("code", null, part.booking)],
    ["Repairs", part.repairs && links([{ job_name: job, execution: part.repairs }])],
    ["Repaired by", part.repaired_by && links([{ job_name: job, execution: part.repaired_by }])],
    ["Pause", part.pause && h("a", { href: editAddress("pause", part.pause) }, part.pause)],
    ["For date", part.date],
    ["Waits for", isOpen(part) && part.waits_for],
    ["After", part.parents?.length && links(part.parents)],
    [
      "Chain started by",
      part.root && part.root !== String(part.group) && !part.parents?.some((x) => x.execution === part.root)
        && h("a", { href: `#/executions/${part.root}` }, `execution ${part.root}`)
    ],
    ["Triggered", part.children?.length && links(part.children)],
    [
      part.skipped_to ? "Due from"
        : part.trigger
        ? "Arrived"
        : "Due",
      due && [at(due), part.skipped_to && [" to ", at(part.skipped_to), ` (${plural(part.skips ?? 1, "time")})`]]
    ],
    ["Created", (!begun || begun.getTime() - new Date(part.created_at).getTime() > 1000) && at(part.created_at)],
    ["Started", begun && [at(begun), lateBy >= 1 && h("span", { class: "amber" }, ` ${span(lateBy)} late`)]],
    ["Ended", begun && instant(part.finished_at) && at(part.finished_at)],
    [
      isOpen(part) ? "Running for" : "Took",
      begun &&
        [
          isOpen(part) ? lasting(part.started_at) : span(lasts),
          typical && h("span", { class: lasts > 2 * typical ? "amber" : "soft" }, `, usually ${span(typical)}`),
          whole > lasts + 1 && h("span", { class: "soft" }, `; ${span(whole)} with all attempts`)
        ]
    ],
    [part.attempt > 1 ? "CPU time of all attempts" : "CPU time", part.cost && span(part.cost.cpu_seconds)],
    ["Largest process", part.cost && memoryText(part.cost)],
    [
      "Definition",
      part.job_version
        && h("a", { href: jobAddress(job, `?tab=versions&version=${part.job_version}`) }, `version ${part.job_version}`)
    ],
    [
      "Nearby executions",
      around && around.before.length + around.next.length > 0
        && strip([...around.next].reverse().concat(
                   part.state === "skipped" ? [] : runsOf([part]), around.before.slice(0, 19 - around.next.length)),
          job, Math.min(20, around.next.length + around.before.length + 1))
    ],
  ];
  return h("dl", { class: "about" }, loaded.filter(([, what]) => what).map(([name,
    what]) => h("div", { "data-key": name }, h("dt", null, name), h("dd", null, what))),
    [...new Set(parts.flatMap((x) => x.warnings ?? []))].slice(0, 3).map((text) => h("p", { class: "amber" }, text)));
}

const sources = /** @type {Record<string, string>} */ (
  { given: "given", root: "from the first job of the chain", default: "the default" });

/**
 * values lists the parameters that it got, with their sources, and the results that it hands on.
 * @param {Part} part
 * @param {string[]} [order] of the parameters
 */
function values({ values: all = [], results = {} }, order = []) {
  const got = [...all].sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
  /** @type {(title: string, rows: [name: string, text: string, source?: Child][]) => Child} */
  const list = (title, rows) => rows.length > 0
    && h("section", { class: "panel framed" }, h("header", null, h("h2", null, title)),
      h("div", { class: "body" }, h("dl", { class: "facts" }, rows.map(([
        name, text, source
      ]) => [h("dt", null, name), h("dd", null, h("code", null, text), " ", h("span", { class: "soft" }, source))]))));
  return h("div", { class: "columns values" },
    list("Parameters",
      got.map(({ name, text, source, job, execution }) => [name, text,
                job && execution ? ["from ", h("a", { href: executionAddress(job, execution) }, `${job} ${execution}`)]
                                 : sources[source]])),
    list("Results", Object.entries(results)));
}

/**
 * members lists why members cannot run it, grouped by reason.
 * @param {Why} why
 */
function members(why) {
  /** @type {Map<string, string[]>} */
  const lacks = new Map();
  for (const { name, against } of why.members ?? []) lacks.set(against, [...(lacks.get(against) ?? []), name]);
  return h("ul", { class: "lacks" },
    [...lacks].map(
      ([against, names]) => h("li", null,
        h("b", null,
          names.length > 8 ? `${names.slice(0, 8).join(", ")} and ${names.length - 8} more` : names.join(", ")),
        names.length > 1 ? " each " : " ", against || "could run it now")));
}
