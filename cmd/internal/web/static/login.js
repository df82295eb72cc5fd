// The login form, shown if the API asks for a token.

import { post } from "./api.js";
import { h, show } from "./dom.js";
import { main } from "./frame.js";

/** here matches loopback hosts, whose traffic cannot be intercepted. */
const here = /^(localhost|127\.|\[::1\])/;

/**
 * login asks for a token until one is accepted.
 * @returns {Promise<void>}
 */
export const login = () => new Promise((done) => {
  const trouble = h("p", { class: "trouble", role: "alert", hidden: true });
  const field = h("input", { type: "password", id: "token", name: "token", autocomplete: "current-password", required: true, spellcheck: "false" });
  const button = h("button", { class: "primary", type: "submit" }, "Log in");
  const form = h("form", {
    class: "login panel framed", "aria-label": "Log in",
    onsubmit: async (/** @type {Event} */ event) => {
      event.preventDefault();
      button.setAttribute("aria-busy", "true");
      trouble.hidden = true;
      try {
        await post("v1/session", { token: field.value.trim() });
        show(main);
        done();
      } catch (error) {
        show(trouble, /** @type {Error} */ (error).message);
        trouble.hidden = false;
        field.select();
      } finally {
        button.removeAttribute("aria-busy");
      }
    },
  },
  h("h1", null, "Log in"),
  h("p", { class: "soft" }, "Use an API token. An administrator can create one with ", h("code", null, "orrery token create"), "."),
  h("input", { type: "text", name: "username", autocomplete: "username", value: "orrery", hidden: true }), // password managers need it
  h("label", { for: "token" }, "Token"), field, trouble,
  location.protocol === "http:" && !here.test(location.host) && h("p", { class: "banner amber" }, "This connection is not encrypted: others on the network can read the token."),
  button);
  show(main, form);
  field.focus();
});
