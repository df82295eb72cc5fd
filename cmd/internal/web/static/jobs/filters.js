// The filters of the job list. They live in the URL's query, under the API's names.

import {openDialog} from "../dialog.js";
import {h} from "../dom.js";

/** @typedef {import("../navigation.js").Page} Page */

/** typed is the debounce time for typing, in milliseconds. */
const typed = 150;

/** switches are the filters that are on or off. */
const switches = /** @type {[string, string, string][]} */ ([
  ["Needs attention", "status", "attention"],
  ["Failed", "status", "failed"],
  ["Running", "running", "true"],
  ["Never ran", "status", "untriggered"],
  ["Disabled", "disabled", "true"],
]);

/** known reports whether a query parameter is a filter. */
const known = (/** @type {string} */ name) =>
  /^(search|status|disabled|running|owner|executor|(labels|metadata)\[.+\])$/.test(name);

/**
 * filterOf returns the filters of a query.
 * @param {URLSearchParams} query
 */
export const filterOf = (query) => new URLSearchParams([...query].filter(([name, value]) => value && known(name)));

/**
 * filters is the bar above a list.
 * @param {Page} page
 * @param {URLSearchParams} query
 */
export function filters(page, query) {
  const chips = [...filterOf(query)].filter(
    ([name, value]) => name !== "search" && !switches.some(([, field, on]) => field === name && on === value));
  return [
    h("input", {
      type: "search",
      class: "grow",
      "aria-label": "Search jobs",
      placeholder: "Name, owner or command",
      value: query.get("search") ?? "",
      spellcheck: "false",
      autocomplete: "off",
      oninput: (/** @type {Event} */ event) => later(page, /** @type {HTMLInputElement} */ (event.target)),
    }),
    h("div", { class: "switches", role: "group", "aria-label": "State" },
      switches.map(([text, name, value]) => h("button", {
        type: "button",
        "aria-pressed": query.get(name) === value ? "true" : "false",
        onclick: () => page.setQuery({ [name]: query.get(name) === value ? null : value }, { push: true }),
      },
                     text)),
      h("button", { type: "button", class: "plain", onclick: () => more(page, query) }, "More…")),
    chips.length > 0
      && h("div", { class: "chips" },
        chips.map(
          ([name, value]) => h("button", {
            type: "button",
            class: "small",
            "data-key": name,
            "aria-label": `Remove filter ${title(name)} ${value}`,
            onclick: () => page.setQuery({ [name]: null }, { push: true }),
          },
            h("span", { class: "soft" }, title(name)), value, h("span", { "aria-hidden": "true" }, "×")))),
  ];
}

/** @type {number | undefined} */
let waits;

/**
 * @param {Page} page
 * @param {HTMLInputElement} input
 */
function later(page, input) {
  clearTimeout(waits);
  waits = setTimeout(() => page.signal.aborted || page.setQuery({ search: input.value.trim() }), typed);
}

/** @param {string} name */
const title = (name) => name.replace(/^labels\[(.*)\]$/, "$1 =").replace(/^metadata\[(.*)\]$/, "metadata $1 =");

/**
 * more opens a dialog with the less common filters.
 * @param {Page} page
 * @param {URLSearchParams} query
 */
async function more(page, query) {
  const field = (/** @type {string} */ text, /** @type {string} */ name, /** @type {string} */ placeholder) => h(
    "label", { class: "field" }, h("span", null, text),
    h("input", { name, placeholder, value: query.get(name) ?? "", spellcheck: "false" }));
  const given = await openDialog("Filter jobs",
    (close) => h("form", {
      class: "fields",
      onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault();
        close(new FormData(/** @type {HTMLFormElement} */ (event.target)));
      },
    },
      h("h2", null, "Filter jobs"), field("Owner", "owner", "exact name"), field("Executor", "executor", "shell"),
      field("Label", "labels", "team=payments"),
      h("footer", null, h("button", { type: "button", onclick: () => close() }, "Cancel"),
        h("button", { type: "submit", class: "primary" }, "Filter"))));
  if (!(given instanceof FormData)) return;
  /** @type {Record<string, string>} */
  const changes = {};
  for (const [name, value] of given) {
    const [key, ...rest] = String(value).trim().split("=");
    if (name === "owner" || name === "executor") changes[name] = String(value).trim();
    else if (key) changes[`${name}[${key.trim()}]`] = rest.join("=").trim();
  }
  page.setQuery(changes, { push: true });
}
