// The editor page: templates for new jobs, saving, and resolving conflicts.

import { run } from "../actions.js";
import { get, jobPath, Problem, request } from "../api.js";
import { openDialog, toast } from "../dialog.js";
import { difference } from "../diff.js";
import { h, show } from "../dom.js";
import { editor } from "../edit/editor.js";
import { preview } from "../edit/preview.js";
import { testRun } from "../edit/test.js";
import { subscribe } from "../live.js";
import { go } from "../navigation.js";
import { notifyBoxes } from "../notifications.js";
import { action, empty, jobAddress, time } from "../parts.js";
import { rehearse } from "../rehearse/form.js";

const here = Intl.DateTimeFormat().resolvedOptions().timeZone;

const head = `name: my-job
schedule: "30 2 * * *"  # minute hour day month weekday, @daily, @every 10m
timezone: ${here && here !== "Etc/Unknown" ? here : "UTC"}
owner: ""
`;

/** templates maps a name in the URL to a label and a text. JOB stands for the parent job. */
export const templates = /** @type {Record<string, [name: string, text: string]>} */ ({
  "": ["A shell command", `${head}executor: shell
executor_config:
  shell: true           # for pipes, variables and several lines
  command: |
    set -e
    echo "hello from $(hostname)"
retries: 1              # further attempts after one that failed
timeout: 30m            # of one attempt
overlap: skip           # while it still runs: allow, skip, queue, replace
`],
  http: ["An HTTP call", `${head}executor: http
executor_config:
  method: POST
  url: https://example.com/hook
  headers: {Content-Type: application/json}
  body: '{"hello": "world"}'
  timeout: 30s
  expectCode: 200-299   # answers that are a success
retries: 2              # further attempts after one that failed
`],
  after: ["After another job", `name: my-job
needs:                  # it runs after all of these
- job: JOB
  on: success           # or failure, lost, always
join: all               # any: after the first of them
owner: ""
executor: shell
executor_config:
  shell: true
  command: echo "$ORRERY_PARENT_JOB is done"
`],
  each: ["On each member", `${head}targets: all            # every member that is alive and has the tags
tags: {}                # such as {role: web}
executor: shell
executor_config:
  shell: true
  command: df -h /
`],
});

/** @typedef {{text: string, began: Definition}} Draft */

/** @param {import("../navigation.js").Page} page */
export async function open(page) {
  const job = page.params.job ?? "";
  page.title(job ? `Edit ${job}` : "New job");
  let began;
  try {
    began = await initialText(job, page.query, page.signal);
  } catch (error) {
    if (!(error instanceof Problem) || error.status !== 404) throw error;
    return { node: h("div", null, h("h1", null, job || page.query.get("copy")), empty("There is no job with this name.", h("a", { href: "#/new" }, "Create one"))) };
  }
  return { node: form(page, job, began) };
}

/**
 * initialText returns the text that the editor opens with.
 * @param {string} job
 * @param {URLSearchParams} query
 * @param {AbortSignal} signal
 * @returns {Promise<Definition>}
 */
async function initialText(job, query, signal) {
  if (job) return definitionOf(job, signal);
  const copied = query.get("copy");
  if (copied) return { text: (await definitionOf(copied, signal)).text.replace(/^name:.*$/m, `name: ${copied}-copy`), version: "" };
  const [, text] = templates[query.get("template") ?? ""] ?? templates[""];
  return { text: query.get("yaml") ?? text.replace("JOB", query.get("job") ?? "JOB"), version: "" };
}

/**
 * @param {import("../navigation.js").Page} page
 * @param {string} job
 * @param {Definition} began the loaded definition, whose version a save must match
 */
