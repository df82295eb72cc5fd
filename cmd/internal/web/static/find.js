// The search dialog, opened by / or Ctrl-K. What it finds is in find/sources.js.

import {openDialog} from "./dialog.js";
import {h, show} from "./dom.js";

/** typed is the debounce time for typing, in milliseconds. */
const typed = 120;

/** @typedef {import("./find/sources.js").Hit} Hit */

let open = false;

export async function find() {
  if (open) return;
  open = true;
  const closed = new AbortController();
  const searching = import("./find/sources.js").then(({ searcher }) => searcher(closed.signal));
  /** @type {Hit[]} */
  let hits = [];
  let chosen = 0;
  const list = h("ul", { id: "hits", role: "listbox", "aria-label": "Found" });
  const notes = h("div", { class: "caveats soft", role: "status" });
  /** @type {AbortController | null} */
  let asked = null;
  /** @type {number | undefined} */
  let later;
  /** @type {string | null} the text that the hits are for */
  let answered = null;
  let hurried = false; // Enter was pressed before they arrived

  await openDialog("Find", (close) => {
    const input = h("input", {
      type: "search",
      placeholder: "Name, description, key or number",
      "aria-label": "Find",
      role: "combobox",
      "aria-expanded": "true",
      "aria-controls": "hits",
      autocomplete: "off",
      spellcheck: "false",
      autofocus: true,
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
      location.assign(hit.address);
    };
    const draw = () => {
      show(list,
        hits.map((hit, i) => h("li", {
          role: "option",
          id: `hit-${i}`,
          "aria-selected": i === chosen ? "true" : "false",
          onclick: () => take(hit)
        },
                   h("div", null, h("span", null, hit.text), hit.about && h("p", { class: "soft" }, hit.about)),
                   hit.hint, h("span", { class: "kind soft" }, hit.kind))));
      input.setAttribute("aria-activedescendant", hits.length ? `hit-${chosen}` : "");
      list.children[chosen]?.scrollIntoView({ block: "nearest" });
    };
    const search = async () => {
      const text = input.value.trim();
      asked?.abort();
      const mine = new AbortController();
      asked = mine;
      const found = await searching.then((all) => all(text, mine.signal),
        () => ({ hits: [], notes: ["The search could not be loaded. Reload the page."] }));
      if (mine !== asked || closed.signal.aborted) return;
      [hits, chosen, answered] = [found.hits, 0, text];
      show(notes, found.notes.map((note) => h("p", null, note)));
      draw();
      if (hurried && hits[0]) take(hits[0]);
      hurried = false;
    };
    search();
    return [input, list, notes];
  }, "find");
  clearTimeout(later);
  closed.abort();
  open = false;
}
