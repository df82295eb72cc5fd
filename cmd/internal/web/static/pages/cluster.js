// The cluster page: members, quorum, pauses, resources, settings and the audit log.

import {resumeChanges} from "../actions.js";
import {address, get, post, request} from "../api.js";
import {archive} from "../cluster/archive.js";
import {quorum, table, verdict, versions} from "../cluster/members.js";
import {change, inForce, settings} from "../cluster/settings.js";
import {definitions} from "../definitions.js";
import {confirm} from "../dialog.js";
import {h, show} from "../dom.js";
import {auditWarnings, warningNotes} from "../executions/cut.js";
import {team} from "../navigation.js";
import {panel} from "../panel.js";
import {action, empty, executionAddress, jobAddress, time} from "../parts.js";
import {resume as resumeSchedule} from "../resume.js";
import {cluster, identified, loadOverview, may, unknownSince, watch} from "../state.js";
import {plural} from "../time.js";

/** @typedef {import("../cluster/members.js").Known} Known */

/** counted is the most running executions to count. */
const counted = 1000;

/** listed is how many members are shown at first. */
const listed = 25;

/** often is the refresh interval for those counts, in milliseconds. */
const often = 5000;

/** @param {import("../navigation.js").Page} page */
export async function open(page) {
  await identified; // the audit log is only requested for admins
  page.title("Cluster");
  let query = page.query;
  const head = h("section", { class: "verdict" }, h("h1", null, "Cluster"));
  const pauses = h("div", { class: "pauses" });

  let limit = listed;
  const showAll = () => {
    limit = Infinity;
    members.redraw();
  };
  const filter = h("input", {
    type: "search",
    "aria-label": "Filter members by name or tag",
    placeholder: "Filter members by name or tag",
    hidden: true,
    spellcheck: "false",
    oninput: () => members.redraw()
  });
  /** @type {ReturnType<typeof panel>} */
  const members = panel({
    title: "Members",
    signal: page.signal,
    class: "members-panel",
    when: (digest) => digest.more || digest.cluster,
    load: known,
    view: (answer) => {
      drawHead(head, answer);
      filter.hidden = answer.members.length <= listed && !filter.value;
      return table(answer, { filter: filter.value, limit, showAll }, async () => {
        await members.refresh();
        await loadOverview();
      });
    },
  });
  /** @type {ReturnType<typeof panel>} */
  const config = panel({
    title: "Cluster settings",
    signal: page.signal,
    when: (digest) => digest.more || digest.cluster,
    load: inForce,
    tools: () => change(() => config.refresh()),
    view: settings,
  });
  const archived = may("admin", "*") ? archive(page.signal) : null;
  const did = audit(page, () => query.get("who") ?? "");

  const notifications = may("admin")
    && h("section", { class: "panel framed" }, h("header", null, h("h2", null, "Notifications")),
      h("p", { class: "body" }, h("a", { href: "#/notifications" }, "Set up and test receivers"),
        ", such as Slack or a webhook."));
  const snapshot = h("section", { class: "panel framed" }, h("header", null, h("h2", null, "Snapshot")));
  const body = h("div", { class: "body" });
  snapshot.append(body);
  watch(() => {
    drawPauses(pauses);
    show(body,
      h("p", null,
        "All jobs, their history and the settings in one file. " +
          "The file shows passwords that are written in job definitions. Secrets set with ",
        h("code", null, "orrery secret"), " stay encrypted."),
      action({
        label: "Download",
        role: "admin",
        scope: "*",
        act: () => h("a", { href: address("v1/snapshot"), download: "" }).click()
      }),
      h("p", { class: "soft" }, "To restore it: ", h("code", null, "orrery snapshot restore FILE")));
    members.redraw();
    config.redraw();
  }, page.signal);

  const again = setInterval(() => {
    if (document.hidden || document.querySelector("dialog[open]")) return;
    members.refresh();
    archived?.refresh();
  }, often);
  page.signal.addEventListener("abort", () => clearInterval(again));
  return {
    node: h("div", { class: "cluster" }, head, filter, members.node,
      h("div", { class: "columns" }, config.node,
        h("div", null, pauses, notifications, definitions("resource", page.signal).node, archived?.node, snapshot)),
      did.node),
    queryChanged: (/** @type {URLSearchParams} */ now) => {
      query = now;
      did.refresh();
    },
  };
}

/**
 * known loads the members. Their raft state and load may be missing.
 * @param {AbortSignal} signal
 * @returns {Promise<Known>}
 */
async function known(signal) {
  const [members, peers, running] = await Promise.all([
    get("v1/members", {}, signal),
    get("v1/raft/peers", {}, signal).catch(() => null),
    request("GET", "v1/executions",
      { query: { state: "running,cancelling", items: "true", limit: counted, output_size_limit: 1 }, signal })
      .catch(() => null),
  ]);
  /** @type {Map<string, number>} */
  const by = new Map();
  for (const x of /** @type {import("../../api").Execution[]} */ (running?.data ?? [])) {
    by.set(x.node_name, (by.get(x.node_name) ?? 0) + 1);
  }
  return { members, peers, running: running && by, more: Boolean(running?.headers.get("X-Orrery-More")) };
}

