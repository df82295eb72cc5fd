// The login form, shown if the API asks who is calling.

import {get, post} from "./api.js";
import {h, show} from "./dom.js";
import {main} from "./frame.js";

/** here matches loopback hosts, whose traffic cannot be intercepted. */
const here = /^(localhost|127\.|\[::1\])/;

/**
 * providerButton begins a login at the identity provider. It returns nothing if there is none.
 * @param {HTMLElement} trouble shows why a login has failed
 * @param {{challenge: string, port: number}} [more] for a command
 */
export async function providerButton(trouble, more) {
  /** @type {import("../api").Provider} */
  const { name, url, refused } = await get("v1/login").catch(() => ({})); // a token works without it
  /** @param {string} [text] */
  const report = (text) => {
    show(trouble, text);
    trouble.hidden = !text;
  };
  if (refused) report(refused);
  if (!name || !url) return null;
  const page = location.search + location.hash;
  const label = `Log in with ${name}`;
  if (new URL(url).origin !== location.origin) {
    return h("a", { class: "button primary", href: url + page }, label); // its cookie would not reach the callback
  }
  const onclick = () => post("v1/login", {...more,
    return: page }).then((next) => location.assign(next.url), (error) => report(error.message));
  return h("button", { class: "primary", type: "button", onclick }, label);
}

/**
 * login offers the identity provider, and asks for a token until one is accepted.
 * @returns {Promise<void>}
 */
export const login = () => new Promise(async (done) => {
  const trouble = h("p", { class: "trouble", role: "alert", hidden: true });
  const provider = await providerButton(trouble);
  const field = h("input", {
    type: "password",
    id: "token",
    name: "token",
    autocomplete: "current-password",
    required: true,
    spellcheck: "false"
  });
  const button = h("button", { class: provider ? null : "primary", type: "submit" }, "Log in");
  const form = h("form", {
    class: "login panel framed",
    "aria-label": "Log in",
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
    h("h1", null, "Log in"), trouble, provider,
    h("p", { class: "soft" }, provider ? "Or use" : "Use", " an API token. An administrator can create one with ",
      h("code", null, "orrery token create"), "."),
    h("input", {
      type: "text",
      name: "username",
      autocomplete: "username",
      value: "orrery",
      hidden: true
    }), // password managers need it
    h("label",
      { for: "token"
      },
      "Token"),
    field,
    location.protocol === "http:" && !here.test(location.host)
      && h(
        "p", { class: "banner amber" }, "This connection is not encrypted: others on the network can read the token."),
    button);
  show(main, form);
  (provider ?? field).focus();
});
