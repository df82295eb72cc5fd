// The editor's list of suggestions, and the line that explains the key at the caret.

import {h, show} from "../dom.js";
import {inOneLine} from "../parts.js";
import {namesInCluster} from "./names.js";
import {placeAt} from "./place.js";
import {loadSchema, schemaOf, valuesOf} from "./schema.js";
import {suggest} from "./suggest.js";

/** @typedef {import("./suggest.js").Suggestion} Suggestion */

/** listed is how many suggestions are shown. Typing narrows them down. */
const listed = 60;

/** margin is the least distance of the list from the edges of the window, in pixels. */
const margin = 8;

/**
 * completion assists a field. Tell it of each input and each key.
 * @param {object} o
 * @param {HTMLTextAreaElement} o.field
 * @param {(from: number, to: number, text: string) => void} o.write
 * @param {(offset: number) => DOMRect} o.locate where an offset of the text is in the window
 * @param {AbortSignal} o.signal
 */
export function completion({field, write, locate, signal}) {
  const list =
    h("ul", { class: "suggestions", id: "suggestions", role: "listbox", "aria-label": "Suggestions", hidden: true });
  const reference = h("p", { class: "key-reference" }, explanation({}, null));
  const names = namesInCluster(signal);
  /** @type {{from: number, to: number, found: Suggestion[]} | null} */
  let offer = null;
  let chosen = -1; // none: Enter and Tab do what they always do
  let asked = 0;

  function close() {
    asked++;
    offer = null;
    draw();
  }

  /** @param {boolean} wanted the user has asked for the list, and not merely typed */
  async function open(wanted) {
    const mine = ++asked;
    chosen = -1; // while names load, Enter must not take one that fitted the text before
    draw();
    const { value, selectionStart: caret } = field;
    const place = placeAt(value, caret);
    const root = await loadSchema().catch(() => null); // explain reports that
    const { typed, found } = root && place ? await suggest(root, names, value, caret, place) : { typed: "", found: [] };
    if (mine !== asked) return;
    const complete = found.some((one) => one.name === typed && !one.entry);
    if (!place || !found.length || (!wanted && complete && found.length === 1)) return close();
    offer = { from: place.from, to: place.to, found };
    chosen = wanted || (typed && !complete) ? 0 : -1;
    draw();
  }

  /** @param {Suggestion} one */
  function accept(one) {
    if (!offer) return;
    const here = placeAt(field.value, field.selectionStart); // more may have been typed since
    write(offer.from, here?.from === offer.from ? here.to : offer.to, one.text);
    close();
    if (one.entry && one.text !== one.name) open(false); // a value follows
  }

  function draw() {
    const found = offer?.found ?? [];
    list.hidden = !offer;
    show(list,
      found.slice(0, listed).map(
        (one, i) => h("li", {
          role: "option",
          id: `suggestion-${i}`,
          "aria-label": one.name,
          "aria-selected": String(i === chosen),
          onclick: () => accept(one)
        },
          h("code", null, one.name),
          one.about && h("span", { class: "soft" }, inOneLine(one.about).replaceAll("`", "")))),
      found.length > listed && h("li", { class: "soft", role: "presentation" }, "Keep typing to narrow the list."));
    if (offer && chosen >= 0) field.setAttribute("aria-activedescendant", `suggestion-${chosen}`);
    else field.removeAttribute("aria-activedescendant");
    position();
    explain();
    list.children[Math.max(0, chosen)]?.scrollIntoView({ block: "nearest" });
  }

  /** position puts the list below its word, or above if it does not fit there, as over the keyboard of a phone. */
  function position() {
    if (!offer) return;
    const word = locate(offer.from);
    const bottom = visualViewport ? visualViewport.offsetTop + visualViewport.height : innerHeight;
    const above = word.bottom + list.offsetHeight + margin > bottom && word.top > list.offsetHeight;
    list.style.top = `${above ? word.top - list.offsetHeight : word.bottom}px`;
    const rightmost = document.documentElement.clientWidth - list.offsetWidth - margin;
    list.style.left = `${Math.max(margin, Math.min(word.left - margin, rightmost))}px`;
  }

  /** explain describes the chosen suggestion if it is a key, or else the key at the caret. */
  async function explain() {
    try {
      const root = await loadSchema();
      show(reference,
        explanation(root, offer?.found[chosen]?.entry ?? placeAt(field.value, field.selectionStart)?.entry ?? null));
    } catch (error) {
      show(reference,
        h("span", { class: "soft" }, `Autocompletion is unavailable. ${/** @type {Error} */ (error).message}`));
    }
  }

  field.setAttribute("aria-autocomplete", "list");
  field.setAttribute("aria-controls", list.id);
  for (const kind of ["keyup", "select"]) field.addEventListener(kind, explain);
  for (const kind of ["blur", "click"]) field.addEventListener(kind, close);
  list.addEventListener("mousedown", (event) => event.preventDefault()); // the field keeps the focus
  addEventListener("scroll", position, { capture: true, passive: true, signal });
  addEventListener("resize", position, { signal });

  return {
    list,
    reference,
    /**
     * typed opens the list for what was typed, and closes it for what was pasted.
     * @param {InputEvent} event
     */
    typed({ inputType, data }) {
      if (inputType === "insertCompositionText" || (inputType === "insertText" && data?.length === 1)
        || (offer && inputType === "deleteContentBackward")) {
        open(false);
      } else {
        close();
      }
    },
    /**
     * pressed handles the keys of the list, and says whether it was one of them.
     * @param {KeyboardEvent} event
     */
    pressed({ key, ctrlKey, metaKey, altKey, shiftKey, isComposing }) {
      const count = Math.min(listed, offer?.found.length ?? 0);
      if (key === " " && ctrlKey) open(true);
      else if (!offer || isComposing || ctrlKey || metaKey || altKey || shiftKey) return false;
      else if (key === "Escape") close();
      else if ((key === "Enter" || key === "Tab") && chosen >= 0) accept(offer.found[chosen]);
      else if (key === "ArrowDown" || key === "ArrowUp") {
        chosen = key === "ArrowDown" ? (chosen + 1) % count : (Math.max(0, chosen) + count - 1) % count;
        draw();
      } else {
        if (/^(Arrow|Page|Home|End)/.test(key)) close();
        return false;
      }
      return true;
    },
  };
}

/**
 * explanation describes the nearest key at or above an entry that the reference has.
 * @param {import("./schema.js").Schema} root
 * @param {import("./place.js").Entry | null} entry
 * @returns {import("../dom.js").Child}
 */
function explanation(root, entry) {
  if (!entry) return h("span", { class: "soft" }, "Put the cursor on a key to see what it means.");
  const schema = schemaOf(root, entry);
  if (!schema["x-reference"]) return explanation(root, entry.parent);
  const path = [];
  for (let at = entry; at.parent; at = at.parent) {
    if (at.key !== null) path.unshift(at.key);
  }
  const values = schema.enum || schema.items?.enum ? valuesOf(schema) : [];
  const reference = schema["x-reference"]?.replace(/.*\//, "manual/").replace(".md", ""); // this member's own copy
  return [
    h("a", { href: reference, target: "_blank", rel: "noopener noreferrer", title: "Open the reference" },
      h("code", null, path.join(".")), " ↗"),
    " ",
    schema.description.split("`").map(
      (/** @type {string} */ part, /** @type {number} */ i) => (i % 2 ? h("code", null, part) : part)),
    ".",
    h("span", { class: "soft" }, values.length > 0 && ` Values: ${values.join(", ")}.`,
      schema.default !== undefined && !schema["x-default-described"] && ` Default: ${schema.default}.`),
  ];
}
