// The cluster's members: the quorum, each member's state and role, and the admin actions.

import {post, request} from "../api.js";
import {confirm, toast} from "../dialog.js";
import {h} from "../dom.js";
import {warnings} from "../executions/cut.js";
import {action, badge, scopeName, time, undoable} from "../parts.js";
import {cluster} from "../state.js";
import {plural} from "../time.js";

import {absence, origin, wayIn} from "./remote.js";

/** @typedef {import("../../api").Member} Member */
/** @typedef {import("../../api").Peer} Peer */

const numbers = ["none", "one", "two", "three", "four", "five"];

/** @param {number} n */
const word = (n) => numbers[n] ?? String(n);

/**
 * quorum counts the servers that vote.
 * @param {readonly Peer[]} peers
 * @param {readonly Member[]} members
 */
export function quorum(peers, members) {
  const voters = peers.filter((peer) => peer.voter);
  const alive = voters.filter((peer) => members.some((m) => m.Name === peer.node && m.statusText === "alive"));
  const needed = Math.floor(voters.length / 2) + 1;
  return { all: voters.length, alive: alive.length, needed, spare: alive.length - needed };
}

/**
 * verdict says whether a server may fail, and what would help.
 * @param {ReturnType<typeof quorum>} q
 * @param {boolean} [led] a leader is known
 * @returns {{text: string, kind: "good" | "amber" | "bad", more: string}}
 */
export function verdict({all, alive, needed, spare}, led = true) {
  const there = alive === all ? `${all} servers` : `${alive} of ${all} servers answer`;
  if (spare < 0) {
    return {
      text: `${there}: too few to elect a leader.`,
      kind: "bad",
      more: `A quorum needs ${needed} servers. Until you start more, no job starts and nothing can be changed.`
    };
  }
  if (!led) {
    return {
      text: `${there}: there is no leader.`,
      kind: "bad",
      more: "The servers have a quorum. If the election takes more than a few seconds, check their logs."
    };
  }
  if (all === 1) {
    return {
      text: "One server: no job starts while it is down.",
      kind: "amber",
      more: "A cluster of three servers survives the loss of one."
    };
  }
  if (spare === 0) {
    return {
      text: `${there}: scheduling stops if one ${alive < all ? "more fails" : "fails"}.`,
      kind: "amber",
      more: alive < all ? "Restart the missing server or replace it." : "Add a server to survive the loss of one."
    };
  }
  const lost = alive < all ? `${word(spare)} more` : word(spare);
  return { text: `${there}: the cluster survives the loss of ${lost}.`, kind: "good", more: "" };
}

/**
 * @typedef {{members: Member[], peers: Peer[] | null, running: Map<string, number> | null, more: boolean}} Known
 * peers, running: null if unknown
 */

/** states maps a gossip status to a badge and its label. */
const states = /** @type {Record<string, [string, string]>} */ ({
  alive: ["succeeded", "alive"],
  leaving: ["queued", "leaving"],
  left: ["cancelled", "left"],
  failed: ["failed", "does not answer"]
});

/** state returns the badge of a member. */
function state(/** @type {Member} */ m) {
  if (m.remote?.away_as_expected) return badge("cancelled", "away");
  if (m.remote && m.statusText === "failed") return badge("failed", "not connected");
  return badge(...(states[m.statusText] ?? ["", m.statusText]));
}

/** own are the tags that a member sets for internal use. */
const own = ["bootstrap", "expect", "port", "rpc_addr", "server", "version"];

/** leads says whether a server leads. */
const leads = (/** @type {Known} */ known, /** @type {string} */ name) =>
  known.peers?.find((peer) => peer.leader)?.node === name || cluster.overview?.leader === name;

/** shownTags returns a member's tags without the internal ones, sorted. */
const shownTags = (/** @type {Member} */ m) =>
  Object.entries(m.Tags ?? {}).filter(([name]) => !own.includes(name) || isGranted(m, name)).sort();

/** isGranted says whether a remote worker has a tag from its token. It chooses the others itself. */
const isGranted = (/** @type {Member} */ m, /** @type {string} */ name) => Object.hasOwn(m.remote?.tags ?? {}, name);

/** rank puts failed members first. Remote workers come after the servers, so that hundreds of them hide none. */
function rank(/** @type {Member} */ m) {
  if (m.remote?.copy) return 2;
  if (m.statusText === "left" || m.remote?.away_as_expected) return 5;
  if (m.statusText === "failed") return m.remote ? 2 : 0;
  return m.server ? 1 : m.remote ? 4 : 3;
}

/**
 * table lists the first members.
 * @param {Known} known
 * @param {object} shown
 * @param {string} shown.filter a part of their name, or of a tag
 * @param {number} shown.limit
 * @param {() => void} shown.showAll lifts the limit
 * @param {() => unknown} done is called when a member may have changed
 */
