// Importing files of holidays into a new calendar, or into one that exists.

import {get, pathOf, request} from "../api.js";
import {h} from "../dom.js";
import {ask, labelled, mistakes, segments} from "../form.js";
import {team} from "../navigation.js";
import {jobTable, time, undoable, withoutFields} from "../parts.js";
import {may, me} from "../state.js";
import {digits, instant, plural} from "../time.js";

/** @typedef {import("../../api").ImportedCalendar} Imported */
/** @typedef {import("../../api").NamedView} NamedView */

/** mostFiles is enough for a file for each year of a decade. Each is a request. */
const mostFiles = 10;

/** importCalendar asks for files, shows what they hold and which due times they move, and saves the calendar. */
export async function importCalendar() {
  /** @type {NamedView[]} */
  let stored = await get("v1/calendars");
  const text = (/** @type {string} */ placeholder) =>
    h("input", { placeholder, autocomplete: "off", autocapitalize: "none", spellcheck: "false" });
  const files = h("input",
    { type: "file", required: true, multiple: true, autofocus: true, accept: ".ics,.ical,.json,.csv,.tsv,.txt" });
  const [name, region, except, only] =
    ["holidays", "such as DE-BY", "title words, comma-separated", "title words, comma-separated"].map(text);
  name.setAttribute("list", "calendar-names");
  const scopes = [...(may("write", "*") ? [""] : []), ...me.scopes.filter((scope) => may("write", scope))];
  const scope =
    h("select", null, scopes.map((value) => h("option", { value, selected: value === team() }, value || "all scopes")));
  const scopeField = labelled("Scope", scope);
  const merge = segments("This calendar exists", [["add", "Add to its dates"], ["replace", "Replace its dates"]]);

  /**
   * @type {Map<string, Imported[]>} the latest conversion by its options, so that typing a name does not send the
   *   files again
   */
  const converted = new Map();
  async function convert() {
    const chosen = [...files.files ?? []];
    if (chosen.length > mostFiles) {
      throw new Error(`You chose ${chosen.length} files. Choose at most ${mostFiles} at once.`);
    }
    const words = (/** @type {string} */ key, /** @type {HTMLInputElement} */ field) =>
      field.value.split(",").map((word) => [key, word.trim()]);
    const options = [["region", region.value.trim()], ...words("except", except), ...words("only", only)];
    const key = JSON.stringify([options, chosen.map((file) => [file.name, file.size, file.lastModified])]);
    const all = converted.get(key)
      ?? await Promise.all(chosen.map(async (file) => (await request("POST", "v1/calendars:convert", {
           query: new URLSearchParams([["file", file.name], ...options]),
           body: file
         })).data));
    converted.clear();
    converted.set(key, all);
    return /** @type {Imported[]} */ (all);
  }

  /** draft returns the calendar that would be saved, the one that it replaces, and what the files say. */
  async function draft() {
    const all = await convert();
    name.placeholder = all[0].definition.calendar || "holidays";
    const calendar = name.value.trim() || name.placeholder;
    const former = stored.find((view) => view.name === calendar);
    arrange(former);
    const kept = (merge.value === "add" && former?.definition.dates) || [];
    const definition = {
      calendar,
      scope: former ? former.definition.scope : scope.value,
      description: former?.definition.description || all[0].definition.description,
      dates: union(kept, all.flatMap((one) => one.definition.dates ?? [])),
    };
    return { all, former, definition };
  }

  /** @param {NamedView} [former] */
  function arrange(former) {
    merge.node.hidden = !former;
    scopeField.hidden = Boolean(former) || scopes.length < 2;
  }

  async function preview() {
    const { all, former, definition } = await draft();
    const { data } =
      await request("PUT", pathOf("calendar", definition.calendar), { query: { dry_run: true }, body: definition });
    return h("div", { class: "import-effect" }, effect(data, definition.dates, former),
      all.map((one, i) => found(one, files.files?.[i].name ?? "")));
  }

  async function save() {
    const { former, definition } = await draft();
    const path = pathOf("calendar", definition.calendar);
    try {
      await request("PUT", path,
        { body: definition, headers: former ? { "If-Match": `"${former.version}"` } : { "If-None-Match": "*" } });
    } catch (error) {
      if (/** @type {any} */ (error).status !== 412) throw error;
      stored = await get("v1/calendars");
      await draft();
      throw new Error(`Not saved: somebody has changed ` +
        `${definition.calendar} meanwhile. Import again to apply the files to their version.`);
    }
    const { version } = await get(path);
    undoable(`${definition.calendar} is saved.`, async () => {
      await request(former ? "PUT" : "DELETE", path,
        { body: former?.definition, headers: { "If-Match": `"${version}"` } }); // a later edit stays
      return `${definition.calendar} is ${former ? "restored" : "deleted"}.`;
    });
  }

  arrange();
  return ask("Import holidays",
    h(
      "div",
      { class: "import-form" },
      labelled("Files: iCalendar, JSON or CSV", files),
      h("div", { class: "pair" }, labelled("Calendar", name), scopeField),
      h("datalist", { id: "calendar-names" }, stored.map((view) => h("option", { value: view.name }))),
      merge.node,
      h("details", null, h("summary", null, "Filter the holidays"),
        h("div", { class: "import-form" }, labelled("Region", region), labelled("Except", except),
          labelled("Only", only))),
      ),
    { does: "Import", preview, act: save });
}

