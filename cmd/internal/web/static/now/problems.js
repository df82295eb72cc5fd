// The problems that are not in a job's attention, such as a worker that is off or a pause without an end.

import {acknowledgeButton, whoKnows} from "../attention.js";
import {h} from "../dom.js";
import {time} from "../parts.js";

/** atFirst is how many are unfolded, so that the jobs below stay in sight. */
const atFirst = 5;

/**
 * problemRow shows a problem, and the rows of the jobs that it has affected.
 * @param {import("../../api").Finding} f
 * @param {import("../dom.js").Child} [below]
 */
export const problemRow = (f, below) => h("li", {"data-key": f.id, class: f.acknowledged && "acknowledged"},
  h("div", null, f.text, h("span", {class: "soft"}, " · since ", time(f.since, {seconds: false})),
    whoKnows(f.acknowledged)),
  acknowledgeButton(f, {class: "small"}), below);

/**
 * problemList lists those without jobs, the acknowledged ones last.
 * @param {import("../../api").Overview} o
 */
export function problemList(o) {
  const findings = o.findings ?? [];
  const open = findings.filter((f) => !f.acknowledged);
  const rows = [...open, ...findings.filter((f) => f.acknowledged)].filter((f) => !f.jobs).map((f) => problemRow(f));
  const rest = rows.splice(atFirst);
  const cut = (o.all_problems ?? 0) - o.all_attention - open.length;
  return rows.length > 0
    && h("div", { class: "problems" }, h("ul", null, rows),
      rest.length > 0
        && h("details", null, h("summary", null, `${rest.length + cut} more`),
          h("ul", null, rest, cut > 0 && h("li", null, `and ${cut} more`))));
}
