// The problems that are not in a job's attention, such as a worker that is off or a pause without an end.

import {acknowledgeButton, whoKnows} from "../attention.js";
import {h} from "../dom.js";
import {time} from "../parts.js";
import {others} from "../state.js";

/** atFirst is how many are unfolded, so that the jobs below stay in sight. */
const atFirst = 5;

/** @param {import("../../api").Finding} f */
const row = (f) => h("li", { class: f.acknowledged && "acknowledged" },
  h("div", null, f.text, h("span", { class: "soft" }, " · since ", time(f.since, { seconds: false })),
    whoKnows(f.acknowledged)),
  acknowledgeButton(f, { class: "small" }));

/**
 * problemList lists them, the acknowledged ones last. An older leader sends only sentences.
 * @param {import("../../api").Overview} o
 */
export function problemList(o) {
  const rows = o.findings
    ? [...o.findings.filter((f) => !f.acknowledged), ...o.findings.filter((f) => f.acknowledged)].map(row)
    : others(o).map((text) => h("li", null, text));
  const rest = rows.splice(atFirst);
  return rows.length > 0
    && h("div", { class: "problems" }, h("ul", null, rows),
      rest.length > 0 && h("details", null, h("summary", null, `${rest.length} more`), h("ul", null, rest)));
}
