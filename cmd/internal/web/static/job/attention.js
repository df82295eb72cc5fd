// What the page of a job says if it needs attention.

import {acknowledgeButton, consequences, cureButton, dismissButton, kindBadge, sentence} from "../attention.js";
import {h} from "../dom.js";
import {executionAddress, jobLink} from "../parts.js";

/** @typedef {import("../../api").Attention} Attention */

/** atFirst is how many notices are unfolded, so that the job itself stays in sight. */
const atFirst = 4;

/**
 * attentionNotices are for the page of a job: why it needs attention, or which jobs wait for its repair.
 * @param {string} job
 * @param {readonly Attention[]} all as GET /v1/attention returns them for the job
 */
export function attentionNotices(job, all) {
  const named = new Set(all.flatMap((a) => (a.stranded ?? []).filter((other) => other !== job)));
  const repeats = (/** @type {Attention} */ a) => a.kind === "stranded"
    && all.some((b) => b.job === job && b.kind !== "stranded" && b.cure.command === a.cure.command);
  const shown = all.filter((a) => (a.job === job || !named.has(a.job)) && !repeats(a));
  /** @param {Attention} a */
  const notice = (a) => h("li", { class: a.acknowledged ? "acknowledged" : null },
    h("div", null,
      h("p", null, kindBadge(a), " ", a.job === job ? sentence(a.cause) : [jobLink(a.job), `: ${a.cause}.`], " ",
        a.owed && a.execution && h("a", { href: executionAddress(a.job, a.execution) }, `Execution ${a.execution}`)),
      consequences(a)),
    h("div", { class: "end" }, cureButton(a, { class: a.acknowledged ? "" : "primary", page: job }),
      acknowledgeButton(a), dismissButton(a)));
  shown.sort((a, b) => Number(Boolean(a.acknowledged)) - Number(Boolean(b.acknowledged)));
  const rest = shown.slice(atFirst);
  return shown.length > 0
    && h("ul", { class: "attention-notices", "data-key": "attention", "aria-label": "Needs attention" },
      shown.slice(0, atFirst).map(notice),
      rest.length > 0
        && h("li", { "data-key": "rest" },
          h("details", null, h("summary", null, `${rest.length} more`),
            h("ul", { class: "attention-notices" }, rest.map(notice)))));
}
