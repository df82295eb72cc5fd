// Building blocks of the pages: states and reasons of executions, badges, links, times and buttons.

import {toast} from "./dialog.js";
import {escaped, h, s} from "./dom.js";
import {isWithheld} from "./markers.js";
import {hindrance, identified, may, me} from "./state.js";
import {ago, digits, full, instant, lasted, span, until, when, zone} from "./time.js";

/** @param {{state: string}} execution */
export const isOpen = ({state}) => ["queued", "running", "backoff", "cancelling"].includes(state);

/** @param {{state: string}} execution */
export const isBad = ({state}) => state === "failed" || state === "lost";

/** causes has a label for each cause of an execution. */
export const causes = /** @type {Record<string, string>} */ ({
  scheduled: "scheduled",
  catch_up: "caught up",
  manual: "by hand",
  chain: "after another job",
  backfill: "backfill",
  boot: "member start",
  booking: "booked",
  repair: "repair",
  ping: "ping while not due",
});

/** causeChoices are the causes in a filter. Webhooks, files and messages make bookings too. */
export const causeChoices = Object.entries({...causes, booking: "booked or triggered"});

/**
 * took is how long the latest attempt ran, in seconds; until now, if it runs.
 * @param {import("../api").Execution} x
 */
export function took(x) {
  const from = instant(x.started_at);
  return from ? Math.max(0, ((instant(x.finished_at) ?? new Date()).getTime() - from.getTime()) / 1000) : 0;
}

/**
 * grouped groups items by key, in order of first appearance.
 * @template T, K
 * @param {readonly T[]} all
 * @param {(one: T) => K} key
 */
export function grouped(all, key) {
  /** @type {Map<K, T[]>} */
  const groups = new Map();
  for (const one of all) {
    const known = groups.get(key(one));
    if (known) known.push(one);
    else groups.set(key(one), [one]);
  }
  return groups;
}

/** @typedef {import("./dom.js").Child} Child */
/** @typedef {{id: string, state: string, reason?: string, at: string | Date | null, took?: number}} Recent */

/** words has each state's label, and a sign that identifies it without colour. */
const words = /** @type {Record<string, [string, string]>} */ ({
  succeeded: ["✓", "succeeded"],
  success: ["✓", "succeeded"],
  failed: ["✕", "failed"],
  lost: ["?", "lost"],
  cancelled: ["⊘", "cancelled"],
  skipped: ["↷", "skipped"],
  running: ["▶", "running"],
  queued: ["…", "waiting"],
  held: ["‖", "held"],
  backoff: ["↻", "retries soon"],
  cancelling: ["⊘", "being cancelled"],
  untriggered: ["·", "never ran"],
  disabled: ["‖", "disabled"],
  unplaced: ["!", "found no member"],
});

/**
 * stateLabel returns the sign and the label of a state.
 * @param {string} state
 */
export const stateLabel = (state) => words[state] ?? ["·", state];

const reasons = /** @type {Record<string, string>} */ ({
  timeout: "timed out",
  deadline: "past its deadline",
  start_deadline: "too late to start",
  user: "cancelled by hand",
  replaced: "replaced by a newer execution",
  overlap: "an earlier execution had not ended",
  queue_full: "the queue was full",
  piled_up: "too many executions were waiting",
  resumed: "the lost execution came back",
  misfire: "missed its due time",
  paused: "it was due in a pause",
  disabled: "the job was disabled",
  deleted: "the job was deleted",
  cut_off: "its member lost contact with the leader",
  silent: "its member stopped responding",
  restarted: "its member restarted, or its pod was lost",
  refused: "its member refused it",
  shutdown: "its member was stopped or deleted",
  start_failed: "it could not be started",
  unplaced: "no matching member",
  early: "before its starts_at",
  over: "the job had expired or was done",
  restored: "a backup was restored",
  unmet: "it waited too long for other jobs",
  parameters: "its parameters were invalid",
  results: "its results could not be read",
  incomplete: "some items are not done",
  rejected: "it was rejected",
  unapproved: "nobody approved it in time",
  no_ping: "no ping arrived",
  elsewhere: "the job runs elsewhere",
});

/**
 * reasonText says why an execution ended as it did, or returns "".
 * @param {{reason?: string, waits_for?: string, exit_code?: number, progress?: {text: string} | null,
 *   failure?: string, blocker?: string}} execution
 */
