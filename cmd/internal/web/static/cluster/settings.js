// The settings that all members share.

import {get, request} from "../api.js";
import {loadDefaults, seconds} from "../defaults.js";
import {confirm, openDialog, toast} from "../dialog.js";
import {h, show} from "../dom.js";
import {choice} from "../form.js";
import {triggers} from "../notifications.js";
import {action} from "../parts.js";
import {span, shortDuration} from "../time.js";

/** @typedef {Record<string, any>} Config as the API returns it; a newer server has more fields */
/** @typedef {"text" | "span" | "count" | "megabytes" | "yes" | "ends" | "list"} Kind */

const megabyte = 1 << 20;

/** known lists the settings with their labels, kinds and descriptions. */
const known = /** @type {[string, string, Kind, string][]} */ ([
  ["zone", "Time zone", "text", "for jobs that set no timezone"],
  ["misfire_after", "Missed after", "span", "a job that would start later than this follows its misfire rule"],
  ["lost_after", "Lost after", "span", "if a member is silent this long, its executions count as lost"],
  ["heartbeat_every", "Heartbeat", "span", "how often members report to the leader"],
  ["max_clock_skew", "Clock skew", "span", "warn if a member’s clock differs this much from the cluster’s median"],
  [
    "history_max_age", "Keep history for", "span",
    "older executions are deleted. A job that runs often loses its successes sooner, " +
      "and the job’s history key can limit it further"
  ],
  [
    "history_max_bytes", "Keep history up to", "megabytes",
    "for all jobs together. At this limit, the jobs with the most history lose their oldest successes"
  ],
  [
    "requests_max_age", "Remember requests for", "span",
    "an API request that repeats an idempotency key within this time takes effect only once"
  ],
  [
    "requests_kept", "Requests remembered", "count",
    "the maximum number of idempotency keys; the oldest are dropped first"
  ],
  ["compat", "Compatibility", "text", "dkron applies Dkron’s rules to jobs that do not set compat"],
  ["dkron_placement", "Dkron’s placement", "yes", "jobs whose tags have no count run on every matching member"],
  ["notify_before", "Webhooks at start", "yes", "call the members’ webhooks when an execution starts"],
  ["notify_after", "Webhooks at end", "ends", "call the members’ webhooks when an execution ends"],
  [
    "notify_when", "Notify people of", "list",
    "the default events, unless a job or its scope chooses others. Only a job can turn off “late” and “stuck”"
  ],
]);

const ends = {
  none: "never",
  failure: "after failures",
  all: "always"
};

/**
 * format renders a value for display.
 * @param {Kind} kind
 * @param {any} value
 */
function format(kind, value) {
  switch (kind) {
    case "span":
      return value ? span(seconds(String(value))) : "";
    case "megabytes":
      return value ? `${Math.round(value / megabyte)} MB` : "";
    case "yes":
      return value ? "yes" : "no";
    case "ends":
      return ends[/** @type {"all"} */ (value)] ?? "never";
    case "list":
      return value.join(", ");
    default:
      return String(value ?? "");
  }
}

/**
 * inForce loads the settings, with the events that are sent in place of those that are stored.
 * @param {AbortSignal} [signal]
 * @returns {Promise<Config>}
 */
export async function inForce(signal) {
  const [config, { notify_when }] = await Promise.all([get("v1/cluster/config", null, signal), loadDefaults(signal)]);
  return {...config, notify_when };
}

/** @param {Config} config */
export const settings = (config) => h("dl", {class: "facts settings"},
  known.filter(([name]) => name in config || ["notify_before", "notify_after"].includes(name))
    .map(([name, title, kind, does]) => [h("dt", null, title),
           h("dd", null, h("b", null, format(kind, config[name])), h("span", {class: "soft"}, does))]),
  Object.keys(config)
    .filter((name) => !known.some(([each]) => each === name))
    .map((name) => [h("dt", null, name), h("dd", null, h("b", null, JSON.stringify(config[name])))]));

/**
 * change returns the button that edits the settings.
 * @param {() => unknown} done
 */
