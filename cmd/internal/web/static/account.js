// The user's account: their roles, and logging out. It opens below the top bar and moves the page down, so that it
// covers none of the page's buttons.

import {toast} from "./dialog.js";
import {h, show} from "./dom.js";
import {scopeName} from "./parts.js";
import {logout, me} from "./state.js";

/** menu belongs below the top bar. */
export const menu = h("section", {class: "menu", id: "account", "aria-label": "Your account", hidden: true});

const opener = () => /** @type {HTMLElement | null} */ (document.querySelector(".me"));

/** @param {boolean} open */
function setOpen(open) {
  if (menu.hidden !== open) return;
  if (menu.contains(document.activeElement)) opener()?.focus();
  menu.hidden = !open;
  opener()?.setAttribute("aria-expanded", String(open));
}

/** initAccount lets Esc, a click elsewhere and another page close the menu. */
export function initAccount() {
  addEventListener("keydown",
    (event) =>
      event.key === "Escape" && !event.defaultPrevented && !document.querySelector("dialog[open]") && setOpen(false));
  addEventListener(
    "click", (event) => event.composedPath().some((node) => node === menu || node === opener()) || setOpen(false));
  addEventListener("hashchange", () => setOpen(false));
}

/**
 * account draws the menu, and returns the button that opens it. Without a login there is neither.
 * @param {import("./dom.js").Child} more further controls of the menu
 */
export function account(more) {
  if (!me.tokens || !me.name) {
    setOpen(false);
    show(menu);
    return null;
  }
  const next = me.logout_url; // of the proxy that has logged them in
  const leave = () => next ? location.assign(next) : location.reload();
  show(menu, h("p", null, h("b", null, me.name), ", connected to ", me.member),
    h("ul", null, me.roles.map(describeRole)),
    h("div", { class: "tools" },
      (me.way !== "proxy" || next)
        && h("button", { onclick: () => logout().then(leave, (error) => toast(error.message, "bad")) }, "Log out"),
      more));
  return h("button", {
    class: "me plain",
    title: "Your account",
    "aria-controls": menu.id,
    "aria-expanded": String(!menu.hidden),
    onclick: () => setOpen(menu.hidden)
  },
    me.name);
}

/** @param {typeof me.roles[0]} grant */
const describeRole = ({ scope, role, group }) => h("li", null, h("b", null, role), ` in ${scopeName(scope)} `,
  group
    && h("span", { class: "soft", title: "The group or address that gives you this role" },
      group === "*" ? "everyone" : group));
