// What the pages of scopes, secrets and tokens share: their tabs, and a list that can be narrowed by name.

import {get} from "../api.js";
import {h, show} from "../dom.js";
import {labelled} from "../form.js";
import {team} from "../navigation.js";
import {panel} from "../panel.js";
import {empty, scopeName} from "../parts.js";
import {identified, may, me, watch} from "../state.js";
import {digits} from "../time.js";

/** @typedef {import("../dom.js").Child} Child */
/** @typedef {import("../state.js").Role} Role */

/** tabs has each page's title, and the role that it needs. */
const tabs = /** @type {Record<string, [title: string, role: Role]>} */ (
  { scopes: ["Scopes", "read"], secrets: ["Secrets", "write"], tokens: ["Tokens", "admin"] });

/** listed is how many rows are shown. The filter finds the others. */
const listed = 200;

/** few is how many rows need no filter. */
const few = 8;

/**
 * section opens one of the pages. The query's name narrows its list.
 * @template {{name: string}} T
 * @param {import("../navigation.js").Page} page
 * @param {object} o
 * @param {string} o.tab
 * @param {string} o.path of the list in the API
 * @param {boolean} [o.followsRuns] the list changes when executions start or end
 * @param {() => Child} o.about what these things are
 * @param {string} o.none what to say if there are none
 * @param {(refresh: () => Promise<void>) => Child} o.create the button for a new one
 * @param {(some: T[], refresh: () => Promise<void>) => Child} o.view
 * @returns {Promise<import("../navigation.js").Opened>}
 */
export async function section(page, o) {
  await identified;
  const [title, role] = tabs[o.tab];
  page.title(title);
  const allowed = (/** @type {Role} */ needed) => may(needed, team() || undefined);
  const head = h("div", { class: "head" });
  const links = h("div", { class: "pages", role: "navigation", "aria-label": "Access" });
  const filter = h("input", {
    type: "search",
    "aria-label": `Filter ${o.tab} by name`,
    placeholder: "Filter by name",
    hidden: true,
    value: page.query.get("name") ?? "",
    spellcheck: "false",
    oninput: () => page.setQuery({ name: filter.value })
  });
  /** @type {ReturnType<typeof panel>} */
  const list = panel({
    signal: page.signal,
    when: (digest) => digest.cluster || digest.jobs.length > 0
      || (o.followsRuns === true && (digest.more || digest.executions.length > 0)),
    load: async (signal) => (allowed(role) ? /** @type {T[]} */ (await get(o.path, { scope: team() }, signal)) : null),
    view(all) {
      filter.hidden = (all?.length ?? 0) <= few && !filter.value && document.activeElement !== filter;
      if (!all) {
        return empty(`${title} are shown to users with the role ${role}${team() && ` in scope ${team()}`}.`,
          h("a", { href: "#/scopes" }, "See who has which role"));
      }
      if (!all.length) return empty(o.none);
      const some = all.filter(({ name }) => name.toLowerCase().includes(filter.value.trim().toLowerCase()));
      return [
        some.length ? o.view(some.slice(0, listed), list.refresh) : empty("No name matches."),
        some.length > listed
          && h("p", { class: "soft" },
            `These are the first ${listed} of ${digits(some.length)}. Use the filter to find the others.`)
      ];
    },
  });
  let roles = JSON.stringify(me.roles);
  watch(() => {
    show(head, h("h1", null, title), h("div", { class: "actions" }, allowed(role) && o.create(list.refresh)),
      h("p", { class: "soft" }, o.about()));
    show(links,
      Object.entries(tabs).map(([tab, [name, needed]]) => (allowed(needed) || tab === o.tab)
          && h("a", { href: `#/${tab}`, "aria-current": tab === o.tab ? "page" : null }, name)));
    if (roles === JSON.stringify(me.roles)) list.redraw();
    else list.refresh();
    roles = JSON.stringify(me.roles);
  }, page.signal);
  return {
    node: h("div", { class: "access" }, links, head, filter, list.node),
    queryChanged(query) {
      filter.value = query.get("name") ?? "";
      list.redraw();
    },
  };
}

/**
 * scopeField lets the user choose among the scopes in which they have a role. The value * is the whole cluster.
 * @param {Role} role
 * @param {string} [all] the label of *
 */
export function scopeField(role, all = scopeName("*")) {
  const scopes = [...me.scopes.filter((scope) => scope !== "*"), "*"].filter((scope) => may(role, scope));
  const first = scopes.includes(team()) ? team()
    : scopes.length === 1
    ? scopes[0]
    : ""; // a guess could give away too much
  const select = h("select", { required: true }, !first && h("option", { value: "" }, "Choose…"),
    scopes.map((value) => h("option", { value, selected: value === first }, value === "*" ? all : value)));
  return { node: labelled("Scope", select), select };
}

/** nameField is for the name of something new. */
export const nameField = () =>
  h("input", {required: true, autofocus: true, autocomplete: "off", autocapitalize: "off", spellcheck: "false"});