export const change = (done) => action({
  label: "Change",
  role: "admin",
  scope: "*",
  class: "small",
  name: "Change the settings",
  act: async () => {
    const before = await inForce();
    if (await openDialog("Change the settings", (close) => form(before, close), "settings-form")) {
      toast("Settings saved.");
      await done();
    }
  },
});

/**
 * @param {Config} before
 * @param {(saved?: boolean) => void} close
 */
function form(before, close) {
  const trouble = h("p", { class: "trouble", role: "alert", hidden: true });
  return h("form", {
    onsubmit: async (/** @type {Event} */ event) => {
      event.preventDefault();
      const given = new FormData(/** @type {HTMLFormElement} */ (event.target));
      try {
        const now = await request("GET", "v1/cluster/config"); // another setting may have changed meanwhile
        const version = now.headers.get("ETag")?.replace("W/", "") ?? "*"; // a proxy that compresses weakens it
        const changed = changes(before, given);
        if (changed.notify_when?.join() === (await loadDefaults()).notify_when_unset.join()) changed.notify_when = [];
        const body = {...now.data, ...changed };
        if (!await accepted(body)) return;
        await request("PUT", "v1/cluster/config", { body, headers: { "If-Match": version } });
        close(true);
      } catch (error) {
        show(trouble, /** @type {Error} */ (error).message);
        trouble.hidden = false;
      }
    },
  },
    h("h2", null, "Cluster settings"),
    known.map(
      ([name, title, kind, does]) => h(kind === "list" ? "fieldset" : "label", null,
        h(kind === "list" ? "legend" : "span", null, h("b", null, title), " ", does), field(name, kind, before[name]))),
    trouble,
    h("footer", null, h("button", { type: "button", onclick: () => close() }, "Cancel"),
      h("button", { type: "submit", class: "primary" }, "Save")));
}

/**
 * accepted asks first if the settings would delete history or move jobs.
 * @param {Config} body
 */
async function accepted(body) {
  /** @type {import("../../api").SettingsPlan} */
  const { effects } = (await request("POST", "v1/cluster/config:plan", { body })).data;
  const lines = effects.map((line) => h("p", { class: "setting-effect" }, line));
  return !lines.length || confirm("Change the settings?", lines, "Change anyway", { danger: true });
}

/**
 * @param {string} name
 * @param {Kind} kind
 * @param {any} value
 */
function field(name, kind, value) {
  if (kind === "yes") return h("input", { type: "checkbox", name, checked: Boolean(value) });
  if (kind === "list") {
    return triggers.map(
      ([event]) => choice(h("input", { type: "checkbox", name, value: event, checked: value.includes(event) }), event));
  }
  if (kind === "ends") {
    return h("select", { name }, Object.entries(ends).map(([each,
      text]) => h("option", { value: each, selected: each === (value || "none") }, text)));
  }
  const number = kind === "count" || kind === "megabytes";
  return h("span", { class: "value" }, h("input", {
    name,
    value: kind === "megabytes" ? Math.round(value / megabyte)
      : kind === "span"
      ? shortDuration(value)
      : value ?? "",
    type: number ? "number" : "text",
    min: number ? 1 : null,
    required: number,
    spellcheck: "false",
    autocomplete: "off",
    placeholder: kind === "span" ? "such as 30s or 720h" : null
  }),
    kind === "megabytes" && " MB");
}

/**
 * changes returns the fields that were edited.
 * @param {Config} before
 * @param {FormData} given
 */
function changes(before, given) {
  /** @type {Config} */
  const all = {};
  for (const [name, , kind] of known) {
    const text = given.getAll(name).join(", ").trim();
    if (kind === "list" && !text) throw new Error("Choose at least one event to notify people of.");
    const value = kind === "yes" ? given.has(name)
      : kind === "count"         ? Number(text)
      : kind === "megabytes"
      ? Math.round(Number(text) * megabyte)
      : text;
    const was = kind === "yes" ? Boolean(before[name])
      : kind === "ends"        ? before[name] || "none"
      : kind === "megabytes"   ? Math.round(before[name] / megabyte) * megabyte
      : kind === "span"        ? shortDuration(before[name])
      : kind === "list"
      ? format(kind, before[name])
      : before[name] ?? "";
    if (value !== was) all[name] = kind === "list" ? given.getAll(name) : value;
  }
  return all;
}
