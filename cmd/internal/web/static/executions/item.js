// One item of an execution: where it stands, and what can be done with it alone.

import {run} from "../actions.js";
import {post} from "../api.js";
import {confirm, toast} from "../dialog.js";
import {h} from "../dom.js";
import {ask} from "../form.js";
import {valueLines} from "../params.js";
import {action, executionAddress, isOpen, reasonText} from "../parts.js";
import {repair} from "./repair.js";
import {itemState} from "./standing.js";

/** @typedef {import("../../api").Execution} Execution */

/** standings explain the reasons that only items have. */
const standings = /** @type {Record<string, string>} */ ({
  awaited: "it runs here once it has succeeded in the previous job",
  away: "the member was away when the roll started",
  left: "this repair did not include it",
  let_go: "a user skipped it",
  stop_after: "the execution had reached its stop_after limit",
});

/**
 * itemDetails describes an item, with its buttons.
 * @param {Execution} x
 * @param {Execution} whole its execution
 */
export function itemDetails(x, whole) {
  const why = x.waits_for ?? standings[x.reason ?? ""] ?? reasonText(x);
  const noun = whole.progress?.of ?? "item";
  const ended = !isOpen(whole);
  const unsettled = ended && x.state !== "succeeded" && !x.marked;
  /** @param {string} label @param {() => unknown} act @param {string} [kind] */
  const button = (label, act, kind = "") => action({ label, role: "run", class: `small ${kind}`, act });
  return h("div", { class: "item-details", role: "group", "aria-label": x.item },
    h("p", null, h("b", null, x.item), ` (#${x.index}): `, itemState(x)[1],
      x.attempt > 0 && noun === "item" && ` on ${x.node_name}`, why && `; ${why}`,
      x.earlier &&
        [". ", h("a", { href: executionAddress(x.job_name, x.earlier) }, `See execution ${parseInt(x.earlier)}`)],
      Object.entries(x.results ?? {}).map(([name, text]) => [" ", h("code", null, `${name}=${text}`)])),
    isOpen(x) && button(`Cancel this ${noun}`, () => cancel(x), "danger"),
    unsettled &&
      [
        button(`Retry this ${noun}`, () => retry(x, whole)),
        button("Mark it as done", () => markDone(x)),
        button("Skip it", () => skip(x)),
      ],
    ended && button("Run it alone", () => run(x.job_name, x.id)));
}

/** @param {Execution} x */
const nameOf = ({ item = "", group, job_name: job }) =>
  `${item.length > 60 ? `${item.slice(0, 60)}…` : item} in execution ${group} of ${job}`;

/** @param {Execution} x */
async function cancel(x) {
  const effect = `${x.attempt > 0 ? "It is stopped and not retried" : "It will not start"}, and the others continue. ` +
    "The execution then ends as incomplete.";
  if (!(await confirm(`Cancel ${nameOf(x)}?`, effect, "Cancel it", { danger: true, stay: "Go back" }))) return;
  await post(`v1/executions/${x.id}/items:cancel`, {});
  toast("Cancelling.");
}

/**
 * @param {Execution} x
 * @param {Execution} whole
 */
function retry(x, whole) {
  const changed = whole.values?.length ? valueLines("Parameters to change") : undefined;
  return ask(`Retry ${nameOf(x)}?`,
    [
      h("p", null, "Nothing else is retried. The retry uses the same parameters and date, and the current definition."),
      changed?.node
    ],
    { does: "Retry", act: async () => repair(x.job_name, `${x.id}/items:retry`, { values: changed?.values() }) });
}

/** @param {Execution} x */
function markDone(x) {
  const results = valueLines("Results for dependent jobs");
  return ask(`Mark ${nameOf(x)} as done?`,
    [
      h("p", null, "It counts as a success without running, and is passed to the next job. Nothing else is changed."),
      results.node,
    ],
    { does: "Mark as done", act: async () => repair(x.job_name, `${x.id}/items:done`, { values: results.values() }) });
}

/** @param {Execution} x */
const skip = (x) => ask(`Skip ${nameOf(x)}?`,
  h("p", null, "The execution can succeed without it, and dependent jobs leave it out. Nothing else is changed."),
  { does: "Skip", act: () => repair(x.job_name, `${x.id}/items:done`, { skip: true }) });
