// A job's versions: compare any two, and restore one.

import {get, jobPath, request} from "../api.js";
import {confirm, toast} from "../dialog.js";
import {changes, fields} from "../diff.js";
import {h} from "../dom.js";
import {panel} from "../panel.js";
import {action, time} from "../parts.js";

/** @typedef {import("../../api").Version} Version */

/**
 * keysOf returns a version in the keys of the manual.
 * @param {Version} version
 */
const keysOf = (version) => version.definition ?? {...version.job };

/**
 * versions lists the versions. The URL names the open one, and the one to compare it with.
 * @param {import("../navigation.js").Page} page
 * @param {string} job
 */
export function versions(page, job) {
  let query = page.query;
  /** @param {number} version */
  const address = (version) => `#/jobs/${encodeURIComponent(job)}?tab=versions${version ? `&version=${version}` : ""}`;

  const list = panel({
    signal: page.signal,
    when: (digest) => digest.more || digest.jobs.includes(job),
    load: (signal) => get(jobPath(job, "/versions"), null, signal),
    view: (/** @type {Version[]} */ all) => {
      const open = Number(query.get("version"));
      return h("ul", { class: "rows versions" },
        all.map(
          (one, i) => h("li",
            { "data-key": one.version, "data-row": true, class: open === one.version ? "open" : null },
            h("a",
              { href: address(open === one.version ? 0 : one.version), "aria-expanded": String(open === one.version) },
              `Version ${one.version}`),
            h("span", { class: "soft" }, time(one.written_at, { ago: true }),
              one.by && one.by !== "anonymous" && ` by ${one.by}`),
            h("span", { class: "why" },
              one.changed_keys?.length ? one.changed_keys.map((field) => [h("code", null, field), " "])
                : i === all.length - 1
                ? (one.version === 1 ? "created" : "oldest version kept")
                : "nothing changed"),
            h("span", { class: "end" }, i === 0 ? h("span", { class: "soft" }, "current") : action({
              label: "Restore",
              class: "small",
              role: "write",
              name: `Restore version ${one.version}`,
              act: () => restore(one, all[0])
            })),
            open === one.version && compared(one, all))));
    },
  });

  /**
   * compared shows what differs between a version and another: the one before it, unless the address names one.
   * @param {Version} one
   * @param {Version[]} all
   */
  function compared(one, all) {
    const at = all.indexOf(one);
    const other = all.find((v) => v.version === Number(query.get("with"))) ?? all[at + 1] ?? all[at - 1];
    if (!other) return h("div", { class: "compared soft" }, "There is no other version to compare it with.");
    const [older, newer] = other.version < one.version ? [other, one] : [one, other];
    const differ = fields(keysOf(older), keysOf(newer));
    return h("div", { class: "compared" },
      h("label", null, "Compared with ",
        h("select", {
          onchange: (/** @type {Event} */ event) =>
            page.setQuery({ with: /** @type {HTMLSelectElement} */ (event.target).value })
        },
          all.filter((v) => v !== one)
            .map((v) => h("option", { value: v.version, selected: v === other },
                   `version ${v.version}${v === all[0] ? ", current" : ""}`)))),
      differ.length ? changes(differ) : h("p", { class: "soft" }, "No differences."));
  }

  /**
   * @param {Version} old
   * @param {Version} now
   */
  async function restore(old, now) {
    const differ = fields(keysOf(now), keysOf(old));
    if (!differ.length) return toast(`Version ${old.version} is the same as the current one.`);
    if (!(await confirm(`Restore version ${old.version} of ${job}?`,
          [h("p", null, "This creates a new version. The current one can be restored later."), changes(differ)],
          "Restore"))) {
      return;
    }
    await request(
      "PUT", jobPath(job), { query: { strict: true }, body: old.job, headers: { "If-Match": `"${now.version}"` } });
    toast(`${job} restored to version ${old.version}.`);
    await list.refresh();
  }

  return {
    node: list.node,
    redraw: list.redraw,
    /** @param {URLSearchParams} to */
    queryChanged(to) {
      query = to;
      list.redraw();
    },
  };
}
