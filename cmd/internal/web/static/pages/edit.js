// The editor of jobs, calendars, pauses, resources and scopes: saving, deleting, and resolving conflicts.

import {run} from "../actions.js";
import {get, pathOf, Problem, request} from "../api.js";
import {confirm, openDialog, toast} from "../dialog.js";
import {difference} from "../diff.js";
import {h, show} from "../dom.js";
import {editor} from "../edit/editor.js";
import {preview} from "../edit/preview.js";
import {templates} from "../edit/templates.js";
import {testRun} from "../edit/test.js";
import {readOnly} from "../edit/view.js";
import {subscribe} from "../live.js";
import {go, stays, team} from "../navigation.js";
import {notifyBoxes} from "../notifications.js";
import {action, empty, jobAddress, newAddress, sections, time} from "../parts.js";
import {rehearse} from "../rehearse/form.js";
import {identified, may} from "../state.js";

/** @typedef {{text: string, began: Definition}} Draft */
/** @typedef {{kind: string, name: string}} Subject what is edited; a new one has no name */

const kinds = Object.keys(sections);

/** @param {import("../navigation.js").Page} page */
export async function open(page) {
  const kind =
    kinds.find((one) => page.params[one]) ?? subjectOf(templates[page.query.get("template") ?? ""]?.[1] ?? "").kind;
  const subject = { kind, name: page.params[kind] ?? "" };
  page.title(subject.name ? `Edit ${subject.name}` : `New ${kind}`);
  /** @type {Definition} */
  let began;
  /** @type {import("../../api").NamedView | false} */
  let view;
  try {
    [began, view] = await Promise.all([
      initialText(subject, page.query, page.signal),
      kind !== "job" && subject.name !== "" && get(pathOf(kind, subject.name), null, page.signal), identified
    ]);
  } catch (error) {
    if (!(error instanceof Problem) || error.status !== 404) throw error;
    return {
      node: h("div", null, h("h1", null, subject.name || page.query.get("copy")),
        empty(`There is no ${kind} with this name.`, h("a", { href: newAddress(kind) }, "Create one")))
    };
  }
  const needed = needs(subject, view ? view.definition.scope || "*" : undefined);
  if (!view || may(needed.role, needed.scope)) return { node: form(page, subject, began) };
  page.title(subject.name);
  return { node: readOnly(view, began.text, needed) };
}

/** home is the page that shows a definition, or lists those of its kind. */
const home = (/** @type {Subject} */ { kind, name }) =>
  (kind === "job" && name ? jobAddress(name) : `#/${sections[kind]}`);

/**
 * needs returns the role that saving takes. Without a name, it is also that of deleting.
 * @param {Subject} subject
 * @param {string} [scope] to which it belongs, if that is known
 * @returns {{role: import("../state.js").Role, scope?: string}}
 */
const needs = ({ kind, name }, scope) =>
  (kind === "scope" ? { role: "admin", scope: name || "*" } : { role: "write", scope });

/**
 * subjectOf reads what a text defines. Without a name, it is taken for a job.
 * @param {string} text
 * @returns {Subject}
 */
function subjectOf(text) {
  for (const kind of kinds) {
    const key = kind === "job" ? "name" : kind;
    const name = new RegExp(String.raw`^(?:${key}|[\s{,]*"${key}"):\s*["']?([^\s"',#]+)`, "m").exec(text)?.[1];
    if (name && !(kind === "scope" && /^(schedule|command|executor|needs|jobs):/m.test(text))) {
      return { kind, name }; // else it is a job's scope
    }
  }
  return { kind: "job", name: "" };
}

/**
 * initialText returns the text that the editor opens with.
 * @param {Subject} subject
 * @param {URLSearchParams} query
 * @param {AbortSignal} signal
 * @returns {Promise<Definition>}
 */
async function initialText(subject, query, signal) {
  if (subject.name) return definitionOf(subject, signal);
  const copied = query.get("copy");
  if (copied) {
    return {
      text:
        (await definitionOf({ kind: "job", name: copied }, signal)).text.replace(/^name:.*$/m, `name: ${copied}-copy`),
      version: ""
    };
  }
  const [, text] = templates[query.get("template") ?? ""] ?? templates[""];
  const scoped = team() ? text.replace(/^(name|calendar|pause):.*\n/, (first) => `${first}scope: ${team()}\n`) : text;
  return { text: query.get("yaml") ?? scoped.replace("JOB", query.get("job") ?? "JOB"), version: "" };
}

/**
 * @param {import("../navigation.js").Page} page
 * @param {Subject} subject
 * @param {Definition} began the loaded definition, whose version a save must match
 */
