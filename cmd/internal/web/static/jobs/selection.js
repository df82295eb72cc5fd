// Selecting jobs, by name or all that match a filter, and bulk actions on them.

import {jobPath, post} from "../api.js";
import {openDialog, toast} from "../dialog.js";
import {h} from "../dom.js";
import {action as button, executionAddress, jobAddress, undoable} from "../parts.js";
import {plural} from "../time.js";

/**
 * selection tracks the selected rows.
 * @param {() => readonly string[]} shown the names of the rows, in their order
 * @param {() => void} changed is called when the selection changes
 */
export function selection(shown, changed) {
  /** @type {Set<string>} */
  let names = new Set();
  let all = false;
  let latest = "";

  /** page selects all rows that are shown. */
  function page() {
    all = false;
    names = new Set(shown());
    changed();
  }

  return {
    /** all reports whether every job that matches the filter is selected, loaded or not. */
    get all() {
      return all;
    },
    get names() {
      return [...names];
    },
    /** @param {string} name */
    has: (name) => all || names.has(name),

    /**
     * set selects or deselects a row or, with range, all rows from the one that was set last.
     * @param {string} name
     * @param {boolean} on
     * @param {boolean} range
     */
    set(name, on, range) {
      const rows = shown();
      if (all) names = new Set(rows);
      all = false;
      const [a, b] = [rows.indexOf(latest), rows.indexOf(name)].sort((x, y) => x - y);
      for (const each of range && a >= 0 ? rows.slice(a, b + 1) : [name]) {
        if (on) names.add(each);
        else names.delete(each);
      }
      latest = name;
      changed();
    },

    page,

    /**
     * follow is called when the rows of another filter have replaced those that could be selected while they loaded.
     * Whoever selected all of the former rows gets all of the new ones; otherwise only rows that are still shown stay
     * selected.
     * @param {readonly string[]} former
     */
    follow(former) {
      if (all || (former.length > 0 && former.every((name) => names.has(name)))) return page();
      names = new Set(shown().filter((name) => names.has(name)));
      changed();
    },

    everything() {
      all = true;
      changed();
    },

    clear() {
      all = false;
      names = new Set();
      latest = "";
      changed();
    },
  };
}

/** @typedef {"run" | "retry" | "enable" | "disable" | "delete"} Action */
/** @typedef {{job: string, done: boolean, unchanged?: boolean, execution?: string, error?: string}} Result */
/**
 * @typedef {{names: readonly string[], filter?: string, count: number}} Jobs names: all of them, or with filter the
 * first that it finds
 */

/** labels has each action's name, past participle and explanation. */
const labels = /** @type {Record<Action, [string, string, string]>} */ ({
  run: ["Run", "started", "The jobs start now, even if disabled. Their schedules do not change."],
  retry: [
    "Retry", "retried",
    "The failed executions that block these jobs run again, with the same parameters and dates. " +
      "Their chains then continue."
  ],
  enable: ["Enable", "enabled", "Their schedules apply again from the next due time."],
  disable: [
    "Disable", "disabled",
    "Their schedules stop until they are enabled again. Running executions continue, " +
      "and you can still run the jobs by hand."
  ],
  delete: [
    "Delete", "deleted",
    "Their history is deleted too. Running attempts continue; waiting executions, items and retries are cancelled."
  ],
});

/** retyped is the most jobs that can be deleted without typing their number. */
const retyped = 10;

/** listed is the most successes, and the most failures, that the result lists. */
const listed = 500;

/** cancelledAtOnce leaves two of the browser's six connections for the page. */
const cancelledAtOnce = 4;

/** named is how many jobs a question names. */
const named = 8;

/**
 * bulk confirms an action, carries it out, and shows the results.
 * @param {Action} action
 * @param {Jobs} jobs
 * @param {() => unknown} done is called when jobs may have changed
 * @param {readonly Result[]} [earlier] the jobs that were changed before the others were retried
 */
export async function bulk(action, jobs, done, earlier = []) {
  if (!(await confirmed(action, jobs))) return;
  const asked =
    jobs.filter === undefined ? { action, jobs: jobs.names } : { action, filter: jobs.filter, expected: jobs.count };
  let answer;
  try {
    answer = await post("v1/jobs:bulk", asked);
  } finally {
    done();
  }
  /** @type {Result[]} */
  const results = answer.results;
  const changed = [...earlier, ...results.filter((result) => result.done && !result.unchanged)];
  const [, was] = labels[action];
  const already = results.filter((result) => result.unchanged).length;
  const text = `${plural(changed.length, "job")} ` +
    `${was}${already ? `; ${already} already ${already === 1 ? "was" : "were"}` : ""}.`;
  if (action === "enable" || action === "disable") {
    if (changed.length) undoable(text, () => toggle(action === "enable" ? "disable" : "enable", changed, done));
    else if (already) toast(text);
    if (results.every((result) => result.done)) return;
  } else if ((action === "run" || action === "retry") && changed.length) {
    const message = toast(text, "good", {
      key: "run many",
      stays: true,
      button: button({
        label: "Cancel them",
        role: "run",
        class: "small",
        act: async () => {
          toast(await cancel(changed));
          message.close();
        }
      })
    });
  }
  const again = await showResults(action, results);
  if (again.length) await bulk(action, { names: again, count: again.length }, done, changed);
}