export function reasonText({reason, waits_for, exit_code, progress, failure, blocker}) {
  if (progress) return progress.text;
  if (!reason) return "";
  if (reason === "user" && blocker) return "a failure stopped its backfill";
  if (reason === "exit") return failure ?? (exit_code === undefined ? "an exit code" : `exit code ${exit_code}`);
  return reasons[reason] ?? waits_for ?? reason; // the reason of one that waits for a member is no code
}

/**
 * sentencesOf returns the sentences of an explanation, with instants in the display zone and links to executions.
 * @param {import("../api").Why} why
 * @param {boolean} [brief] leaves out what goes without saying
 * @returns {Child[]}
 */
export function sentencesOf({text, sentences}, brief) {
  /** @param {import("../api").Piece} piece */
  function shown(piece) {
    if (piece.at) return time(piece.at);
    if (piece.execution) return h("a", { href: `#/executions/${piece.execution}` }, piece.text);
    return brief ? piece.short ?? piece.text : piece.text;
  }
  return sentences?.map((pieces) => pieces.map(shown)) ?? [text];
}

/**
 * spaced puts spaces between sentences.
 * @param {readonly Child[]} sentences
 */
export const spaced = (sentences) => sentences.map((sentence, i) => [i > 0 && " ", sentence]);

/**
 * withoutFields returns warnings without the fields that they begin with, for readers who do not see the definition.
 * @param {{warnings?: readonly string[], warning_parts?: readonly import("../api").WarningParts[]}} answer
 */
export function withoutFields({warnings = [], warning_parts: all = []}) {
  return warnings.map((warning) => all.find((parts) => parts.warning === warning && parts.field)?.message ?? warning);
}

/**
 * signedBadge is a label behind a sign, which screen readers leave out.
 * @param {string} style a class, such as "is-failed"
 * @param {string} sign
 * @param {Child} label
 */
export const signedBadge = (style, sign, label) =>
  h("span", {class: `badge ${style}`}, h("span", {class: "sign", "aria-hidden": "true"}, sign), label);

/**
 * badge is a state in a word and a sign.
 * @param {string} state
 * @param {Child} [text] replaces the label
 */
export const badge = (state, text) => {
  const [sign, word] = stateLabel(state);
  return signedBadge(`is-${state}`, sign, text ?? word);
};

/**
 * strip draws a bar for each run, the latest on the right. Colour shows the outcome, and height the relative
 * duration; failures always have full height.
 * @param {readonly Recent[] | undefined} recent the latest first
 * @param {string} [job] the bars lead to its executions
 * @param {number} [most]
 */
export function strip(recent, job, most = 20) {
  const runs = (recent ?? []).slice(0, most).reverse();
  const longest = Math.max(...runs.map((run) => run.took ?? 0), 0.001);
  const bad = runs.filter(isBad).length;
  const label = runs.length ? `The last ${runs.length}: ${bad ? `${bad} failed` : "none failed"}` : "Never ran";
  const step = 6;
  return s("svg", {
    class: "strip",
    viewBox: `0 0 ${most * step} 24`,
    width: most * step,
    height: 24,
    role: "img",
    "aria-label": label
  },
    runs.map((run, i) => {
      const high = isBad(run) ? 22 : 5 + 15 * Math.sqrt((run.took ?? 0) / longest);
      const bar = s("rect", {
        class: `is-${run.state}`,
        x: (most - runs.length + i) * step,
        y: 24 - high,
        width: step - 1.5,
        height: high,
        rx: 1,
        onpointerenter: () =>
          bar.firstChild || bar.append(s("title", null, caption(run))), // a list has thousands, and few are pointed at
      });
      return job ? s("a", {
        href: executionAddress(job, run.id),
        tabindex: -1,
        "aria-label": `Execution ${run.id} ${words[run.state]?.[1] ?? run.state}`
      },
                     bar)
                 : bar;
    }));
}

/** @param {Recent} run */
function caption(run) {
  const at = instant(run.at);
  return `${words[run.state]?.[1] ?? run.state}${run.took ? ` in ${span(run.took)}` : ""}${at ? `, ${when(at)}` : ""}`;
}

/**
 * scopeOf returns the scope of a job, which its definition may name in either of two places; "" if it has none.
 * @param {import("../api").Job} job
 */
export const scopeOf = (job) => job.scope || job.metadata?.["orrery/scope"] || "";

