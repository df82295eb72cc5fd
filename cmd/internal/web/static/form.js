// Dialogs with fields: they preview what their button would do, and show the API's errors in place.

import {openDialog} from "./dialog.js";
import {h, show} from "./dom.js";

/** @typedef {import("./dom.js").Child} Child */

/**
 * labelled puts a label above a control.
 * @param {Child} label
 * @param {Child} control
 */
export const labelled = (label, control) => h("label", {class: "field"}, h("span", null, label), control);

/**
 * choice puts a label behind a checkbox or a radio button.
 * @param {HTMLInputElement} control
 * @param {Child} label
 */
export const choice = (control, label) => h("label", {class: "choice"}, control, label);

/**
 * segments is a row of radio buttons that are large enough for a thumb. The first is chosen.
 * @param {string} legend
 * @param {[value: string, label: string][]} options
 * @returns {{node: HTMLElement, readonly value: string}}
 */
export function segments(legend, options) {
  const radios = options.map(([value], i) => h("input", { type: "radio", name: legend, value, checked: i === 0 }));
  return {
    node: h("fieldset", { class: "field" }, h("legend", null, legend),
      h("div", { class: "segments" }, radios.map((radio, i) => h("label", null, radio, options[i][1])))),
    get value() {
      return radios.find((radio) => radio.checked)?.value ?? "";
    },
  };
}

/**
 * mistakes lists errors or, with the class odd, warnings.
 * @param {readonly Child[]} all
 * @param {"odd" | ""} [kind]
 */
export const mistakes = (all, kind = "") =>
  all.length > 0 && h("ul", {class: `mistakes ${kind}`}, all.map((text) => h("li", null, text)));

/**
 * ask opens a form, which stays open until its action succeeds or the user leaves.
 * @param {string} title
 * @param {Child} content
 * @param {object} o
 * @param {string} o.does the label of the confirming button
 * @param {() => Promise<unknown>} o.act
 * @param {() => Promise<Child>} [o.preview] is called at first and after each input, if the fields are valid
 * @param {string} [o.stay] the label of the other button
 * @returns {Promise<unknown>} the result of act; undefined if the user left
 */
export const ask = (title, content, o) => openDialog(title, (close) => {
  const notes = h("div", { role: "status" });
  const button = h("button", { class: "primary", autofocus: true }, o.does);
  let asked = 0;
  /** @param {() => Promise<Child>} request only the answer to the latest is shown */
  async function report(request) {
    const mine = ++asked;
    const answer = await request().catch((error) => mistakes(error.message.split("\n")));
    if (mine === asked) show(notes, answer);
  }
  const preview = () => report(async () => form.checkValidity() && o.preview?.());
  /** @type {HTMLFormElement} */
  const form = h("form", {
    class: "text",
    oninput: preview,
    onsubmit: async (/** @type {Event} */ event) => {
      event.preventDefault();
      if (button.hasAttribute("aria-busy")) return;
      button.setAttribute("aria-busy", "true");
      await report(() => o.act().then((answer) => void close(answer)));
      button.removeAttribute("aria-busy");
    }
  },
    h("h2", null, title), content, notes,
    h("footer", null, h("button", { type: "button", onclick: () => close() }, o.stay ?? "Cancel"), button));
  preview();
  return form;
}, "ask");