/**
 * toggle undoes enabling or disabling, for exactly the jobs that were changed.
 * @param {"enable" | "disable"} action
 * @param {readonly Result[]} changed
 * @param {() => unknown} done
 */
async function toggle(action, changed, done) {
  /** @type {import("../../api").BulkDone} */
  const { results } = await post("v1/jobs:bulk", { action, jobs: changed.map((result) => result.job) }).finally(done);
  const failed = results.filter((result) => !result.done && result.code !== "not_found"); // deleted since
  const [, was] = labels[action];
  if (failed.length) {
    throw new Error(`${plural(failed.length, "job")} could not be ${was} again. ${failed[0].job}: ${failed[0].error}`);
  }
  return `${plural(results.filter((result) => result.done).length, "job")} ${was} again.`;
}

/**
 * cancel cancels the executions that were started, a few at a time.
 * @param {readonly Result[]} started
 */
async function cancel(started) {
  const rest = started.filter((result) => result.execution);
  await Promise.all(Array.from({ length: cancelledAtOnce }, async () => {
    for (let one; (one = rest.pop());) {
      await post(jobPath(one.job, `/executions/${one.execution}/cancel`)).catch((error) => {
        if (error.status !== 404 && error.status !== 409) throw error; // else it has ended
      });
    }
  }));
  return "The executions that had not ended are cancelled.";
}

/**
 * @param {Action} action
 * @param {Jobs} jobs
 */
function confirmed(action, { names, count }) {
  const [does, , means] = labels[action];
  const must = action === "delete" && count > retyped;
  const title = `${does} ${plural(count, "job")}?`;
  return openDialog(title, (close) => {
    const number = h("input", {
      inputmode: "numeric",
      autocomplete: "off",
      size: 8,
      autofocus: true,
      "aria-label": `Type ${count} to delete them`
    });
    return h("form", {
      onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault();
        if (!must || number.value.replaceAll(/\s/g, "") === String(count)) close(true);
        else number.select();
      },
    },
      h("h2", null, title), h("p", { class: "text" }, means),
      h("ul", { class: "names" }, names.slice(0, named).map((name) => h("li", null, name)),
        count > named && h("li", { class: "soft" }, `and ${plural(count - named, "more", "more")}`)),
      must && h("p", { class: "retype" }, "To confirm, type the number of jobs: ", h("b", null, count), " ", number),
      h("footer", null, h("button", { type: "button", onclick: () => close() }, "Cancel"),
        h("button", { type: "submit", class: action === "delete" ? "danger" : "primary", autofocus: !must },
          `${does} ${plural(count, "job")}`)));
  }, "bulk");
}

/**
 * showResults shows the result for each job.
 * @param {Action} action
 * @param {readonly Result[]} results
 * @returns {Promise<string[]>} the jobs to retry
 */
async function showResults(action, results) {
  const [, was] = labels[action];
  const failed = results.filter((result) => !result.done);
  const done = results.filter((result) => result.done);
  const title = failed.length
    ? `${plural(done.length, "job")} ${was}, ${failed.length} failed`
    : `${plural(done.length, "job")} ${was}`;
  /** @param {readonly Result[]} all @param {() => void} close */
  const list = (all, close) => h("ul", { class: "results" },
    all.slice(0, listed).map(
      (result) => h("li", null,
        result.done && action === "delete"
          ? result.job
          : h("a", { href: jobAddress(result.job), onclick: close }, result.job),
        result.execution
          && h("a", { class: "end", href: executionAddress(result.job, result.execution), onclick: close }, "Log"),
        result.error && h("p", null, result.error))),
    all.length > listed && h("li", { class: "soft" }, `and ${plural(all.length - listed, "more", "more")}`));
  const again = await openDialog(title,
    (close) => [h("h2", null, title), failed.length > 0 && list(failed, () => close()),
      done.length > 0 && failed.length > 0
        && h("details", null, h("summary", null, `${done.length} ${was}`), list(done, () => close())),
      failed.length === 0 && list(done, () => close()),
      h("footer", null,
        failed.length > 0
          && h("button", { type: "button", onclick: () => close(true) }, `Retry ${failed.length} failed`),
        h("button", { type: "button", class: "primary", autofocus: true, onclick: () => close() }, "Close"))],
    "bulk");
  return again ? failed.map((result) => result.job) : [];
}
