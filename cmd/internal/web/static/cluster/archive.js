// The archive on the cluster page: where it is, and what waits for it.

import {get} from "../api.js";
import {h} from "../dom.js";
import {panel} from "../panel.js";
import {time} from "../parts.js";
import {plural} from "../time.js";

/** named is how many members are named; more are counted. */
const named = 4;

/** @param {string[]} names */
const members = (names) => names.length > named ? plural(names.length, "member") : names.join(", ");

/**
 * archive returns the panel, which only admins of the cluster may load.
 * @param {AbortSignal} signal
 */
export const archive = (signal) =>
  panel({title: "Archive", signal, load: (asked) => get("v1/archive", {}, asked), view});

/** @param {import("../../api").Archive} a */
function view(a) {
  if (!a.url)
    return h("p", { class: "soft" },
      "No archive is set. To keep history for longer: ", h("code", null, "orrery archive set URL"));
  const output = a.output_waiting && `${plural(a.output_waiting, "attempt")} on ${members(a.output_members ?? [])}`;
  /** @type {[string, import("../dom.js").Child][]} */
  const facts = [
    ["Address", a.endpoint ? `${a.url} at ${a.endpoint}` : a.url],
    ["ID", a.id],
    ["Last written", a.written_at ? time(a.written_at) : "never"],
    ["Not yet archived", `${a.waiting} executions and audit entries`],
    ["Output not yet archived", output || (a.unreachable ? "none known" : "none")],
    ["No answer from", a.unreachable && members(a.unreachable)],
    ["Error", a.error && h("span", { class: "amber" }, a.error)],
  ];
  return h("dl", { class: "facts" },
    facts.filter(([, value]) => value).map(([title, value]) => [h("dt", null, title), h("dd", null, value)]));
}