/**
 * drawHead says whether a server may fail.
 * @param {Element} node
 * @param {Known} answer
 */
function drawHead(node, { members, peers }) {
  if (cluster.error) return show(node, h("h1", { class: "soft" }, unknownSince()));
  const { text, kind, more } = peers
    ? verdict(quorum(peers, members), cluster.overview?.leader !== "")
    : { text: "Cluster", kind: "", more: "The raft servers are currently unknown." };
  const apart = versions(members);
  const here = members.filter((m) => m.statusText !== "left").length;
  show(node, h("h1", { class: kind }, text),
    h("p", { class: "soft" }, plural(here, "member"),
      cluster.overview?.leader ? `. The leader is ${cluster.overview.leader}. ` : ". ", more),
    apart.length > 1
      && h("p", { class: "apart" }, h("b", null, `${apart.length} versions are running. `),
        apart.map(([version, names], i) => [i > 0 && ", ", h("b", null, version),
                    ` on ${names.length > 4 ? plural(names.length, "member") : names.join(", ")}`]),
        ". New features are available once all servers support them."));
}

/** @param {Element} node */
function drawPauses(node) {
  const o = cluster.overview;
  /**
   * @param {string} title
   * @param {boolean} paused
   * @param {string} now
   * @param {string} means
   * @param {string} pause its path
   * @param {() => Promise<void>} resume
   */
  const one = (title, paused, now, means, pause,
    resume) => h("li", null, h("span", null, h("b", null, title), " ", now), h("span", { class: "end" }, action({
    label: paused ? "Resume" : "Pause",
    role: "write",
    scope: "*",
    class: paused ? "small primary" : "small",
    name: `${paused ? "Resume" : "Pause"}: ${title}`,
    act: async () => {
      if (paused) return resume();
      if (!(await confirm(`Pause: ${title.toLowerCase()}?`, means, "Pause"))) return;
      await post(pause);
      await loadOverview();
    },
  })));
  show(node,
    o
      && h("section", { class: "panel framed" }, h("header", null, h("h2", null, "Pauses")),
        h("div", { class: "body" },
          h("ul", { class: "rows" },
            one("Schedule", o.schedule_paused, o.schedule_paused ? "paused: no job starts when it is due" : "active",
              "No job in the cluster starts on schedule until you resume it. Running jobs continue. " +
                "Each job’s misfire rule then decides which missed due times still run.",
              "v1/schedule/pause", () => resumeSchedule("")),
            one("Job changes", o.writes_paused, o.writes_paused ? "paused" : "allowed",
              "Jobs cannot be created or changed until you resume this. " +
                "The schedule continues; jobs can still be run, disabled and deleted.",
              "v1/pause", resumeChanges)))));
}

/** @typedef {import("../../api").AuditRow} Row */

/** pageSize is how many rows are shown at first, and how many more each time. */
const pageSize = 15;

/** words are the verbs of the audit log. */
const words = /** @type {Record<string, string>} */ ({
  create_job: "created",
  update_job: "changed",
  delete_job: "deleted",
  detach_job: "detached",
  rename_job: "renamed",
  enable_job: "enabled",
  disable_job: "disabled",
  run_job: "ran",
  test_receiver: "tested the receiver",
  test_job: "started a test run of",
  backfill_job: "backfilled",
  book_job: "booked",
  move_out: "moved",
  acknowledge: "acknowledged",
  unacknowledge: "unacknowledged",
  dismiss: "dismissed work of",
  rerun_early: "repeated the early executions of",
  clear_history: "cleared the history of",
  cancel_execution: "cancelled",
  pause_schedule: "paused the schedule",
  resume_schedule: "resumed the schedule",
  pause_writes: "paused job changes",
  resume_writes: "resumed job changes",
  set_config: "changed the settings",
  set_archive: "set the archive",
  take_over_archive: "took over the archive",
  note_rollback: "noted a rollback:",
  read_archive: "read the archive that was unreadable during a restore",
  flush_archive: "began to flush the archive",
  flush_archive_failed: "failed to flush the archive:",
  delete_archive: "turned off the archive",
  put_calendar: "saved the calendar",
  delete_calendar: "deleted the calendar",
  put_pause: "saved the pause",
  delete_pause: "deleted the pause",
  resume_pause: "ended the pause",
  cancel_backfill: "cancelled the backfill of",
  put_resource: "saved the resource",
  delete_resource: "deleted the resource",
  release_execution: "released",
  approve_execution: "approved an execution of",
  reject_execution: "rejected an execution of",
  weaken_approval: "weakened the approval of",
  bypass_approval: "bypassed the approval of",
  retry_execution: "retried",
  mark_done: "marked as done",
  cancel_booking: "cancelled a booking of",
  release_booking: "released bookings of",
  discard_booking: "discarded bookings of",
  set_secret: "set the secret",
  remove_secret: "removed the secret",
  leave: "made a member leave",
  join: "made a member rejoin",
  drain_member: "drained",
  undrain_member: "undrained",
  remove_member: "removed the member",
  admit_worker: "admitted the remote worker",
  forget_worker: "removed the absent remote worker",
  resign_worker: "released the remote worker",
  expect_absence: "set the expected absence of",
  copied_key: "saw two machines use the key of",
  close_link: "disconnected the remote worker",
  remove_server: "removed the raft server",
  log_in: "logged in",
  end_login: "ended a login of",
  put_scope: "saved the scope",
  delete_scope: "deleted the scope",
  create_token: "created the token",
  revoke_token: "revoked the token",
  transfer_leadership: "transferred leadership",
  dismiss_dropped_writes: "dismissed the dropped writes",
  choose_state: "chose the state of",
  take_snapshot: "took a snapshot",
  save_recording: "saved the recording of",
  restore_snapshot: "restored a snapshot",
});

