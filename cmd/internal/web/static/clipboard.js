// The clipboard.

import {toast} from "./dialog.js";
import {h} from "./dom.js";

/**
 * copy puts a text on the clipboard, and confirms that.
 * @param {string} text
 */
export async function copy(text) {
  if (navigator.clipboard) {
    await navigator.clipboard.writeText(text);
  } else { // browsers offer it only over TLS and on the machine itself
    const field = h("textarea", { value: text });
    (document.querySelector("dialog[open]") ?? document.body).append(field); // behind a dialog, nothing can be selected
    field.select();
    const done = document.execCommand("copy");
    field.remove();
    if (!done) throw new Error("This browser only allows copying over HTTPS.");
  }
  toast("Copied.");
}
