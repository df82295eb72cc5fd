// The cluster's tokens and people's logins: creating and revoking them.

import {nameField, scopeField, section} from "../access/section.js";
import {address, pathOf, request} from "../api.js";
import {copy} from "../clipboard.js";
import {loadDefaults, seconds} from "../defaults.js";
import {confirm, openDialog, toast} from "../dialog.js";
import {h} from "../dom.js";
import {warnings} from "../executions/cut.js";
import {ask, choice, labelled, mistakes} from "../form.js";
import {action, scopeName, time} from "../parts.js";
import {may, me} from "../state.js";
import {plural, shortDuration} from "../time.js";

/** @typedef {import("../../api").Token} Token */
/** @typedef {() => Promise<void>} Refresh */

/** soon is how long before its end a token is marked, in milliseconds. orrery status warns from then on too. */
const soon = 14 * 24 * 3600 * 1000;

const roles = {
  read: "see jobs, executions and output",
  run: "also run, retry and cancel jobs",
  write: "also change jobs, calendars, pauses and secrets",
  admin: "also change roles, and revoke tokens",
  ping: "only send pings for jobs that run elsewhere",
  proxy: "for a proxy that logs people in to the whole cluster",
  worker: "only admit remote workers",
};

/** named is how many of a token's workers are named. */
const named = 5;

/** @param {readonly string[]} names */
const someOf = (names) =>
  names.slice(0, named).join(", ") + (names.length > named ? ` and ${names.length - named} more` : "");

/** @param {Token["tags"]} tags */
const tagWords = (tags) => Object.entries(tags ?? {}).map((tag) => tag.join("="));

/**
 * parseTags reads tags such as "site=berlin, floor=2". It throws if they are invalid.
 * @param {string} text
 */
function parseTags(text) {
  const pairs = text.split(",").filter((tag) => tag.trim()).map((tag) => tag.split("=").map((part) => part.trim()));
  if (pairs.some((pair) => pair.length !== 2) || new Set(pairs.map(([name]) => name)).size < pairs.length) {
    throw new Error("Tags: expected name=value, separated by commas, and each name once");
  }
  return Object.fromEntries(pairs);
}

/** @param {import("../navigation.js").Page} page */
export const open = (page) => section(page, {
  tab: "tokens",
  path: "v1/tokens",
  about: () => ["A token gives a program one role in one scope. ",
    !me.tokens
      ? "The API does not require a token yet. To require one, add an admin’s token to the members’ configuration."
      : me.way === "token"
      ? "Your token cannot create tokens. Log in as a person, or with a token from the members’ configuration."
      : "Tokens in the members’ configuration are not listed."],
  none: "There are no tokens.",
  create: (refresh) =>
    me.tokens && me.way !== "token" && action({label: "New token", role: "admin", act: () => create(refresh)}),
  view: (/** @type {Token[]} */ all, /** @type {Refresh} */ refresh) => {
    const [tokens, logins] = [all.filter((one) => one.scope), all.filter((one) => !one.scope)];
    const list = (/** @type {Token[]} */ some) =>
      some.length > 0 && h("ul", { class: "entries" }, some.map((one) => row(one, refresh)));
    return [list(tokens), logins.length > 0 && h("h2", null, "People who are logged in"), list(logins)];
  },
});

/**
 * @param {Token} token
 * @param {Refresh} refresh
 */
function row(token, refresh) {
  const { id, name, scope, role, groups, by, expires_at: expires, last_used: used } = token;
  const left = Date.parse(expires) - Date.now();
  const needs = /** @type {const} */ ({ role: "admin", scope: scope ?? "*", class: "small danger" });
  const words = scope ? [`${role} in ${scopeName(scope)}`, ...tagWords(token.tags)] : groups ?? [];
  const ofToken = scope && [
    used ? ` · last used ${used} (UTC)` : " · never used", ` · created by ${by}`,
    token.workers && ` · admitted ${someOf(token.workers)}`,
    token.forget_after && ` · removes workers after ${shortDuration(token.forget_after)} away`
  ];
  const origin = ofToken || [" · logged in ", time(token.created_at, { seconds: false })];
  return h("li", { "data-key": id, "data-row": true },
    h("div", null, h("b", null, name), " ", words.map((word) => h("span", { class: "word" }, word)),
      h("p", { class: "soft" },
        h("span", { class: scope && left < soon ? "amber" : null }, left > 0 ? "Expires " : "Expired ",
          time(expires, { seconds: false })),
        origin)),
    may(needs.role, needs.scope)
      && h("div", { class: "does" }, action({
           label: scope ? "Revoke" : "Log out",
           name: scope ? `Revoke ${name} of ${scopeName(scope)}` : `Log out ${name}`,
           ...needs,
           act: () => revoke(token).then(refresh)
         }),
        !scope && action({
          label: "Revoke all",
          name: `Revoke all of ${name}`,
          ...needs,
          act: () => revokeAll(token).then(refresh)
        })));
}

