// Acknowledging the problems of a job, and withdrawing that.

import {jobPath, request} from "./api.js";
import {loadDefaults, seconds} from "./defaults.js";
import {h} from "./dom.js";
import {ask, labelled} from "./form.js";
import {undoable} from "./parts.js";
import {loadOverview} from "./state.js";
import {span} from "./time.js";

/** @param {string} job */
export async function withdraw(job) {
  await request("DELETE", jobPath(job, "/acknowledgement"));
  await loadOverview();
  return `${job} needs attention again.`;
}

/** spans are the choices for how long an acknowledgement lasts, whatever succeeds meanwhile. */
const spans = [["4h", "4 hours"], ["24h", "a day"], ["72h", "3 days"], ["168h", "a week"], ["720h", "30 days"]];

/** @param {string} job */
export async function acknowledge(job) {
  const note = h("input", { autocomplete: "off", autofocus: true, placeholder: "Who is on it, or a ticket" });
  const usual = span(seconds((await loadDefaults()).acknowledge_for));
  const lasts = h("select", null, h("option", { value: "" }, `until it is cured, or ${usual} if it goes on`),
    spans.map(([value, text]) => h("option", { value }, `${text}, even if it comes and goes`)));
  const done = await ask(`Acknowledge ${job}?`,
    [
      h("p", null,
        "It no longer counts as a problem, here and in alerts, and is listed with your name. " +
          "Nothing changes about what runs."),
      h("div", { class: "fields" }, labelled("Note", note), labelled("It lasts", lasts)),
    ],
    {
      does: "Acknowledge",
      act: () => request(
        "PUT", jobPath(job, "/acknowledgement"), { body: { note: note.value.trim(), for: lasts.value || undefined } })
    });
  if (done) undoable(`${job} is acknowledged.`, () => withdraw(job), "run");
}
