// The receivers of notifications: adding, testing, editing and deleting them. No URL or key is ever read back.

import {nameField} from "../access/section.js";
import {get, pathOf, request} from "../api.js";
import {confirm, toast} from "../dialog.js";
import {h} from "../dom.js";
import {ask, choice, labelled} from "../form.js";
import {panel} from "../panel.js";
import {action, editAddress, empty} from "../parts.js";
import {identified, may} from "../state.js";

/** @typedef {import("../../api").Receiver} Receiver */
/** @typedef {import("../dom.js").Child} Child */

const token = "Bearer token, if it needs one";

/** @type {Record<string, [title: string, url: string, key?: string]>} with the labels of their fields */
const services = {
  slack: ["Slack", "URL of an incoming webhook"],
  teams: ["Microsoft Teams", "URL of a workflow"],
  discord: ["Discord", "URL of a webhook"],
  webhook: ["Webhook", "URL that takes a POST with JSON", token],
  ntfy: ["ntfy", "URL of the topic", token],
  mail: ["Email", "Address"],
  pagerduty: ["PagerDuty", "URL, unless it is events.pagerduty.com", "Routing key"],
  alertmanager: ["Alertmanager", "URL", token],
  healthchecks: ["Healthchecks", "URL with the ping key"],
  cronitor: ["Cronitor", "URL with the API key"],
  heartbeat: ["Heartbeat", "URL of a check that alerts when pings stop"],
};

/** The services that get events unless they ask for incidents. */
const withChoice = ["slack", "teams", "discord", "webhook", "ntfy"];

const admin = /** @type {const} */ ({ role: "admin", scope: "*" });

/** @param {import("../navigation.js").Page} page */
export async function open(page) {
  await identified;
  page.title("Notifications");
  if (!may("admin")) return { node: empty("Only admins can see the receivers.") };

  /** @type {Map<string, import("../../api").ReceiverTest>} the latest test of each receiver */
  const tests = new Map();
  /** @param {string} name */
  async function test(name) {
    tests.delete(name);
    await list.refresh();
    tests.set(name, (await request("POST", pathOf("receiver", name, "/test"))).data);
    await list.refresh();
  }
  /** @param {Receiver} [former] */
  async function edit(former) {
    tests.delete(String(await form(former)));
    await list.refresh();
  }
  /** @param {Receiver} receiver */
  function row(receiver) {
    const { name, service, source, error } = receiver;
    /** @type {(label: string, act: () => Promise<void>, kind?: string) => Child} */
    const button = (label, act, kind = "") =>
      action({ label, name: `${label} ${name}`, class: `small ${kind}`, ...admin, scope: receiver.scope ?? "*", act });
    return h("li", { "data-key": name, "data-row": true },
      h("div", null, h("b", null, name), " ", h("span", { class: "word" }, services[service]?.[0] ?? service),
        h("p", { class: "soft" }, receiver.host, " ", origin(receiver), receiver.incidents && " · gets incidents"),
        h("div", { role: "status" }, error && h("p", { class: "amber" }, error), outcome(tests.get(name)))),
      h("div", { class: "does" }, button("Test", () => test(name)), source === "cluster" && [
        button("Edit", () => edit(receiver)),
        button("Delete", () => remove(receiver).then(list.refresh), "danger"),
      ]));
  }
  /** @type {ReturnType<typeof panel>} */
  const list = panel({
    signal: page.signal,
    when: (digest) => digest.cluster,
    load: (signal) => get("v1/receivers", null, signal),
    view: (/** @type {Receiver[]} */ all) =>
      (all.length ? h("ul", { class: "entries" }, all.map(row)) : empty("There are no receivers yet.")),
  });
  const head = h("div", { class: "head" }, h("h1", null, "Notifications"),
    h("div", { class: "actions" }, action({ label: "New receiver", ...admin, act: () => edit() })),
    h("p", { class: "soft" }, "Receivers get ", h("a", { href: "manual/notifications#incidents" }, "the problems"),
      " of all jobs, unless a scope has its own. A test sends a made-up failure and its recovery."));
  return { node: h("div", { class: "access" }, head, list.node) };
}

/** @param {Receiver} receiver */
function origin({ source, scope }) {
  if (scope) return ["(for scope ", h("a", { href: editAddress("scope", scope) }, scope), ")"];
  return source === "configuration" && "(in the leader’s configuration)";
}

/** @param {import("../../api").ReceiverTest} [test] */
const outcome = (test) => test && [
  test.error
    ? h("p", { class: "amber" }, `The test failed: ${test.error}`)
    : h("p", null, `✓ ${test.member} sent: ${test.messages}.`),
  test.answer && h("p", null, "Answer: ", h("code", null, test.answer)),
];

/**
 * form asks for a new receiver, or for another address. It returns the name, once that is saved.
 * @param {Receiver} [former]
 */
function form(former) {
  const name = nameField();
  const [url, key] = [0, 1].map(() => h("input", { autocomplete: "off", autocapitalize: "off", spellcheck: "false" }));
  const service =
    h("select", { onchange: draw }, Object.entries(services).map(([value, [title]]) => h("option", { value }, title)));
  const address = h("div", { class: "access-form" });
  const incidents = h("input", { type: "checkbox", checked: former ? Boolean(former.incidents) : true });
  const option = choice(incidents, "Send incidents: one message when a problem begins, and one when it ends");
  function draw() {
    const [, urlLabel, keyLabel] = services[service.value];
    key.value = "";
    address.replaceChildren(labelled(urlLabel, url), keyLabel ? labelled(keyLabel, key) : "",
      withChoice.includes(service.value) ? option : "");
  }
  if (former) service.value = former.service;
  url.autofocus = Boolean(former);
  draw();
  const fields = h("div", { class: "access-form" }, !former && [labelled("Name", name), labelled("Service", service)],
    address,
    h("p", { class: "soft" }, "Stored encrypted, and never shown again.",
      former && " Saving replaces all former values.", former?.error && aboutIncidents(former)));
  return ask(former ? `Edit ${former.name}` : "New receiver", fields, {
    does: "Save",
    async act() {
      const chosen = former?.name ?? name.value.trim();
      /** @type {Receiver[]} */
      const others = former ? [] : await get("v1/receivers");
      if (others.some((other) => other.name === chosen)) throw new Error(`A receiver named ${chosen} already exists.`);
      const asks = incidents.checked && withChoice.includes(service.value);
      const body = { service: service.value, url: url.value, key: key.value, incidents: asks || undefined };
      await request("PUT", pathOf("receiver", chosen), { body });
      toast(`${chosen} saved. Test it now.`);
      return chosen;
    },
  });
}

/**
 * aboutIncidents says what becomes of the open incidents of a receiver that is deleted, or gets another address.
 * @param {Receiver} receiver
 */
function aboutIncidents({ incidents, error }) {
  if (!incidents) return "";
  return error
    ? " The current address fails, so close its open incidents by hand."
    : " Its open incidents will be closed.";
}

/** @param {Receiver} receiver */
async function remove(receiver) {
  const { name } = receiver;
  const effect = `The receiver gets no more notifications.${aboutIncidents(receiver)}`;
  if (!(await confirm(`Delete ${name}?`, effect, "Delete", { danger: true }))) return;
  await request("DELETE", pathOf("receiver", name));
  toast(`${name} deleted.`);
}
