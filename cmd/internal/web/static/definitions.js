// The lists of calendars, of pauses and of resources.

import { resumeButton } from "./actions.js";
import { get } from "./api.js";
import { h } from "./dom.js";
import { team } from "./navigation.js";
import { panel } from "./panel.js";
import { editAddress, empty, executionAddress, jobLink, newAddress, period } from "./parts.js";
import { pauseIn } from "./phrases.js";
import { plural } from "./time.js";

/** @typedef {import("../api").NamedView} NamedView */

/** named is how many users, holders or waiting runs are named. */
const named = 5;

const kinds = {
  calendar: { title: "Calendars", none: "There are no calendars. A calendar names dates, such as holidays, that jobs keep to or avoid." },
  pause: { title: "Pauses", none: "There are no pauses. A pause holds back jobs or members, such as during maintenance." },
  resource: { title: "Resources", none: "There are no resources. A resource is a lock or a pool that jobs ask for with uses." },
};

/**
 * definitions lists the definitions of a kind, each with a link to the editor.
 * @param {keyof typeof kinds} kind
 * @param {AbortSignal} signal
 */
export const definitions = (kind, signal) => panel({
  title: kinds[kind].title, signal, class: "definitions", when: (digest) => digest.cluster || (kind !== "pause" && digest.jobs.length > 0) || (kind === "resource" && (digest.more || digest.executions.length > 0)),
  tools: () => h("a", { class: "button small", href: newAddress(kind) }, `New ${kind}`),
  load: (signal) => get(`v1/${kind}s`, { scope: kind !== "resource" && team() }, signal),
  view: (/** @type {NamedView[]} */ all) => (all.length ? h("ul", { class: "rows stacked" }, all.map(row)) : empty(kinds[kind].none)),
});

/**
 * some names the first of several.
 * @param {string} lead
 * @param {Node[]} links
 * @param {number} all
 */
const some = (lead, links, all) => all > 0 && h("p", null, lead, links.slice(0, named).map((link, i) => [i > 0 && ", ", link]), all > named && ` and ${plural(all - named, "other")}`);

/** @param {import("../api").Claim} claim */
const claim = ({ job, execution, amount }) => h("a", { href: executionAddress(job, execution) }, `${job} ${execution}`, amount > 1 && ` (${amount})`);

/** @param {NamedView} view */
function row({ kind, name, definition, text, warnings, users = [], all_users: all = 0, window, usage, by }) {
  /** @param {string} user a job, or "pause NAME" */
  const link = (user) => (pauseIn(user) ? h("a", { href: editAddress("pause", pauseIn(user)) }, user) : jobLink(user));
  return h("li", { "data-key": name, "data-row": true },
    h("a", { href: editAddress(kind, name) }, name),
    kind === "pause" && h("span", { class: "end soft" }, window?.active ? resumeButton(name) : window ? definition.schedule && period(window) : "ended"),
    h("div", { class: "why" },
      definition.description && h("p", null, definition.description),
      h("p", null, text, by && by !== "anonymous" && ` · by ${by}`),
      usage && [some("Held by ", usage.holders.map(claim), usage.holders.length), some("Waiting: ", usage.waiting.map(claim), usage.all_waiting)],
      kind !== "pause" && (some("Used by ", users.map(link), all) || h("p", null, "Not used")),
      warnings?.map((warning) => h("p", { class: "amber" }, warning))));
}
