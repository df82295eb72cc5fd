// The lists of calendars and of pauses.

import { resumeButton } from "../actions.js";
import { get } from "../api.js";
import { h } from "../dom.js";
import { panel } from "../panel.js";
import { editAddress, empty, jobAddress, period } from "../parts.js";
import { plural } from "../time.js";

/** @typedef {import("../../api").NamedView} NamedView */

/** named is how many users of a calendar are named. */
const named = 5;

const kinds = {
  calendar: { title: "Calendars", none: "There are no calendars. A calendar names dates, such as holidays, that jobs keep to or avoid." },
  pause: { title: "Pauses", none: "There are no pauses. A pause holds back jobs or members, such as during maintenance." },
};

/**
 * definitions lists the calendars or the pauses, each with a link to the editor.
 * @param {keyof typeof kinds} kind
 * @param {AbortSignal} signal
 */
export const definitions = (kind, signal) => panel({
  title: kinds[kind].title, signal, when: (digest) => digest.cluster || (kind === "calendar" && digest.jobs.length > 0),
  tools: () => h("a", { class: "button small", href: `#/calendar/new?template=${kind}` }, `New ${kind}`),
  load: (signal) => get(`v1/${kind}s`, null, signal),
  view: (/** @type {NamedView[]} */ all) => (all.length ? h("ul", { class: "rows stacked" }, all.map(row)) : empty(kinds[kind].none)),
});

/** @param {NamedView} view */
function row({ kind, name, definition, text, warnings, users = [], all_users: all = 0, window, by }) {
  /** @param {string} user a job, or "pause NAME" */
  const link = (user) => h("a", { href: user.startsWith("pause ") ? editAddress("pause", user.slice(6)) : jobAddress(user) }, user);
  return h("li", { "data-key": name, "data-row": true },
    h("a", { href: editAddress(kind, name) }, name),
    kind === "pause" && h("span", { class: "end soft" }, window?.active ? resumeButton(name) : window ? definition.schedule && period(window) : "ended"),
    h("div", { class: "why" },
      definition.description && h("p", null, definition.description),
      h("p", null, text, by && by !== "anonymous" && ` · by ${by}`),
      kind === "calendar" && h("p", null, all ? ["Used by ", users.slice(0, named).map((user, i) => [i > 0 && ", ", link(user)]), all > named && ` and ${plural(all - named, "other")}`] : "Not used"),
      warnings?.map((warning) => h("p", { class: "amber" }, warning))));
}
