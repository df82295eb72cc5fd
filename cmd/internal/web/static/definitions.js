// The lists of calendars, of pauses and of resources.

import {pauseButton, pauseText} from "./actions.js";
import {get} from "./api.js";
import {h} from "./dom.js";
import {team} from "./navigation.js";
import {panel} from "./panel.js";
import {
  action,
  editAddress,
  empty,
  executionAddress,
  forWriters,
  jobLink,
  newAddress,
  time,
  withoutFields
} from "./parts.js";
import {plural} from "./time.js";

/** @typedef {import("../api").NamedView} NamedView */

/** named is how many users, holders or waiting runs are named. */
const named = 5;

const kinds = {
  calendar: {
    title: "Calendars",
    none: "There are no calendars. A calendar names dates, such as holidays, on which jobs run or do not run."
  },
  pause:
    { title: "Pauses", none: "There are no pauses. A pause holds back jobs or members, such as during maintenance." },
  resource: { title: "Resources", none: "There are no resources. A resource is a lock or a pool that jobs share." },
};

/**
 * planButton opens the form for a new pause.
 * @param {string} label
 * @param {string} style a class
 */
export const planButton = (label, style) =>
  action({label, role: "write", class: style, act: async () => (await import("./calendar/pause.js")).planPause()});

/**
 * definitions lists the definitions of a kind, each with a link to the editor.
 * @param {keyof typeof kinds} kind
 * @param {AbortSignal} signal
 */
export const definitions = (kind, signal) => panel({
  title: kinds[kind].title,
  signal,
  class: "definitions",
  when: (digest) => digest.cluster || (kind !== "pause" && digest.jobs.length > 0)
    || (kind === "resource" && (digest.more || digest.executions.length > 0)),
  tools: () => [kind === "calendar" && action({
    label: "Import…",
    name: "Import holidays",
    role: "write",
    class: "small",
    act: async () => (await import("./calendar/import.js")).importCalendar()
  }),
    kind === "pause" ? planButton("New pause", "small")
                     : h("a", {class: "button small", href: newAddress(kind)}, `New ${kind}`),
].map((button) => button && forWriters(button, team() || undefined)),
  load: (signal) => get(`v1/${kind}s`, {scope: team()}, signal),
  view: (/** @type {NamedView[]} */ all) => (all.length
      ? h("ul", {class: "rows stacked"}, all.map(kind === "pause" ? pauseRow : row))
      : empty(kinds[kind].none)),
});

/**
 * some names the first of several.
 * @param {string} lead
 * @param {Node[]} links
 * @param {number} all
 */
const some = (lead, links, all) => all > 0
  && h("p", null, lead, links.slice(0, named).map((link, i) => [i > 0 && ", ", link]),
    all > named && ` and ${plural(all - named, "other")}`);

/** @param {import("../api").Claim} claim */
const claim = ({ job, execution, amount, test }) => (test
    ? h("span", null, `a test run of ${job}`, amount > 1 && ` (${amount})`)
    : h("a", { href: executionAddress(job, execution) }, `${job} ${execution}`, amount > 1 && ` (${amount})`));

/** @param {NamedView} view */
function row(view) {
  const { kind, name, definition, text, users = [], using_pauses: pauses = [], all_users: all = 0, usage, by } = view;
  const jobs = users.length - pauses.length; // they come first
  /** @param {string} user @param {number} i */
  const link = (user, i) => (i < jobs ? jobLink(user) : h("a", { href: editAddress("pause", pauses[i - jobs]) }, user));
  return h("li", { "data-key": name, "data-row": true }, h("a", { href: editAddress(kind, name) }, name),
    h("div", { class: "why" }, definition.description && h("p", null, definition.description),
      h("p", null, text, author(by)),
      usage &&
        [
          some("Held by ", usage.holders.map(claim), usage.holders.length),
          some("Waiting: ", usage.waiting.map(claim), usage.all_waiting)
        ],
      some("Used by ", users.map(link), all) || h("p", null, "Not used"), warningsOf(view)));
}

/**
 * pauseRow shows the window of a pause in the zone of the page. The API's text is in the pause's own, so it only
 * describes how one repeats. That a pause has no end, or has ended, needs no warning: the row says so.
 * @param {NamedView} view
 */
function pauseRow(view) {
  const { name, definition, text, window, ended, by } = view;
  const { job, whom } = window ?? ended ?? {};
  const repeats = definition.schedule || !whom; // or it cannot be read
  return h("li", { "data-key": name, "data-row": true }, h("a", { href: editAddress("pause", name) }, name),
    h("span", { class: "end" }, window && pauseButton(window)),
    h("div", { class: "why" },
      h("p", { class: window?.active ? "amber" : null },
        window ? pauseText(window) : ["Ended", ended && [" ", time(ended.until, { seconds: false })]],
        !repeats && [": ", job ? jobLink(job) : whom, author(by)]),
      repeats && h("p", null, text, author(by)), definition.description && h("p", null, definition.description),
      window?.until && warningsOf(view)));
}

/** @param {string | undefined} by */
const author = (by) => by && by !== "anonymous" && ` · by ${by}`;

/** @param {NamedView} view */
const warningsOf = (view) => withoutFields(view).map((text) => h("p", { class: "amber" }, text));