/**
 * union adds entries to others, except those whose dates are already there under whatever name.
 * @param {string[]} kept
 * @param {string[]} imported
 */
function union(kept, imported) {
  const datesOf = (/** @type {string} */ entry) => entry.split(" ")[0];
  const seen = new Set(kept.map(datesOf));
  return [...kept, ...imported.filter((entry) => !seen.has(datesOf(entry)) && seen.add(datesOf(entry)))];
}

/**
 * effect says how a calendar changes, and which due times that moves.
 * @param {import("../../api").Change} change
 * @param {string[]} dates
 * @param {NamedView} [former]
 */
function effect(change, dates, former) {
  const { name, moves = [], all_moves: moved = 0 } = change;
  const [before, after] = [new Set(former?.definition.dates), new Set(dates)];
  const [added, removed] =
    [dates.filter((entry) => !before.has(entry)), [...before].filter((entry) => !after.has(entry))];
  const entries = (/** @type {string[]} */ some) => plural(some.length, "entry", "entries");
  const at = (/** @type {string | undefined} */ due) => time(due, { seconds: false, none: "never" });
  return [
    added.length + removed.length === 0
      ? h("p", null, h("b", null, `${name} already has these dates.`))
      : folded(
          h("b", null,
            former
              ? `Adds ${entries(added)} to ${name}${removed.length ? `, and removes ${digits(removed.length)}` : ""}.`
                                                                   : `Creates ${name} with ${entries(added)}.`),
          [...removed.map((entry) => h("del", null, entry)), ...added]),
    moved > 0
      && h("details", null, h("summary", null, `Moves due times of ${plural(moved, "job")}.`),
                                                             jobTable(
          ["Job", "Was due", "Will be due"], moves.map((move) => [move.job, at(move.before), at(move.after)]), moved)),
                                                         mistakes(
      [
        ...withoutFields(change),
        ...moves.filter((move) => instant(move.past))
          .map((move) => [`${move.job} would have been due at `, at(move.past),
                 ". That time has passed, so the job does not run for it."])
                                                           ],
      "odd"),
                                                       ];
}

/**
 * found counts the days of a file, and lists what was left out of it.
 * @param {Imported} imported
 * @param {string} file
 */
const found = ({ years, notes, all_notes: all },
  file) => [h("p", null, `Days in ${file}: ${years.map(({ year, days }) => `${days} in ${year}`).join(", ")}.`),
  all > 0
    && folded(`${plural(all, "entry was", "entries were")} left out, or may not be a day off.`,
      [...notes, all > notes.length && `and ${plural(all - notes.length, "more", "more")}`])];

/**
 * @param {import("../dom.js").Child} summary
 * @param {import("../dom.js").Child[]} lines
 */
const folded = (summary, lines) => h("details", null, h("summary", null, summary),
  h("ul", { class: "moved", tabindex: -1 }, lines.map((line) => line && h("li", null, line))));