function form(page, subject, began) {
  const isJob = subject.kind === "job";
  const address = location.hash;
  const drafts = `orrery.draft.${address}`;
  const kept = draftOf(drafts);
  const fresh = began;
  if (kept) began = kept.began;
  let saved = false;
  const notes = h("div", { class: "meanwhile" });

  const field = editor({
    signal: page.signal,
    text: kept?.text ?? began.text,
    typed(text) {
      result.typed(text);
      test.typed(text);
      news.read(text, !isList(text));
      saveDraft();
    }
  });
  /** @param {(text: string) => string} change */
  const write = (change) => field.replace(change(field.text()));
  const news = notifyBoxes(write);
  news.read(field.text(), !isList(field.text()));
  const stayed = stays();
  const result = preview({
    signal: page.signal,
    subject,
    go: field.show,
    mark: field.mark,
    write,
    planned: (changes, text) => text === field.text() && news.planned(changes, text)
  });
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
    if (dirty()) {
      toast([
        "You have unsaved changes. They are kept while this tab is open. ",
        h("a", { href: address }, "Continue editing")
      ]);
    }
  });

  /** save writes the text. It replaces only the version that was loaded. */
  async function save() {
    const text = field.text();
    const { kind, name } = subjectOf(text);
    const replaces = kind === subject.kind && name === subject.name && began.version;
    try {
      if (isList(text)) {
        await request("POST", "v1/jobs:apply", { body: text, headers: { "Content-Type": "text/yaml" } });
      } else if (replaces) {
        await request("PUT", pathOf(kind, name),
          { body: text, headers: { "Content-Type": "text/yaml", "If-Match": began.version } });
      } else {
        await request(name ? "PUT" : "POST", name ? pathOf(kind, name) : "v1/jobs",
          { body: text, headers: { "Content-Type": "text/yaml", "If-None-Match": "*" } });
      }
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      if (error.status === 412 && replaces) return resolveConflict();
      if (error.status === 412) throw new Error(`A ${kind} named ${name} already exists. Choose another name.`);
      if (error.status !== 400) throw error;
      result.refuse(error, text);
      throw new Error("Not saved: the definition has mistakes.");
    }
    if (isList(text) || !name) return leave("Saved.", { kind, name: "" });
    leave(
      [
        `${name} saved. `,
        kind === "job" && action({ label: "Run it now", class: "small", role: "run", act: () => run(name) })
      ],
      { kind, name });
  }

  async function remove() {
    if (!(await confirm(`Delete ${subject.name}?`,
          [
            "All its versions are deleted too.",
            subject.kind === "pause" && " To choose what happens to missed due times, first end the pause with Resume."
          ],
          "Delete", { danger: true }))) {
      return;
    }
    await request("DELETE", pathOf(subject.kind, subject.name));
    leave(`${subject.name} deleted.`, subject);
  }

  /**
   * leave drops the draft, reports what was done, and opens the page that shows it.
   * @param {import("../dom.js").Child} message
   * @param {Subject} changed
   */
  function leave(message, changed) {
    saved = true;
    sessionStorage.removeItem(drafts);
    toast(message);
    if (stayed()) go(home(changed));
  }

  /** resolveConflict handles a change that was saved meanwhile. */
  async function resolveConflict() {
    const theirs = await definitionOf(subject).catch((error) => {
      if (error.status !== 404) throw error;
      began = { text: "", version: "" };
      throw new Error(`${subject.name} has been deleted. Save again to recreate it.`);
    });
    const choice = await askWhichVersion(subject, began, theirs, field.text());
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
    if (!subject.name || saved || !(digest.more || (isJob ? digest.jobs.includes(subject.name) : digest.cluster))) {
      return;
    }
    const now = await definitionOf(subject).catch(() => null);
    if (!now || page.signal.aborted || saved || now.version === began.version) return;
    if (now.text === began.text) {
      began = now; // it was disabled or enabled, or written as it was
    } else {
      show(notes,
        h("p", { class: "banner amber", role: "status" }, `${subject.name} has changed since you opened it. `,
          action({ label: "Show", class: "small", role: "read", act: resolveConflict })));
    }
  }, page.signal);

  const saving = action({ label: "Save", class: "primary", ...needs(subject), act: save });
  saving.title ||= "Ctrl S";
  const testing = action({
    label: "Test run",
    role: "write",
    act() {
      if (isList(field.text())) throw new Error("A test run takes one job, and this text has several.");
      return test.start(field.text());
    }
  });
  testing.title ||= "Run this job once, without saving it (Ctrl Enter)";
  document.addEventListener("keydown", (event) => {
    const button = event.key === "s" ? saving : event.key === "Enter" && isJob ? testing : null;
    if (!(event.ctrlKey || event.metaKey) || !button) return;
    event.preventDefault();
    if (!document.querySelector("dialog[open]")) button.click();
  }, { signal: page.signal });

  if (kept) {
    show(notes,
      h("p", { class: "banner" }, "Your earlier unsaved changes were restored. ",
        h("button", {
          class: "small",
          onclick: () => {
            began = fresh;
            field.replace(fresh.text);
            show(notes);
          }
        },
          "Discard")));
  }
  result.validate(field.text());
  requestAnimationFrame(() => document.querySelector(".templates [aria-current]")?.scrollIntoView({
    block: "nearest",
    inline: "center"
  })); // a phone shows only some
  const chosen = page.query.get("template") ?? "";
  return h("div", { class: "edit" },
    h("div", { class: "head" },
      h("div", null,
        h("h1", null, subject.name ? ["Edit ", h("a", { href: home(subject) }, subject.name)] : `New ${subject.kind}`)),
      h("div", { class: "actions" }, h("a", { class: "button", href: home(subject) }, "Cancel"),
        subject.kind !== "scope"
          && h("button", {
               type: "button",
               title: "Compare tomorrow with and without this change; nothing is started",
               onclick: () => rehearse(field.text())
             },
            "Rehearse it"),
        isJob ? testing
              : subject.name && (subject.kind !== "scope" || may("admin", "*"))
            && action({ label: "Delete", class: "danger", ...needs({...subject, name: "" }), act: remove }),
        saving)),
    !subject.name && !page.query.has("copy") && !page.query.has("yaml")
      && h("div", { class: "templates", role: "navigation", "aria-label": "Templates" },
        Object.entries(templates).map(([key, [name, text]]) => sections[subjectOf(text).kind] === sections[subject.kind]
            && h("a", {
                 class: "button small",
                 href: newAddress(subject.kind, key),
                 "aria-current": key === chosen ? "true" : null
               },
              name))),
    notes,
    h("div", { class: "halves" },
      h("div", null, field.node,
        h("p", { class: "soft keys-line", id: "editor-keys" }, h("kbd", null, "Ctrl Space"), " suggests, ",
          h("kbd", null, "Ctrl S"), " saves, ", isJob && [h("kbd", null, "Ctrl Enter"), " tests, "],
          h("kbd", null, "Tab"), " indents, ", h("kbd", null, "Esc"), " ", h("kbd", null, "Tab"), " leaves the editor"),
        isJob && news.node),
      h("div", { class: "aside" }, test.node, result.node)));
}

