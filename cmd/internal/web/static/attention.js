// Why a job needs attention: the label of each kind, the button that cures it, and its acknowledgement.

import {run} from "./actions.js";
import {get} from "./api.js";
import {h} from "./dom.js";
import {action, executionAddress, jobAddress, jobLink, signedBadge, time} from "./parts.js";
import {may} from "./state.js";

/** @typedef {import("../api").Attention} Attention */
/** @typedef {import("./dom.js").Child} Child */

/** kinds has, most urgent first, each kind's label, and what is said of one job and of several. */
export const kinds = /** @type {Record<string, [label: string, one: string, several: string]>} */ ({
  late: ["late", "is late", "are late"],
  paused: ["paused by failures", "was paused by its failures", "were paused by their failures"],
  held: ["held bookings", "has held bookings", "have held bookings"],
  stuck: ["stuck", "is stuck", "are stuck"],
  failed: ["failed", "is failing", "are failing"],
  missed: ["missed", "missed a due time", "missed a due time"],
  unplaced: ["no member", "has no member", "have no member"],
  stranded: ["stranded", "is stranded", "are stranded"],
  disabled: ["disabled in a chain", "is in a stopped chain", "are in stopped chains"],
  waiting: ["waits too long", "has waited too long", "have waited too long"],
  approval: ["needs approval", "waits for an approval", "wait for an approval"],
  secret: ["secret missing", "lacks a secret", "lack a secret"],
  trigger: ["trigger broken", "has a broken trigger", "have broken triggers"],
  notification: ["not notified", "cannot notify", "cannot notify"],
});

/**
 * predicate is what is said of the job of an entry. Owed work stays undone while other runs succeed.
 * @param {Attention} a
 */
export const predicate = (a) =>
  (a.kind === "failed" && !a.failing ? "has unfinished work" : kinds[a.kind]?.[1] ?? "needs attention");

/**
 * kindBadge names the kind; it is grey once acknowledged.
 * @param {Attention} a
 */
export const kindBadge = (a) => signedBadge(a.acknowledged ? ""
    : a.kind === "approval"
    ? "is-queued"
    : "is-failed",
  a.acknowledged ? "✓"
    : a.kind === "failed"
    ? "✕"
    : "!",
  [kinds[a.kind]?.[0] ?? a.kind, a.owed && a.kind !== "late" && ", owed"]);

/**
 * sentence makes one of a clause. A first word that may be a name or a host stays as it is.
 * @param {string} clause
 */
export const sentence = (clause) => `${clause.replace(/^[a-z](?=[a-z]* )/, (letter) => letter.toUpperCase())}.`;

/**
 * consequences says what else waits for the cure, what to do where no button says it, and who knows of it.
 * @param {Attention} a
 * @returns {Child}
 */
export const consequences = (a) => [a.stranded?.length
    ? h("p", null, "Dependent jobs that cannot run: ", a.stranded.map((job, i) => [i > 0 && ", ", jobLink(job)]), ".")
    : null,
  a.cure.advice && h("p", {class: "soft"}, sentence(a.cure.advice)),
  a.cure.newer_success
    && h("p", {class: "soft"}, `Execution ${a.cure.newer_success} succeeded later, for different work. `,
      `If it replaces this work, mark this as done, which starts any later jobs.`),
  a.more && h("p", null, h("a", {href: jobAddress(a.job)}, `${a.more} more for this job`)), whoKnows(a.acknowledged)];

/**
 * whoKnows says who has acknowledged something, if anybody has.
 * @param {Attention["acknowledged"]} known
 */
export const whoKnows = (known) => known
  && h("p", {class: "known"}, `Acknowledged by ${known.by} `, time(known.at, {ago: true}),
    known.lasting && [", until ", time(known.until, {seconds: false})], known.note && [": ", h("q", null, known.note)]);

const cures = () => import("./cures.js");

/**
 * cureButton does the one thing that cures it, or leads to where that is done.
 * @param {Attention} a
 * @param {{class?: string, not?: string, page?: string}} [o] page: the job whose page is open, to which no link leads
 */
export function cureButton(a, o = {}) {
  const { job, execution = "", action: kind } = a.cure;
  const own = job === (o.page ?? a.job);
  /** @param {string} label @param {() => unknown} act @param {import("./state.js").Role} role */
  const button = (label, act, role = "run") => action({
    label: own ? label : `${label} ${job}`,
    name: `${label} ${job}`,
    role,
    scope: a.scope ?? "",
    class: o.class,
    not: o.not,
    act
  });
  /** @param {string} label @param {string} address */
  const link = (label, address) =>
    h("a", { class: `button ${o.class ?? ""}`, href: address, "aria-label": `${label}: ${job}` }, label);
  const repair = async () => /** @type {const} */ (
    [await import("./executions/repair.js"), await get(`v1/executions/${execution}`, { output_size_limit: 1 })]);
  switch (kind) {
    case "retry":
      return button("Retry", () => repair().then(([module, parts]) => module.retry(parts, { stay: true })));
    case "done":
      return button("Mark as done", () => repair().then(([module, parts]) => module.markDone(parts[0])));
    case "run":
      return button("Run", () => run(job, a.cure));
    case "cancel":
      return a.cure.all
        ? button("Cancel all", async () => (await cures()).cancelAll(job))
        : button("Cancel", async () => (await cures()).cancel(job, execution, Boolean(a.running)));
    case "enable":
      return button("Enable", async () => (await cures()).setDisabled(job, false), "write");
    case "set_secret":
      return button("Set the secret",
        async () => (await import("./pages/secrets.js")).create(a.cure.secret, a.scope || "*"), "write");
    case "approve":
      return link("Review", executionAddress(job, execution));
    case "dismiss":
      return null; // see dismissButton
    case "edit":
      return may("write", a.scope ?? "") && link("Edit", jobAddress(job, "/edit"));
    case "retry_bookings":
      return job !== o.page && link("Retry bookings", jobAddress(job));
    case "release_bookings":
      return job !== o.page && link("Review bookings", jobAddress(job));
  }
  return execution ? link("See why", executionAddress(job, execution)) : link("See why", jobAddress(job, "?tab=why"));
}

/**
 * dismissButton lets the work of an entry go, if it has any.
 * @param {Attention} a
 * @param {{not?: string, done?: () => void}} [o]
 */
export const dismissButton = (a, o = {}) => a.dismissible && action({
  label: "Dismiss",
  name: `Dismiss: ${a.job}`,
  role: "run",
  scope: a.scope ?? "",
  not: o.not,
  act: async () => (await (await cures()).dismiss(a)) && o.done?.()
});

/**
 * acknowledgeButton acknowledges all present problems of a job, or one that is not about a job; or it withdraws that.
 * @param {Attention | import("../api").Finding} a
 * @param {{class?: string, not?: string}} [o]
 */
export function acknowledgeButton(a, o = {}) {
  const label = a.acknowledged ? "Unacknowledge" : "Acknowledge";
  const [kind, name] = "job" in a ? ["job", a.job] : ["problem", a.id];
  return action({
    label,
    name: `${label}: ${name}`,
    role: "run",
    scope: a.scope ?? "",
    ...o,
    act: async () => (await import("./acknowledge.js"))[a.acknowledged ? "withdraw" : "acknowledge"](kind, name)
  });
}