/**
 * scopeName names the scope of a role.
 * @param {string} scope
 */
export const scopeName = (scope) => (scope === "*" ? "the whole cluster" : scope);

/**
 * notStartable says why Orrery cannot start a job; "" if it can.
 * @param {import("../api").Job} job
 */
export const notStartable = (job) =>
  (job.executor === "elsewhere" ? "The job runs elsewhere: Orrery only watches it." : "");

/**
 * jobLink links a job, unless the user may not read it: then the API says "a job of scope billing".
 * @param {string} name
 * @param {() => void} [onclick]
 */
export const jobLink = (name, onclick) =>
  (isWithheld(name) ? h("span", null, name) : h("a", {href: jobAddress(name), onclick}, name));

/** @param {string} job */
export const jobAddress = (job, below = "") => `#/jobs/${encodeURIComponent(job)}${below}`;

/**
 * @param {string} job
 * @param {string} id
 */
export const executionAddress = (job, id) => jobAddress(job, `/executions/${encodeURIComponent(id)}`);

/**
 * editAddress is the editor's page for a definition.
 * @param {string} kind job, calendar, pause or resource
 * @param {string} name
 */
export const editAddress = (kind, name) => `#/${kind}s/${encodeURIComponent(name)}/edit`;

/** sections names the page that lists each kind of definition. */
export const sections = /** @type {Record<string, string>} */ (
  {job: "jobs", calendar: "calendar", pause: "calendar", resource: "cluster", scope: "scopes"});

/**
 * newAddress is the editor's page for a new definition.
 * @param {string} kind
 * @param {string} [template]
 */
export const newAddress = (kind, template = kind === "job" ? "" : kind) =>
  `#/${kind === "job" ? "" : `${sections[kind]}/`}new${template && `?template=${template}`}`;

/**
 * jobTable renders rows that each begin with a job.
 * @param {string[]} heads
 * @param {[job: string, ...cells: Child[]][]} rows
 * @param {number} all how many jobs there are, listed or not
 */
export const jobTable = (heads, rows,
  all) => [h("div", {class: "moved", tabindex: -1},
             h("table", null, h("thead", null, h("tr", null, heads.map((head) => h("th", null, head)))),
               h("tbody", null,
                 rows.map(([job, ...cells]) => h("tr", null, h("td", null, h("a", {href: jobAddress(job)}, job)),
                            cells.map((cell) => h("td", null, cell))))))),
  all > rows.length && h("p", {class: "soft"}, `These are the first ${rows.length} of ${digits(all)} jobs.`)];

/**
 * period says when a pause's window holds; of one in force, only its end.
 * @param {import("../api").Window} window
 * @returns {Child}
 */
export const period = ({active, from, until}) => [!active && ["from ", time(from, {seconds: false}), " "],
  instant(until) ? ["until ", time(until, {seconds: false})] : "without an end"];

/**
 * time renders an instant, with the details in a tooltip.
 * @param {string | Date | null | undefined} at
 * @param {{zone?: string, ago?: boolean, none?: string, seconds?: boolean}} [o] zone: the job's, which the tooltip
 *   adds; ago: show a relative time that stays current
 */
export function time(at, o = {}) {
  const read = instant(at);
  if (!read) return h("span", { class: "soft" }, o.none ?? "–");
  return h("time", { datetime: read.toISOString(), title: tooltip(read, o.zone), "data-ago": o.ago },
    o.ago ? ago(read) : when(read, zone.of(), o.seconds));
}

/**
 * tooltip is an instant in the zone of the page, and in that of its job if that is another.
 * @param {Date} at
 * @param {string} [ofJob]
 */
const tooltip = (at, ofJob) => (ofJob && ofJob !== zone.of() ? `${full(at)}\n${full(at, ofJob)}` : full(at));

/**
 * dueIn counts down to a due time, unless no job can start.
 * @param {string | Date | null | undefined} at
 * @param {string} [inZone] the job's own
 */
export function dueIn(at, inZone) {
  const read = instant(at);
  return read
    ? h("time", { datetime: read.toISOString(), title: tooltip(read, inZone), "data-ago": "due" }, until(read))
    : time(null);
}

/**
 * linked makes links of the web addresses in a text, bare or as [text](address). They open in another tab.
 * @param {string} text
 * @returns {Child}
 */