export function table(known, {filter, limit, showAll}, done) {
  const matches = (/** @type {Member} */ m) => [m.Name, ...shownTags(m).map((tag) => tag.join("="))].some(
    (text) => text.toLowerCase().includes(filter.trim().toLowerCase()));
  const members = known.members.filter(matches).sort(
    (a, b) => rank(a) - rank(b) || a.Name.localeCompare(b.Name, "en", { numeric: true }));
  const newest = versions(known.members).at(0)?.[0];
  const unknown = (known.peers ?? []).filter((peer) => !known.members.some((m) => m.Name === peer.node));
  return [
    h("table", { class: "members" },
      h("thead", null, h("tr", null, ["Member", "State", "Role", "Version", "Running", "Tags", "Executors",
        ""].map((text) => h("th", { scope: "col" }, text)))),
      h("tbody", null,
        members.slice(0, limit)
          .map((m) =>
                 h("tr", { "data-key": m.Name, "data-row": true },
                   h("td", { class: "name" }, h("b", { title: m.Name }, m.Name),
                     m.remote ? origin(m.remote) : h("span", { class: "soft" }, m.Addr)),
                   h("td", { class: "state" }, state(m),
                     m.draining && (m.remote || m.statusText === "alive") && [" ", badge("disabled", "drained")],
                     m.sick && [" ", badge("failed", "sick")], m.remote && absence(m.remote)),
                   h("td", { class: "part" }, role(known, m)),
                   h(
                     "td", {
                       class: m.version !== newest && m.statusText === "alive" ? "version other" : "version",
                       title: m.version
                     },
                     m.version ?? ""),
                   h("td", { class: "load" }, runs(known, m.Name)),
                   h("td", { class: "tags" },
                     shownTags(m).map(
                       ([name, value]) => h("span",
                         isGranted(m, name) ? { class: "tag granted", title: "Granted by the worker’s token" }
                                            : { class: "tag" },
                         `${name}=${value}`))),
                   h("td", { class: "executors soft" }, (m.executors ?? []).join(", ")),
                   h("td", { class: "does" }, buttons(known, m, done)))),
        unknown.map(
          (peer) => h("tr", { "data-key": `log ${peer.node}`, "data-row": true },
            h("td", { class: "name" }, h("b", null, peer.node), h("span", { class: "soft" }, peer.address)),
            h("td", { class: "state" }, badge("lost", "unknown")),
            h("td", { class: "part", colspan: 5 }, peer.voter ? "voting raft server" : "raft server"),
            h("td", { class: "does" }, remove(known, peer.node, true, done)))))),
    !members.length && h("p", { class: "soft rest" }, "No member’s name or tags match the filter."),
    members.length > limit
      && h("p", { class: "soft rest" }, `These are the first ${limit} of ${plural(members.length, "member")}. `,
        h("button", { type: "button", class: "small", onclick: showAll }, "Show all"))
  ];
}

/**
 * versions lists the versions of the live members, newest first, each with its members. Remote workers do not count:
 * they may claim any.
 * @param {readonly Member[]} members
 * @returns {[string, string[]][]}
 */
export function versions(members) {
  /** @type {Map<string, string[]>} */
  const all = new Map();
  for (const m of members) {
    if (m.statusText === "alive" && m.version && !m.remote) all.set(m.version, [...(all.get(m.version) ?? []), m.Name]);
  }
  return [...all].sort(([a], [b]) => b.localeCompare(a, "en", { numeric: true }));
}

/**
 * role describes a member's role in the cluster.
 * @param {Known} known
 * @param {Member} m
 */
function role(known, m) {
  if (m.remote) return [`remote worker for ${scopeName(m.remote.scope)}`, wayIn(m.remote)];
  if (!m.server) return "worker";
  if (leads(known, m.Name)) {
    return [h("b", null, "leader"), cluster.overview?.since && [" since ", time(cluster.overview.since)]];
  }
  const behind = cluster.overview?.behind.find((/** @type {import("../../api").Lag} */ lag) => lag.member === m.Name);
  if (behind?.entries) {
    return h("span", { class: "amber" }, `server, ${plural(behind.entries, "entry", "entries")} behind`);
  }
  const peer = known.peers?.find((each) => each.node === m.Name);
  return known.peers && !peer ? "server, not a raft peer" : peer && !peer.voter ? "server, not voting yet" : "server";
}

/**
 * @param {Known} known
 * @param {string} name
 */
function runs({ running, more }, name) {
  if (!running) return "";
  const n = running.get(name) ?? 0;
  return n
    ? h("a", { href: `#/executions?${new URLSearchParams({ state: "running", member: name })}` },
        `${n}${more ? "+" : ""}`)
    : h("span", { class: "soft" }, "0");
}

/**
 * @param {Known} known
 * @param {Member} m
 * @param {() => unknown} done
 */
function buttons(known, m, done) {
  if (!m.remote && ["failed", "left"].includes(m.statusText)) return remove(known, m.Name, m.server, done);
  return [
    leads(known, m.Name) && action({
      label: "Transfer",
      role: "admin",
      scope: "*",
      class: "small",
      name: `Transfer leadership from ${m.Name}`,
      not: servers(known).length > 1 ? "" : "No other server can lead.",
      act: () => transferLeadership(m.Name, done)
    }),
    m.draining
      ? action({
          label: "Undrain",
          role: "admin",
          scope: "*",
          class: "small",
          name: `Undrain ${m.Name}`,
          act: () => setDrained(m.Name, false, done)
        })
      : action({
          label: "Drain",
          role: "admin",
          scope: "*",
          class: "small",
          name: `Drain ${m.Name}`,
          act: () => drain(known, m, done)
        }),
    m.remote && removeWorker(known, m, done),
  ];
}

