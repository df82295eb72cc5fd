// Dialogs and toasts.

import {h, show} from "./dom.js";

/** @typedef {import("./dom.js").Child} Child */

const messages = h("div", { class: "messages", role: "status", "aria-live": "polite" });

/** toastTime is how long a toast stays, in milliseconds; an error stays twice as long. */
const toastTime = 6000;

/** mostMessages is how many are shown at once; more would cover a phone. */
const mostMessages = 3;

/** @type {Map<string, {stays: boolean, close: () => void}>} the messages by key, oldest first */
const shown = new Map();

/**
 * toast shows a message for a few seconds, and for as long as it has the pointer or the focus.
 * @param {Child} text
 * @param {"good" | "bad"} [kind]
 * @param {{key?: string, stays?: boolean, button?: Child}} [o] key: replaces the toast with this key, by default
 *   one with the same text. stays: keeps it until it is closed or replaced
 * @returns {{close: () => void, say: (text: Child) => void, closed: AbortSignal}} say changes its text
 */
export function toast(text, kind = "good", o = {}) {
  if (!messages.isConnected) document.body.append(messages);
  const said = h("span", null, text);
  const key = o.key ?? said.textContent ?? "";
  const closed = new AbortController();
  const close = () => {
    if (closed.signal.aborted) return;
    closed.abort();
    shown.delete(key);
    if (node.contains(document.activeElement)) document.querySelector("main")?.focus({ preventScroll: true });
    node.remove();
  };
  const node = h("div", { class: `message ${kind}`, role: kind === "bad" ? "alert" : null }, said, o.button,
    h("button", { class: "plain", "aria-label": "Close this message", onclick: close }, "×"));
  shown.get(key)?.close();
  if (shown.size >= mostMessages) {
    const all = [...shown];
    (all.find(([, other]) => !other.stays) ?? all.find(([name]) => name !== "undo") ?? all[0])[1].close();
  }
  shown.set(key, { stays: o.stays ?? false, close });
  messages.prepend(node); // those below keep their place under the thumb
  const expire = () => setTimeout(
    () => (node.matches(":focus-within") || (node.matches(":hover") && matchMedia("(hover: hover)").matches)
        ? expire()
        : close()),
    kind === "bad" ? 2 * toastTime : toastTime);
  if (!o.stays) expire();
  return { close, say: (now) => show(said, now), closed: closed.signal };
}

/** dismiss closes all messages and dialogs. */
export function dismiss() {
  for (const message of [...shown.values()]) message.close();
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
}

/**
 * openDialog opens a dialog over the page.
 * @param {string} title
 * @param {(close: (answer?: unknown) => void) => Child} content
 * @param {string} [kind] a class. With "precious", a stray click beside the dialog does not close it
 * @returns {Promise<unknown>} the argument of close; undefined if the dialog was dismissed
 */
export function openDialog(title, content, kind = "") {
  return new Promise((answer) => {
    const dialog = h("dialog", { class: kind, "aria-label": title });
    /** @type {unknown} */
    let given;
    show(dialog, content((value) => {
      given = value;
      dialog.close();
    }));
    const leave = () => dialog.close(); // it belongs to its page
    addEventListener("hashchange", leave);
    dialog.addEventListener("close", () => {
      removeEventListener("hashchange", leave);
      dialog.remove();
      answer(given);
    });
    dialog.addEventListener(
      "click", (event) => event.target === dialog && kind !== "precious" && dialog.close()); // on the backdrop
    document.body.append(dialog);
    dialog.showModal();
  });
}

/**
 * confirm asks before an action that is large or cannot be undone.
 * @param {string} title
 * @param {Child} text
 * @param {string} does the label of the confirming button
 * @param {{danger?: boolean, stay?: string}} [o] stay is the label of the other button
 * @returns {Promise<boolean>}
 */
export const confirm = async (title, text, does, o = {}) => Boolean(await openDialog(title,
  (close) => [h("h2", null, title), h("div", {class: "text"}, text),
    h("footer", null, h("button", {type: "button", onclick: () => close(false)}, o.stay ?? "Cancel"),
      h("button", {type: "button", class: o.danger ? "danger" : "primary", autofocus: true, onclick: () => close(true)},
        does))]));
