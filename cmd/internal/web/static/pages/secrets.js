// The secrets: who uses them, and setting and deleting them. No value is ever read back.

import {nameField, scopeField, section} from "../access/section.js";
import {get, pathOf, request} from "../api.js";
import {copy} from "../clipboard.js";
import {confirm, toast} from "../dialog.js";
import {h} from "../dom.js";
import {ask, choice, labelled} from "../form.js";
import {action, jobLink, time} from "../parts.js";
import {may} from "../state.js";
import {plural} from "../time.js";

/** @typedef {import("../../api").Secret} Secret */
/** @typedef {() => Promise<void>} Refresh */

/** named is how many of a secret's jobs are named. */
const named = 5;

/** @param {import("../navigation.js").Page} page */
export const open = (page) => section(page, {
  tab: "secrets",
  path: "v1/secrets",
  about: () => ["Passwords and keys, stored encrypted and never shown again. A job refers to one as ",
    h("code", null, "secret://NAME"), "."],
  none: "There are no secrets.",
  create: (refresh) => action({label: "New secret", role: "write", act: () => create().then(refresh)}),
  view: (/** @type {Secret[]} */ all, /** @type {Refresh} */ refresh) =>
    h("ul", {class: "entries"}, all.map((secret) => row(secret, refresh))),
});

/**
 * @param {Secret} secret
 * @param {Refresh} refresh
 */
function row(secret, refresh) {
  const { name, scope, admin } = secret;
  const needs = /** @type {const} */ ({ role: admin ? "admin" : "write", scope: (!admin && scope) || "*" });
  return h("li", { "data-key": name, "data-row": true },
    h("div", null, h("b", null, name), " ", h("span", { class: "word" }, scope || "no scope"),
      admin && h("span", { class: "word" }, "only for admins’ jobs"),
      h("p", { class: "soft" }, usage(secret), " · set ", time(secret.set_at, { seconds: false }),
        secret.set_by !== "anonymous" && ` by ${secret.set_by}`)),
    h("div", { class: "does" }, action({
      label: "Copy reference",
      name: `Copy the reference to ${name}`,
      class: "small",
      role: "read",
      act: () => copy(`secret://${name}`)
    }),
      may(needs.role, needs.scope) && [
        action({
          label: "Replace",
          name: `Replace ${name}`,
          class: "small",
          ...needs,
          act: () => replace(secret).then(refresh)
        }),
        action({
          label: "Delete",
          name: `Delete ${name}`,
          class: "small danger",
          ...needs,
          act: () => remove(secret).then(refresh)
        }),
      ]));
}

/** @param {Secret} secret */
function usage(secret) {
  if (secret.receiver) return ["The address of the receiver ", h("a", { href: "#/notifications" }, secret.receiver)];
  return secret.job_count ? ["Used by ", users(secret)] : "Not used by a job";
}

/** @param {Secret} secret */
const users =
  ({ jobs, job_count: count }) => [(jobs ?? []).slice(0, named).map((job, i) => [i > 0 && ", ", jobLink(job)]),
    count > named && ` and ${plural(count - named, "other")}`];

/** valueField takes several lines, since a field for passwords would join those of a PEM file. */
function valueField() {
  const field = h("textarea", {
    class: "masked",
    required: true,
    rows: 2,
    autofocus: true,
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: "false"
  });
  const shown = h("input", { type: "checkbox", onchange: () => field.classList.toggle("masked", !shown.checked) });
  const generate = () => {
    field.value =
      [...crypto.getRandomValues(new Uint8Array(24))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
    if (!shown.checked) shown.click(); // the other side needs it too, and this is the last chance to read it
    field.select();
  };
  return {
    node: [
      labelled("Value", field),
      h("div", { class: "bar" }, choice(shown, "Show it"),
        h("button", { type: "button", class: "small", onclick: generate }, "Generate a key"))
    ],
    value: () => field.value.replace(/^([^\n]*)\n$/, "$1"), // as orrery secret set does
  };
}

/**
 * create asks for a new secret.
 * @param {string} [missing] the name that a job refers to
 * @param {string} [ofJob] that job's scope
 */
export async function create(missing = "", ofJob = "") {
  const name = nameField();
  const scope = scopeField("write", "none: for jobs without a scope");
  name.value = missing;
  if (ofJob) scope.select.value = ofJob;
  const value = valueField();
  const admin = h("input", { type: "checkbox" });
  await ask("New secret",
    h("div", { class: "access-form" }, labelled("Name", name), scope.node, value.node,
      may("admin", "*") && choice(admin, "Only for jobs saved by a cluster admin")),
    {
      does: "Save",
      async act() {
        const chosen = name.value.trim();
        /** @type {Secret[]} */
        const all = await get("v1/secrets");
        if (all.some((other) => other.name === chosen)) {
          throw new Error(
            `A secret named ${chosen} already exists. Choose another name, or replace its value in the list.`);
        }
        await request("PUT", pathOf("secret", chosen),
          { body: { value: value.value(), scope: scope.select.value, admin: admin.checked } });
        toast(["Saved. Jobs refer to it as ", h("code", null, `secret://${chosen}`), "."]);
      },
    });
}

/** @param {Secret} secret */
async function replace(secret) {
  const value = valueField();
  await ask(`Replace ${secret.name}`,
    h("div", { class: "access-form" },
      h("p", null, "The old value cannot be restored.",
        secret.job_count > 0 && [" The next executions of ", users(secret), " use the new value."]),
      value.node),
    {
      does: "Replace",
      async act() {
        await request("PUT", pathOf("secret", secret.name), { body: { value: value.value(), admin: secret.admin } });
        toast(`${secret.name} replaced.`);
      },
    });
}

/** @param {Secret} secret */
async function remove(secret) {
  const used = secret.job_count > 0;
  /** @type {import("../../api").NamedView[]} */
  const scopes = await get("v1/scopes");
  const notified =
    scopes
      .filter(
        ({ definition }) => definition.notify?.some((line) => line.split(" ").includes(`secret://${secret.name}`)))
      .map(({ name }) => name);
  const text = [
    "Its value cannot be restored.", secret.receiver && ` This deletes the receiver ${secret.receiver}.`,
    used && [" Jobs still refer to it, and their next executions will fail: ", users(secret), "."],
    notified.length > 0 && ` Notifications will fail for the jobs of ${notified.join(", ")}.`
  ];
  if (!(await confirm(
        `Delete ${secret.name}?`, text, used || notified.length ? "Delete anyway" : "Delete", { danger: true }))) {
    return;
  }
  await request("DELETE", pathOf("secret", secret.name), { query: { force: used } });
  toast(`${secret.name} deleted.`);
}
