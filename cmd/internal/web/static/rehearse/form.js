// The rehearsal form: a day, and the changes and failures to simulate.

import {get, jobPath} from "../api.js";
import {addDays, hourOf, midnight} from "../days.js";
import {seconds} from "../defaults.js";
import {toast} from "../dialog.js";
import {h} from "../dom.js";
import {editor} from "../edit/editor.js";
import {labelled} from "../form.js";
import {fields, hour, zone} from "../time.js";

/** @typedef {import("../../api").Member} Member */

/** changes is where the text of changed jobs is kept while the tab is open. */
const changes = "orrery.rehearsal";

/** kinds are the events that can hit members, with their API names and labels. */
const kinds = [
  ["power-loss", "power loss"],
  ["partition", "cut off from the others"],
  ["pause", "agent hangs"],
  ["crash", "agent is down, jobs keep running"],
  ["rolling-restart", "agents restart one by one"],
  ["leave", "leaves and comes back"],
  ["slow-runs", "jobs take 3 times as long"],
];

/** begins is true if a rehearsal should start as soon as the page opens. */
let begins = false;

/**
 * rehearse opens the page with changed jobs, and starts a rehearsal.
 * @param {string} text their definitions
 */
export function rehearse(text) {
  sessionStorage.setItem(changes, text);
  begins = true;
  location.hash = "#/rehearse";
}

/**
 * form creates the form.
 * @param {object} o
 * @param {URLSearchParams} o.query
 * @param {Member[]} o.members
 * @param {import("../../api").Defaults} o.defaults
 * @param {import("../navigation.js").Page["setQuery"]} o.setQuery
 * @param {AbortSignal} o.signal of the page
 * @param {() => void} o.submit starts the rehearsal
 */
export function form({query, members, defaults, setQuery, submit, signal}) {
  const inZone = zone.of();
  const names = members.filter((m) => m.statusText !== "left").map((m) => m.Name).sort();
  const without = new Set((query.get("without") ?? "").split(",").filter((name) => names.includes(name)));
  const kept = sessionStorage.getItem(changes) ?? "";

  /** @param {string} name @param {string} value @param {Record<string, unknown>} props */
  const input = (name, value, props) => h("input", { name, value: query.get(name) ?? value, required: true, ...props });
  const day = input("day", addDays(fields(Date.now(), inZone).date, 1), { type: "date" });
  const from = input("from", "00:00", { type: "time" });
  const hours = input("hours", "24", { type: "number", min: 1, max: 168 });
  const takes = input("takes", String(seconds(defaults.rehearsal_takes) / 60), { type: "number", min: 1, max: 10_000 });
  const fails = h("select", { name: "fails" }, [
    ["", "nobody"], ["leader", "the leader"], ["all", "all members"], ...names.map((name) => [name, name])
  ].map(([value, text]) => h("option", { value, selected: value === (query.get("fails") ?? "") }, text)));
  const kind = h("select", { name: "kind", onchange: () => lasting() },
    kinds.map(([value, text]) => h("option", { value, selected: value === query.get("kind") }, text)));
  const at = input("at", "02:00", { type: "time" });
  const lasts = input("lasts", "30", { type: "number", min: 1, max: 10_000 });
  const lasting = () => {
    lasts.disabled = kind.value === "rolling-restart";
  }; // each agent is down for seconds
  lasting();
  const text = editor({ signal, text: kept, typed: (now) => sessionStorage.setItem(changes, now) });
  const add = h("input", {
    type: "search",
    placeholder: "Name of a job",
    "aria-label": "Add the definition of a job",
    autocomplete: "off",
    spellcheck: "false",
    onkeydown: async (/** @type {KeyboardEvent} */ event) => {
      if (event.key !== "Enter") return;
      event.preventDefault();
      try {
        const definition = await get(jobPath(add.value.trim(), "/definition"), { keys: "orrery" });
        text.replace(text.text().trim() ? `${text.text().trimEnd()}\n---\n${definition}` : definition);
        add.value = "";
      } catch (error) {
        toast(/** @type {Error} */ (error).message, "bad");
      }
    }
  });
  const files = h("input", {
    type: "file",
    multiple: true,
    accept: ".yml,.yaml,.json",
    "aria-label": "Add files with definitions",
    onchange: async () => {
      const all = await Promise.all([...files.files ?? []].map((file) => file.text()));
      text.replace([text.text(), ...all].filter((one) => one.trim()).map((one) => one.trimEnd()).join("\n---\n"));
      files.value = "";
    }
  });

  const button = h("button", { class: "primary" }, "Run the rehearsal");
  const node = h("form", {
    class: "panel framed wish",
    onsubmit: (/** @type {Event} */ event) => {
      event.preventDefault();
      setQuery({
        day: day.value,
        from: from.value,
        hours: hours.value,
        takes: takes.value,
        without: [...without].join(","),
        fails: fails.value,
        kind: fails.value && kind.value,
        at: fails.value && at.value,
        lasts: fails.value && lasts.value
      });
      submit();
    }
  },
    h("div", { class: "body" },
      h("div", { class: "bar" }, labelled("Day", day), labelled("From", from), labelled("Hours", hours),
        labelled("Duration of jobs that never ran (min)", takes), button),
      h("details", { open: without.size > 0 || Boolean(fails.value) },
        h("summary", null, "What if members fail or are taken away?"),
        h("fieldset", null, h("legend", null, "Without these members"),
          names.map((name) => h("label", null, h("input", {
            type: "checkbox",
            checked: without.has(name),
            onchange: (/** @type {Event} */ event) => {
              if (/** @type {HTMLInputElement} */ (event.target).checked) without.add(name);
              else without.delete(name);
            },
          }),
                      name))),
        h("div", { class: "bar" }, labelled("Which member", fails), labelled("What happens", kind), labelled("At", at),
          labelled("Duration (min)", lasts))),
      h("details", { open: kept.trim() !== "" }, h("summary", null, "What if jobs change?"),
        h("p", { class: "soft", id: "editor-keys" },
          "Changed or new jobs, calendars and pauses as YAML. The rehearsal compares the day with and without them. ",
          h("kbd", null, "Esc"), " ", h("kbd", null, "Tab"), " leaves the editor."),
        text.node,
        h("div", { class: "bar" }, labelled("Add a job (press Enter)", add), labelled("Add files", files)))));

  const begin = begins;
  begins = false;
  return {
    node,
    begins: begin,
    mark: text.mark,
    show: text.show,
    focus: () => button.focus(),
    /** order returns the API request. */
    order() {
      const [shown, minutes] = from.value.split(":").map(Number);
      /** @param {string} date */
      const start = (date) => new Date(
        (hourOf(date, shown, inZone) ?? hourOf(date, shown + 1, inZone) ?? [midnight(date, inZone)])[0].getTime()
        + minutes * 60_000);
      const begin = start(day.value);
      const long = Number(hours.value);
      const end = long % 24
        ? new Date(begin.getTime() + long * hour)
        : start(addDays(day.value, long / 24)); // some days have 23 hours
      return {
        query: {
          from: begin.toISOString(),
          to: end.toISOString(),
          timezone: inZone,
          without: [...without].join(","),
          takes: `${takes.value}m`,
          fault: fails.value &&
            [
              at.value, kind.value, fails.value, kind.value === "slow-runs" && "x3",
              !lasts.disabled && `for ${lasts.value}m`
            ].filter(Boolean)
              .join(" "),
        },
        text: text.text().trim() && text.text(),
        what: fails.value && !without.size && !text.text().trim() ? "failure" : "change",
      };
    },
  };
}