function form(page, job, began) {
  const address = location.hash;
  const drafts = `orrery.draft.${address}`;
  const kept = draftOf(drafts);
  const fresh = began;
  if (kept) began = kept.began;
  let saved = false;
  const notes = h("div", { class: "meanwhile" });

  const field = editor({ text: kept?.text ?? began.text, typed(text) {
    result.typed(text);
    test.typed(text);
    news.read(text, !isList(text));
    saveDraft();
  } });
  /** @param {(text: string) => string} change */
  const write = (change) => field.replace(change(field.text()));
  const news = notifyBoxes(write);
  news.read(field.text(), !isList(field.text()));
  const result = preview({ signal: page.signal, job, go: field.show, mark: field.mark, write });
  const test = testRun({ signal: page.signal, mistakes: result.refuse });
  const dirty = () => !saved && field.text() !== began.text;

  function saveDraft() {
    if (dirty()) sessionStorage.setItem(drafts, JSON.stringify({ text: field.text(), began }));
    else sessionStorage.removeItem(drafts);
  }

  /** @param {BeforeUnloadEvent} event */
  const warn = (event) => (dirty() || test.running()) && event.preventDefault();
  addEventListener("beforeunload", warn, { signal: page.signal });
  page.signal.addEventListener("abort", () => {
    if (dirty()) toast(["You have unsaved changes. They are kept while this tab is open. ", h("a", { href: address }, "Continue editing")]);
  });

  /** save writes the job; over is the version that it may replace. */
  async function save() {
    const text = field.text();
    const name = /^(?:name|[\s{,]*"name"):\s*["']?([^\s"',#]+)/m.exec(text)?.[1] ?? "";
    try {
      if (isList(text)) await request("POST", "v1/jobs:apply", { body: text, headers: { "Content-Type": "text/yaml" } });
      else if (name === job && began.version) await request("PUT", jobPath(job), { body: text, headers: { "Content-Type": "text/yaml", "If-Match": began.version } });
      else await request("POST", "v1/jobs", { body: text, headers: { "Content-Type": "text/yaml", "If-None-Match": "*" } });
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      if (error.status === 412 && name === job && began.version) return resolveConflict();
      if (error.status === 412) throw new Error(`Job ${name} already exists. Choose another name.`);
      if (error.status !== 400) throw error;
      result.refuse(error, text);
      throw new Error("Not saved: there are mistakes in the text.");
    }
    saved = true;
    sessionStorage.removeItem(drafts);
    if (isList(text) || !name) {
      toast("Jobs saved.");
      return go("#/jobs");
    }
    toast([`${name} saved. `, action({ label: "Run it now", class: "small", scope: "run", act: () => run(name) })]);
    go(jobAddress(name));
  }

  /** resolveConflict handles a change that was saved meanwhile. */
  async function resolveConflict() {
    const theirs = await definitionOf(job).catch((error) => {
      if (error.status !== 404) throw error;
      began = { text: "", version: "" };
      throw new Error(`${job} has been deleted. Save again to recreate it.`);
    });
    const choice = await askWhichVersion(job, began, theirs, field.text());
    if (page.signal.aborted) return;
    if (choice === "theirs") field.replace(theirs.text); // the browser can undo it
    began = theirs;
    saveDraft();
    show(notes);
    result.validate(field.text());
    if (choice === "mine") await save();
    else field.focus();
  }

  subscribe(async (digest) => {
    if (!job || saved || !(digest.more || digest.jobs.includes(job))) return;
    const now = await definitionOf(job).catch(() => null);
    if (!now || page.signal.aborted || saved || now.version === began.version) return;
    if (now.text === began.text) began = now; // it was disabled or enabled, or written as it was
    else show(notes, h("p", { class: "banner amber", role: "status" }, `${job} has changed since you opened it. `, action({ label: "Show", class: "small", scope: "read", act: resolveConflict })));
  }, page.signal);

  const saving = action({ label: "Save", class: "primary", scope: "write", act: save });
  saving.title ||= "Ctrl S";
  const testing = action({ label: "Test run", scope: "write", act() {
    if (isList(field.text())) throw new Error("A test run takes one job, and this text has several.");
    return test.start(field.text());
  } });
  testing.title ||= "Run this text once, without saving it (Ctrl Enter)";
  document.addEventListener("keydown", (event) => {
    const button = event.key === "s" ? saving : event.key === "Enter" ? testing : null;
    if (!(event.ctrlKey || event.metaKey) || !button) return;
    event.preventDefault();
    if (!document.querySelector("dialog[open]")) button.click();
  }, { signal: page.signal });

  if (kept) {
    show(notes, h("p", { class: "banner" }, "These are unsaved changes from before. ", h("button", { class: "small", onclick: () => {
      began = fresh;
      field.replace(fresh.text);
      show(notes);
    } }, "Discard")));
  }
  result.validate(field.text());
  const chosen = page.query.get("template") ?? "";
  return h("div", { class: "edit" },
    h("div", { class: "head" }, h("div", null, h("h1", null, job ? ["Edit ", h("a", { href: jobAddress(job) }, job)] : "New job")),
      h("div", { class: "actions" }, h("a", { class: "button", href: job ? jobAddress(job) : "#/jobs" }, "Cancel"),
        h("button", { type: "button", title: "Compare tomorrow with and without this change; nothing is started", onclick: () => rehearse(field.text()) }, "Rehearse it"), testing, saving)),
    !job && !page.query.has("copy") && !page.query.has("yaml") && h("div", { class: "templates", role: "navigation", "aria-label": "Templates" }, Object.entries(templates).map(([key, [name]]) => h("a", {
      class: "button small", href: `#/new${key && `?template=${key}`}`, "aria-current": key === chosen ? "true" : null }, name))),
    notes,
    h("div", { class: "halves" }, h("div", null, field.node, h("p", { class: "soft keys-line", id: "editor-keys" }, h("kbd", null, "Ctrl S"), " saves, ", h("kbd", null, "Ctrl Enter"), " tests, ", h("kbd", null, "Tab"), " indents, ", h("kbd", null, "Esc"), " ", h("kbd", null, "Tab"), " leaves the editor"), news.node),
      h("div", { class: "aside" }, test.node, result.node)));
}

/**
 * isList says whether a text holds several jobs: as a list, as a map of them, or with --- between.
 * @param {string} text
 */
function isList(text) {
  const lines = text.split("\n").filter((line) => /^[^\s#]/.test(line)); // those that are not indented
  const parts = lines.join("\n").split(/^---.*$/m).filter((part) => part.trim());
  return parts.length > 1 || /^(- |-$|\[|jobs:)/.test(parts[0]?.trim() ?? "");
}

/**
 * draftOf returns the unsaved draft.
 * @param {string} key
 * @returns {Draft | null}
 */
function draftOf(key) {
  try {
    return JSON.parse(sessionStorage.getItem(key) ?? "null");
  } catch {
    return null;
  }
}

/** @typedef {{text: string, version: string}} Definition version: the ETag */

/**
 * definitionOf loads a job in its editable form.
 * @param {string} job
 * @param {AbortSignal} [signal]
 * @returns {Promise<Definition>}
 */
export async function definitionOf(job, signal) {
  const { data, headers } = await request("GET", jobPath(job, "/definition"), { signal });
  return { text: data ?? "", version: headers.get("ETag") ?? "" };
}

/**
 * askWhichVersion shows both versions, and asks which to keep.
 * @param {string} job
 * @param {Definition} began what was edited
 * @param {Definition} theirs
 * @param {string} mine
 * @returns {Promise<"theirs" | "mine" | undefined>} undefined: the user merges them by hand
 */
export async function askWhichVersion(job, began, theirs, mine) {
  const [latest] = await get(jobPath(job, "/versions")).catch(() => []);
  const who = latest?.by && latest.by !== "anonymous" ? latest.by : "Somebody";
  return /** @type {Promise<"theirs" | "mine" | undefined>} */ (openDialog("Conflicting changes", (close) => [
    h("h2", null, who, " has changed ", job, latest && [" ", time(latest.written_at, { ago: true })]),
    h("p", { class: "text" }, "Your changes are not lost. These are both versions:"),
    h("div", { class: "both" },
      h("section", null, h("h3", null, who === "Somebody" ? "Other changes" : who), difference(began.text, theirs.text)),
      h("section", null, h("h3", null, "You"), began.text.trimEnd() === mine.trimEnd() ? h("p", { class: "soft" }, "Nothing.") : difference(began.text, mine))),
    h("footer", null,
      h("button", { type: "button", onclick: () => close("theirs") }, "Discard mine"),
      h("button", { type: "button", onclick: () => close("mine") }, "Overwrite with mine"),
      h("button", { type: "button", class: "primary", autofocus: true, onclick: () => close() }, "Continue editing")),
  ], "conflict"));
}