/**
 * canStandIn says whether another member may get a member's jobs, as far as being remote decides that.
 * @param {Member} other
 * @param {Member} m
 */
function canStandIn(other, { remote }) {
  if (!remote) return !other.remote;
  return [undefined, "*", remote.scope].includes(other.remote?.scope)
    && Object.entries(remote.tags).every(([name, value]) => other.Tags?.[name] === value);
}

/** @param {Known} known */
const servers = ({ members }) => members.filter((m) => m.server && m.statusText === "alive");

/**
 * @param {Known} known
 * @param {Member} m
 * @param {() => unknown} done
 */
async function drain(known, m, done) {
  const others = known.members.filter(
    (other) => other.Name !== m.Name && canStandIn(other, m) && other.statusText === "alive" && !other.draining);
  const lost = (m.executors ?? []).filter((name) => !others.some((other) => other.executors?.includes(name)));
  const n = known.running?.get(m.Name) ?? 0;
  const confirmed = await confirm(`Drain ${m.Name}?`,
    [
      h("p", null, "The member gets no new work until you undrain it, even after a restart. ",
        n ? `It will finish ${plural(n, "running execution")}.` : "Nothing is running there.",
        m.server && " It remains a voting server."),
      !others.length
        ? h("p", { class: "warns" },
            m.remote ? "No other member has the tags of this worker’s token, so jobs that require those tags will wait."
                     : "No other member accepts work: all jobs will wait.")
        : lost.length > 0
          && h("p", { class: "warns" },
            `No other member has the executor ${lost.join(", ")}, so jobs that need it will wait.`),
    ],
    `Drain ${m.Name}`);
  if (confirmed) await setDrained(m.Name, true, done);
}

/**
 * @param {string} name
 * @param {boolean} drained
 * @param {() => unknown} done
 */
async function setDrained(name, drained, done) {
  const set = async (/** @type {boolean} */ to) => {
    await request(to ? "POST" : "DELETE", `v1/members/${encodeURIComponent(name)}/drain`);
    await done();
    return to ? `${name} gets no new work.` : `${name} gets new work again.`;
  };
  undoable(await set(drained), () => set(!drained), "admin");
}

/**
 * @param {string} name
 * @param {() => unknown} done
 */
async function transferLeadership(name, done) {
  const confirmed = await confirm("Transfer leadership?",
    h("p", null,
      `Another server takes over from ` +
        `${name} within moments. Running jobs continue. Jobs due in between start once there is a new leader.`),
    "Transfer");
  if (!confirmed) return;
  await post("v1/raft/transfer-leader");
  toast("Leadership transferred.");
  await done();
}

/**
 * remove returns the button that removes a member from the cluster.
 * @param {Known} known
 * @param {string} name
 * @param {boolean} server
 * @param {() => unknown} done
 */
function remove(known, name, server, done) {
  return action({
    label: "Remove",
    role: "admin",
    scope: "*",
    class: "small danger",
    name: `Remove ${name}`,
    act: async () => {
      const after =
        known.peers && server ? verdict(quorum(known.peers.filter((peer) => peer.node !== name), known.members)) : null;
      const confirmed = await confirm(`Remove ${name}?`,
        [
          h("p", null,
            `Only remove a member that will not return. If ${name} is just restarting, wait: it rejoins by itself.`),
          server
            && h("p", null, "The server no longer counts for the quorum. ",
              after && ["After the removal: ", h("b", null, after.text)]),
        ],
        `Remove ${name}`, { danger: true });
      if (!confirmed) return;
      await request("DELETE", `v1/members/${encodeURIComponent(name)}`);
      toast(`${name} removed.`);
      await done();
    },
  });
}

/**
 * removeWorker returns the button that removes a remote worker, connected or not.
 * @param {Known} known
 * @param {Member} m
 * @param {() => unknown} done
 */
function removeWorker(known, { Name: name }, done) {
  return action({
    label: "Remove",
    role: "admin",
    scope: "*",
    class: "small danger",
    name: `Remove ${name}`,
    act: async () => {
      const n = known.running?.get(name) ?? 0;
      const confirmed = await confirm(`Remove ${name}?`,
        [
          h("p", null,
            "This revokes the worker’s key, so it gets no more jobs. To rejoin, it needs an empty data-dir " +
              "and a valid token."),
          n > 0
            && h("p", { class: "warns" },
              `${plural(n, "running execution")} will be lost. To avoid that, drain the worker first.`),
        ],
        `Remove ${name}`, { danger: true });
      if (!confirmed) return;
      const warned = warnings((await request("DELETE", `v1/members/${encodeURIComponent(name)}`)).headers);
      toast([`${name} removed.`, warned.map((text) => ` But ${text}`)], "good", { stays: warned.length > 0 });
      await done();
    },
  });
}