/**
 * isList says whether a text holds several definitions: as a list, as a map of them, or with --- between.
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
 * definitionOf loads a definition in its editable form.
 * @param {Subject} subject
 * @param {AbortSignal} [signal]
 * @returns {Promise<Definition>}
 */
async function definitionOf({ kind, name }, signal) {
  const { data, headers } =
    await request("GET", pathOf(kind, name, "/definition"), { query: { keys: "orrery" }, signal });
  return { text: data ?? "", version: headers.get("ETag") ?? "" };
}

/**
 * askWhichVersion shows both versions, and asks which to keep.
 * @param {Subject} subject
 * @param {Definition} began what was edited
 * @param {Definition} theirs
 * @param {string} mine
 * @returns {Promise<"theirs" | "mine" | undefined>} undefined: the user merges them by hand
 */
async function askWhichVersion({ kind, name }, began, theirs, mine) {
  const [latest] = await get(pathOf(kind, name, "/versions")).catch(() => []);
  const who = latest?.by && latest.by !== "anonymous" ? latest.by : "Somebody";
  return /** @type {Promise<"theirs" | "mine" | undefined>} */ (openDialog("Conflicting changes",
    (close) => [h("h2", null, who, " has changed ", name, latest && [" ", time(latest.written_at, { ago: true })]),
      h("p", { class: "text" }, "Your changes are not lost. These are both versions:"),
      h("div", { class: "both" },
        h("section", null, h("h3", null, who === "Somebody" ? "Other changes" : who),
          difference(began.text, theirs.text)),
        h("section", null, h("h3", null, "You"),
          began.text.trimEnd() === mine.trimEnd() ? h("p", { class: "soft" }, "No changes.")
                                                  : difference(began.text, mine))),
      h("footer", null, h("button", { type: "button", onclick: () => close("theirs") }, "Discard mine"),
        h("button", { type: "button", onclick: () => close("mine") }, "Overwrite with mine"),
        h("button", { type: "button", class: "primary", autofocus: true, onclick: () => close() },
          "Continue editing"))],
    "conflict"));
}