export function linked(text) {
  const address = String.raw`https?://(?:[^\s<>"()]|\([^\s<>"()]*\))+`; // parentheses only in pairs
  /** @type {Child[]} */
  const parts = [];
  let end = 0;
  for (const match of text.matchAll(new RegExp(String.raw`\[([^\[\]\n]+)\]\((${address})\)|${address}`, "gi"))) {
    const [whole, label, target] = match;
    const href = target ?? whole.replace(/[.,;:!?'\]]+$/, ""); // the punctuation belongs to the sentence
    parts.push(text.slice(end, match.index),
      h("a", { href, title: label && href, target: "_blank", rel: "noopener noreferrer" }, label ?? href));
    end = (match.index ?? 0) + (label ? whole : href).length;
  }
  return [parts, text.slice(end)];
}

/**
 * inOneLine is a description as plain text, with links reduced to their labels.
 * @param {string} [text]
 */
export const inOneLine = (text = "") => text.replace(/\[([^[\]]+)\]\(https?:\S+\)/g, "$1").replace(/\s+/g, " ");

/**
 * streak says since when and how often a job has failed in a row: "since 02:10, 5 in a row".
 * @param {import("../api").Streak} failing
 * @returns {Child}
 */
export const streak = ({since, failures, cut}) => ["since ", time(since, {seconds: false}), cut && " or earlier",
  failures > 1 && `, ${digits(failures)}${cut ? "+" : ""} in a row`];

/**
 * lasting renders the time since an instant, and keeps it current.
 * @param {string | Date | null | undefined} at
 */
export function lasting(at) {
  const read = instant(at);
  return read
    ? h("time", { datetime: read.toISOString(), title: `since ${full(read)}`, "data-lasts": true }, lasted(read))
    : null;
}

/**
 * action is a button that changes something. If the user may not, or it is not possible now, it is disabled and says
 * why.
 * @param {object} o
 * @param {Child} o.label
 * @param {import("./state.js").Role} o.role
 * @param {string} [o.scope] in which the role is needed, if not in that of the page; see hindrance
 * @param {() => unknown} o.act may return a promise, during which the button waits; its error is shown in a toast
 * @param {string} [o.class] such as "primary" or "danger"
 * @param {string} [o.name] the accessible name, if the label is not enough
 * @param {string} [o.not] why it makes no sense now
 */
export function action(o) {
  let why = "";
  const check = () => {
    why = hindrance(o.role, o.scope) || o.not || "";
    if (!why) return;
    node.setAttribute("aria-disabled", "true");
    node.title = escaped(why);
  };
  const node = h("button", {
    type: "button",
    class: o.class,
    "aria-label": o.name,
    onclick: async (/** @type {Event} */ event) => {
      const button = /** @type {HTMLButtonElement} */ (event.currentTarget);
      if (why) return toast(why, "bad");
      if (button.getAttribute("aria-busy")) return;
      button.setAttribute("aria-busy", "true");
      try {
        await o.act();
      } catch (error) {
        toast(/** @type {Error} */ (error).message, "bad");
      } finally {
        button.removeAttribute("aria-busy");
      }
    },
  },
    o.label);
  if (me.known) check();
  else identified.then(check);
  return node;
}

/**
 * forWriters hides a way into the editor, or another control, from those who may not write.
 * @template {HTMLElement} E
 * @param {E} node
 * @param {string} [scope] as for may
 * @returns {E}
 */
export function forWriters(node, scope) {
  const check = () => {
    node.hidden = !may("write", scope);
  };
  check();
  if (!me.known) identified.then(check);
  return node;
}

/**
 * undoable reports a change and offers to undo it. The offer stays, also on other pages, until it is
 * closed or the next change replaces it.
 * @param {Child} text what was done, as a sentence
 * @param {() => Promise<Child>} undo takes it back and returns a sentence that says so; if it throws, the
 *   error is shown and the offer stays
 * @param {import("./state.js").Role} [role] the role that undo needs
 */
export function undoable(text, undo, role = "write") {
  const act = async () => {
    const said = await undo();
    offer.close();
    toast(said);
  };
  const offer =
    toast(text, "good", { key: "undo", stays: true, button: action({ label: "Undo", role, class: "small", act }) });
}

/**
 * empty renders an empty state, with the next step.
 * @param {Child} text
 * @param {...Child} next
 */
export const empty = (text, ...next) => h("p", {class: "empty"}, text, " ", next);
