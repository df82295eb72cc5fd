// What became of a due time of a job, also where nothing ran.

import { get, jobPath } from "../api.js";
import { h } from "../dom.js";
import { touches } from "../live.js";
import { panel } from "../panel.js";
import { executionAddress, timed } from "../parts.js";
import { zoneOf } from "./due.js";

/** @typedef {import("../../api").Why} Why */
/** @typedef {import("../../api").Job} Job */

/**
 * why explains the due time that the address names, or the latest.
 * @param {import("../route.js").Page} page
 * @param {string} job
 */
export function why(page, job) {
  let due = page.query.get("due") ?? "";
  const zone = h("span", null, "Due time");
  const field = h("input", {
    type: "search", value: due, placeholder: "the latest", spellcheck: "false", title: "Such as 02:30 or 2027-01-31 02:30",
    onchange: () => page.turn({ due: field.value.trim() || null }),
  });
  const answer = panel({
    signal: page.signal, when: (digest) => touches(digest, job),
    load: async (signal) => {
      const [told, of] = await Promise.all([get(jobPath(job, "/why"), due ? { due } : null, signal), get(jobPath(job), { fields: "timezone,schedule" }, signal)]);
      zone.textContent = `Due time in ${zoneOf(/** @type {Job} */ (of)).replaceAll("_", " ")}`;
      return told;
    },
    view: (/** @type {Why} */ told) => [
      h("p", null, timed(told.text)),
      told.rule && h("p", { class: "soft" }, told.unsaid ? "The default is " : "The job sets ", h("code", null, told.rule), "."),
      told.execution && h("p", null, h("a", { href: executionAddress(job, told.execution) }, `See execution ${told.execution}`)),
    ],
  });
  return {
    node: h("div", null, h("div", { class: "bar" }, h("label", null, zone, " ", field)), answer.node),
    redraw: answer.redraw,
    /** @param {URLSearchParams} query */
    turned(query) {
      const now = query.get("due") ?? "";
      if (now === due) return;
      field.value = due = now;
      answer.refresh();
    },
  };
}
