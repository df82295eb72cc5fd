// Acknowledging the problems of a job, or another problem, and withdrawing that.

import {pathOf, request} from "./api.js";
import {loadDefaults, seconds} from "./defaults.js";
import {h} from "./dom.js";
import {ask, labelled} from "./form.js";
import {publish} from "./live.js";
import {undoable} from "./parts.js";
import {span} from "./time.js";

/** announce updates the page: no event reports the acknowledgement of a problem without a job. */
const announce = () => publish({ jobs: [], executions: [], more: false, cluster: true });

/**
 * @param {string} kind job or problem
 * @param {string} name
 */
export async function withdraw(kind, name) {
  await request("DELETE", pathOf(kind, name, "/acknowledgement"));
  announce();
  return `${name} needs attention again.`;
}

/** spans are the choices for how long an acknowledgement lasts, whatever succeeds meanwhile. */
const spans = [["4h", "4 hours"], ["24h", "a day"], ["72h", "3 days"], ["168h", "a week"], ["720h", "30 days"]];

/**
 * @param {string} kind job or problem
 * @param {string} name
 */
export async function acknowledge(kind, name) {
  const note = h("input", { autocomplete: "off", autofocus: true, placeholder: "Who is working on it, or a ticket" });
  const usual = span(seconds((await loadDefaults()).acknowledge_for));
  const lasts = h("select", null, h("option", { value: "" }, `until it is fixed, at most ${usual}`),
    spans.map(([value, text]) => h("option", { value }, `${text}, even if it returns`)));
  const done = await ask(`Acknowledge ${name}?`,
    [
      h("p", null, kind === "job" && "This covers all of the job’s problems. ",
        "The entry stays listed with your name, but no longer needs attention or triggers alerts. " +
          "Jobs run as before."),
      h("div", { class: "fields" }, labelled("Note", note), labelled("Duration", lasts)),
    ],
    {
      does: "Acknowledge",
      act: () => request("PUT", pathOf(kind, name, "/acknowledgement"),
        { body: { note: note.value.trim(), for: lasts.value || undefined, lasting: lasts.value ? true : undefined } })
    });
  if (!done) return;
  announce();
  undoable(`${name} is acknowledged.`, () => withdraw(kind, name), "run");
}