/** @param {Refresh} refresh */
async function create(refresh) {
  const name = nameField();
  const scope = scopeField("admin");
  const offered = Object.entries(roles).filter(([role]) => !["proxy", "worker"].includes(role) || may("admin", "*"));
  const buttons =
    offered.map(([value]) => h("input", { type: "radio", name: "role", value, checked: value === "read" }));
  const usual = seconds((await loadDefaults()).token_expires) / 86_400;
  const lives = [...new Set([7, 30, 365, usual])].sort((a, b) => a - b);
  const life = h("select", null,
    lives.map((days) => h("option", { value: `${days}d`, selected: days === usual }, plural(days, "day"))));
  const chosen = () => buttons.find((one) => one.checked)?.value;
  const tags =
    h("input", { placeholder: "site=berlin", autocomplete: "off", autocapitalize: "off", spellcheck: "false" });
  const forgetAfter = h("input", { placeholder: "never", autocomplete: "off", autocapitalize: "off" });
  const forWorkers = h("div", { class: "access-form", hidden: true }, labelled("Tags", tags),
    h("p", { class: "soft" }, "Workers admitted with this token run only jobs that require one of these tags."),
    labelled("Forget after", forgetAfter),
    h("p", { class: "soft" }, "For machines that come and go: remove a worker that is away this long, such as 10m."));
  const answer = /** @type {{data: Token, headers: Headers} | undefined} */ (await ask("New token",
    h("div", { class: "access-form" }, labelled("Name", name), scope.node,
      h("fieldset", {
        onchange: () => {
          forWorkers.hidden = chosen() !== "worker";
        }
      },
        h("legend", null, "Role"),
        offered.map(([role, what], i) => choice(
                      buttons[i], h("span", null, h("b", null, role), " ", h("span", { class: "soft" }, what))))),
      forWorkers, labelled("Valid for", life)),
    {
      does: "Create",
      act: async () => request("POST", "v1/tokens", {
        body: {
          name: name.value.trim(),
          scope: scope.select.value,
          role: chosen(),
          expires: life.value,
          tags: forWorkers.hidden ? undefined : parseTags(tags.value),
          forget_after: forWorkers.hidden ? undefined : forgetAfter.value.trim() || undefined
        },
      }),
    }));
  if (answer) await Promise.all([refresh(), reveal(answer.data, warnings(answer.headers))]);
}

/**
 * reveal shows a new token, and how it is used.
 * @param {Token} created
 * @param {string[]} warned
 */
function reveal({ name, role, tags, token = "" }, warned) {
  const here = address("").replace(/\/$/, "");
  /** @param {string} label @param {string} text */
  const line = (label, text) => h("div", { class: "line" }, h("code", { class: "command" }, text),
    h("button", {
      type: "button",
      "aria-label": label,
      onclick: (/** @type {any} */ { currentTarget }) => copy(text).then(
        () => {
          currentTarget.textContent = "Copied";
        },
        (error) => toast(error.message, "bad"))
    },
      "Copy"));
  function usage() {
    if (role === "proxy") return null;
    if (role === "ping") {
      return [
        h("p", null, "A job that runs elsewhere reports a success with:"),
        line("Copy the command", `curl -fsS --retry 5 ${address(`ping/${token}/JOB`)}`)
      ];
    }
    if (role === "worker") {
      const connect = here.startsWith("https:") ? here : "https://ADDRESS-OF-THE-API";
      return [
        h("p", null,
          "On each worker, save the token as /etc/orrery/token, put this in orrery.yml, and start the agent:"),
        line("Copy the configuration", `connect: ${connect}\nconnect-token-file: /etc/orrery/token`),
        h("p", null, `The workers run only jobs that require ${tagWords(tags).join(" or ")}.`),
        mistakes(warned, "odd"),
      ];
    }
    return [
      h("p", null, "For the command line:"),
      line("Copy the command", `export ORRERY_ADDR=${here} ORRERY_TOKEN=${token}`)
    ];
  }
  return openDialog("The new token",
    (close) => [h("h2", null, `The token ${name}`),
      h("div", { class: "text access-form" },
        h("p", null, "Copy it now. The cluster keeps only its hash, and cannot show it again."),
        line("Copy the token", token), usage()),
      h("footer", null, h("button", { type: "button", class: "primary", onclick: () => close() }, "Done"))],
    "precious");
}

/**
 * effectOfRevoking says what follows if a token is revoked.
 * @param {Token} token
 */
function effectOfRevoking({ name, scope, role, workers }) {
  if (!scope) return "This login ends. The person can log in again if the identity provider allows it.";
  if (role === "worker") {
    const staying =
      workers && `These workers keep getting jobs until you remove them on the Cluster page: ${someOf(workers)}. `;
    return ["The token admits no more workers. ", staying, "This cannot be undone."];
  }
  const own = me.way === "token" && me.name === `${scope}/${name}`;
  return [
    role === "ping"
      ? "Jobs that ping with this token will be reported as missed."
      : "Every client that uses this token loses access at once.",
    own && " You are logged in with this token.", " This cannot be undone."
  ];
}

/** @param {Token} token */
async function revoke(token) {
  const { id, name, scope } = token;
  const text = effectOfRevoking(token);
  if (!(await confirm(
        scope ? `Revoke ${name}?` : `Log out ${name}?`, text, scope ? "Revoke" : "Log out", { danger: true }))) {
    return;
  }
  await request("DELETE", pathOf("token", id));
  toast(scope ? `${name} revoked.` : `${name} is logged out.`);
}

/** @param {Token} login */
async function revokeAll({ name, person = name }) {
  if (!(await confirm(`Revoke all logins and tokens of ${name}?`,
        "All their logins end, and every token that they have created stops working. This cannot be undone.",
        "Revoke all", { danger: true }))) {
    return;
  }
  const { data } = await request("DELETE", "v1/tokens", { query: { by: person } });
  toast(
    [
      `Revoked ${plural(data.ids.length, "token or login", "tokens and logins")}.`,
      data.workers && ` Their remote workers stay: ${someOf(data.workers)}.`
    ],
    "good", { stays: Boolean(data.workers) });
}