/**
 * audit lists the audit log.
 * @param {import("../navigation.js").Page} page
 * @param {() => string} who the name of a token; "": all
 */
export function audit(page, who) {
  let shown = pageSize;
  const isAdmin = () => may("admin", team() || undefined);
  const list = panel({
    title: "Audit log",
    signal: page.signal,
    class: "audit",
    when: (digest) => isAdmin() && (digest.more || digest.cluster || digest.jobs.length > 0),
    load: async (signal) => {
      if (!isAdmin()) return null;
      const { data, headers } =
        await request("GET", "v1/audit", { query: { who: who(), scope: team(), _start: 0, _end: shown }, signal });
      return {
        rows: /** @type {Row[]} */ (data),
        more:
          data.length < Number(headers.get("X-Total-Count")) || (data.length === shown && headers.has("X-Orrery-More")),
        warned: auditWarnings(headers)
      };
    },
    tools: () => who()
      && h("button", {
           type: "button",
           class: "small",
           onclick: () => page.setQuery({ who: null }, { push: true }),
           "aria-label": `Remove filter ${who()}`
         },
        h("span", { class: "soft" }, "only"), who(), h("span", { "aria-hidden": "true" }, "×")),
    view: (answer) => {
      if (!answer) return empty("Only admins can see the audit log, since it shows token names and client addresses.");
      if (!answer.rows.length) return [empty("No changes in the last 92 days."), warningNotes(answer.warned)];
      return [
        h("ul", { class: "rows" },
          answer.rows.map(
            (row) => h("li", { "data-key": row.id, "data-row": true },
              h("span", { class: "did" },
                h("a",
                  { href: `#/cluster?${new URLSearchParams({ who: row.who })}`, title: `Everything ${row.who} did` },
                  row.who),
                " ", words[row.action] ?? row.action.replaceAll("_", " "), " ", subject(row), remark(row),
                pipelineRun(row)),
              h("span", { class: "end soft" }, row.from && h("span", { class: "from" }, row.from), time(row.at))))),
        warningNotes(answer.warned),
        answer.more
          && h("button", {
               type: "button",
               onclick: () => {
                 shown += pageSize;
                 list.refresh();
               }
             },
            "Show more"),
      ];
    },
  });
  return list;
}

/** remarked are the actions whose rows have a remark. */
const remarked = [
  "release_booking", "discard_booking", "acknowledge", "dismiss", "approve_execution", "reject_execution",
  "weaken_approval", "run_job", "retry_execution", "mark_done", "cancel_execution"
];

/**
 * remark is what a row says besides its job: a key, a number of bookings, items, or a note.
 * @param {Row} row
 */
const remark = ({ job, about, action }) => job && about && remarked.includes(action) && ` (${about})`;

/** @param {Row} row */
function pipelineRun({ run }) {
  if (!run) return null;
  const parts = [run.actor, run.id && `run ${run.id}`, run.commit && `commit ${run.commit.slice(0, 12)}`];
  return h("span", { class: "soft" }, ` (${parts.filter(Boolean).join(", ")})`);
}

/** @param {Row} row */
function subject(row) {
  if (row.execution && row.job) {
    return [
      h("a", { href: row.action === "run_job" ? jobAddress(row.job) : executionAddress(row.job, row.execution) },
        row.job),
      row.action === "run_job" && [" ", h("a", { href: executionAddress(row.job, row.execution) }, row.execution)]
    ];
  }
  if (row.job) {
    return row.action === "delete_job" ? h("b", null, row.job) : h("a", { href: jobAddress(row.job) }, row.job);
  }
  return row.about && h("b", null, row.about);
}
