// The search dialog for jobs, executions and pages, opened by / or Ctrl-K.

import { get } from "./api.js";
import { openDialog } from "./dialog.js";
import { h, show } from "./dom.js";
import { go } from "./navigation.js";
import { badge, jobAddress } from "./parts.js";

const pages = [
  ["Now", "#/"], ["Jobs", "#/jobs"], ["New job", "#/new"], ["Executions", "#/executions"], ["Failed executions", "#/executions?state=failed,lost"],
  ["Calendar", "#/calendar"], ["New calendar", "#/calendar/new?template=calendar"], ["New pause", "#/calendar/new?template=pause"], ["Rehearse a day", "#/rehearse"], ["Cluster", "#/cluster"],
];

/** typed is the debounce time for typing, in milliseconds. */
const typed = 120;

/** @typedef {{text: string, address: string, hint?: import("./dom.js").Child}} Hit */

let open = false;

export async function find() {
  if (open) return;
  open = true;
  /** @type {Hit[]} */
  let hits = [];
  let chosen = 0;
  const list = h("ul", { id: "hits", role: "listbox", "aria-label": "Found" });
  /** @type {AbortController | null} */
  let asked = null;
  /** @type {number | undefined} */
  let later;
  let answered = ""; // the text that the hits are for
  let hurried = false; // Enter was pressed before they arrived

  await openDialog("Find", (close) => {
    const input = h("input", {
      type: "search", placeholder: "A job, an execution’s number, a page", "aria-label": "Find", role: "combobox", "aria-expanded": "true", "aria-controls": "hits",
      autocomplete: "off", spellcheck: "false", autofocus: true,
      oninput: () => {
        clearTimeout(later);
        hurried = false;
        later = setTimeout(search, typed);
      },
      onkeydown: (/** @type {KeyboardEvent} */ event) => {
        if (event.key === "ArrowDown" || event.key === "ArrowUp") {
          event.preventDefault();
          chosen = (chosen + (event.key === "ArrowDown" ? 1 : hits.length - 1)) % Math.max(1, hits.length);
          draw();
        } else if (event.key === "Enter") {
          event.preventDefault();
          if (answered === input.value.trim()) {
            if (hits[chosen]) take(hits[chosen]);
            return;
          }
          hurried = true;
          clearTimeout(later);
          search();
        }
      },
    });
    /** @param {Hit} hit */
    const take = (hit) => {
      close();
      go(hit.address);
    };
    const draw = () => {
      show(list, hits.map((hit, i) => h("li", { role: "option", id: `hit-${i}`, "aria-selected": i === chosen ? "true" : "false", onclick: () => take(hit) }, h("span", null, hit.text), hit.hint)));
      if (!hits.length && input.value) show(list, h("li", { class: "soft" }, "No job has this in its name, owner or command."));
      input.setAttribute("aria-activedescendant", hits.length ? `hit-${chosen}` : "");
      list.children[chosen]?.scrollIntoView({ block: "nearest" });
    };
    const search = async () => {
      const text = input.value.trim();
      const lower = text.toLowerCase();
      asked?.abort();
      const mine = (asked = new AbortController());
      hits = pages.filter(([name]) => name.toLowerCase().includes(lower)).map(([name, address]) => ({ text: name, address }));
      if (/^\d+(\.\d+)?$/.test(text)) hits.unshift({ text: `Execution ${text}`, address: `#/executions/${text}` });
      chosen = 0;
      draw();
      if (text) await searchJobs(text, mine.signal);
      if (mine !== asked) return;
      answered = text;
      if (hurried && hits[0]) take(hits[0]);
      hurried = false;
    };
    /** @param {string} text @param {AbortSignal} signal */
    const searchJobs = async (text, signal) => {
      try {
        /** @type {import("../api").Job[]} */
        const jobs = await get("v1/jobs", { search: text, fields: "name,displayname,status,disabled", _end: 100 }, signal);
        const lower = text.toLowerCase();
        const far = (/** @type {string} */ name) => (name === lower ? 0 : name.startsWith(lower) ? 1 : name.includes(lower) ? 2 : 3);
        jobs.sort((a, b) => far(a.name.toLowerCase()) - far(b.name.toLowerCase()));
        hits = [...jobs.slice(0, 12).map((job) => ({
          text: job.displayname && job.displayname !== job.name ? `${job.displayname} · ${job.name}` : job.name, address: jobAddress(job.name),
          hint: job.disabled ? badge("disabled") : job.status === "failed" ? badge("failed") : null,
        })), ...hits];
        draw();
      } catch {
        // pages can still be found
      }
    };
    search();
    return [input, list];
  }, "find");
  open = false;
}
