// The scopes: for each, who has which role, where its jobs run, and how much of its quotas it uses.

import {section} from "../access/section.js";
import {h} from "../dom.js";
import {editAddress, newAddress, time} from "../parts.js";
import {may, me} from "../state.js";
import {digits} from "../time.js";

/** @typedef {import("../../api").NamedView} NamedView */
/** @typedef {import("../dom.js").Child} Child */

const roles = /** @type {const} */ (["admin", "write", "run", "read"]);

/** @param {import("../navigation.js").Page} page */
export const open = (page) => section(page, {
  tab: "scopes",
  path: "v1/scopes",
  followsRuns: true,
  about:
    () => ["A scope defines who may see and change its jobs, and where they run. Each role includes the lower roles.",
      !me.tokens
        && " To define a scope, first add an admin’s token to the members’ configuration: with scopes, " +
          "every request needs a token."],
  none: "There are no scopes. Until you define one, a job’s scope is only a label.",
  create: () => me.tokens && may("admin", "*") && h("a", {class: "button", href: newAddress("scope")}, "New scope"),
  view: (/** @type {NamedView[]} */ all) => h("div", {class: "teams"}, all.map(card)),
});

/** @param {NamedView} view */
function card({ name, definition, text, quotas, by, written_at: written }) {
  const mine = roles.find((role) => may(role, name));
  /** @param {string} label @param {Child} value */
  const fact = (label, value) => value && [h("dt", null, label), h("dd", null, value)];
  return h("section", { class: "panel framed", "data-key": name, "data-row": true },
    h("header", null, h("h2", null, name === "*" ? "The whole cluster" : name),
      mine && h("span", { class: "badge" }, `your role: ${mine}`),
      h("div", { class: "tools" },
        name !== "*"
          && h("a", {
               class: "button small",
               href: `?${new URLSearchParams({ scope: name })}#/jobs`,
               "aria-label": `Jobs of ${name}`
             },
            "Jobs"),
        mine === "admin"
          && h(
            "a", { class: "button small", href: editAddress("scope", name), "aria-label": `Edit ${name}` }, "Edit"))),
    h("div", { class: "body" }, definition.description && h("p", null, definition.description),
      h("dl", { class: "facts" },
        roles.map((role) => fact(role,
                    words(definition[role]?.map((who) => (who === "*" ? "everyone who logs in" : who)))
                      ?? h("span", { class: "soft" }, "–"))),
        fact("Pipelines", definition.pipelines?.map(pipeline)), fact("Read tokens", words(definition.read_tokens)),
        name !== "*" && fact("A job", text), fact("Quotas", quotas && h("ul", { class: "quotas" }, quotas.map(quota))),
        fact("Shared secrets", words(definition.secrets)), fact("Notifies", words([
          ...definition.notify?.map((line) => line.split(" ")[0]) ?? [],
          ...definition.owner_email ? [definition.owner_email] : []
        ])),
        fact("Changed", [time(written, { seconds: false }), by && ` by ${by}`]))));
}

/** @param {import("../../api").QuotaUse} use */
function quota({ quota: key, limit, used, waiting }) {
  const name = key === "runs" ? "executions" : key;
  const full = used >= limit;
  return h("li", { class: full && (used > 0 || waiting) ? "amber" : null },
    h("meter", { value: full ? 1 : used / limit, "aria-hidden": "true" }),
    h("span", null, `${digits(used)} of ${digits(limit)} ${name}`, waiting && `, ${digits(waiting)} waiting`));
}

/** @param {string[] | null | undefined} all */
const words = (all) => (all?.length ? all.map((word) => h("span", { class: "word" }, word)) : null);

/** @param {import("../../api").Pipeline} pipeline */
const pipeline = ({ name, role, issuer, claims }) => h("div", null, h("b", null, name),
  `: ${role}, for CI runs at ${issuer.replace("https://", "")} with `,
  words(Object.entries(claims ?? {}).map(([claim, value]) => `${claim}=${value}`)));
