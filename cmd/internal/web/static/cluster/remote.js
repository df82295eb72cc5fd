// What the table of members says about the life of a remote worker.

import {h} from "../dom.js";
import {time} from "../parts.js";
import {hour, shortDuration} from "../time.js";

/** @typedef {import("../../api").RemoteWorker} RemoteWorker */

/** notice is how long before a certificate expires the status warns, in milliseconds. */
const notice = 30 * 24 * hour;

/** origin says who has admitted a worker, and from where it last connected. */
export function origin(/** @type {RemoteWorker} */ {token, address}) {
  return [h("span", { class: "soft" }, `token ${token}`), address && h("span", { class: "soft" }, `from ${address}`)];
}

/** absence says since when a worker is away, and how long it may be. */
export function absence(/** @type {RemoteWorker} */ w) {
  return [
    w.away_since && h("div", { class: "soft" }, "since ", time(w.away_since, { seconds: false })),
    w.away_up_to && h("div", { class: "soft" }, `may be away for ${shortDuration(w.away_up_to)}`),
    w.away_since && w.forget_after
      && h("div", { class: "soft" }, `removed after ${shortDuration(w.forget_after)} away`),
  ];
}

/** wayIn says when the certificates expire that a worker needs, and whether its key was copied. */
export function wayIn(/** @type {RemoteWorker} */ {certificate_expires_at: expires, copy}) {
  const left = Date.parse(expires ?? "") - Date.now();
  const verb = left > 0 ? "expires" : "expired";
  return [
    expires
      && h("div", { class: left < notice ? "amber" : "soft" }, `certificate ${verb} `, time(expires, { ago: true })),
    copy && h("div", { class: "amber" }, "another machine used its key ", time(copy.at, { ago: true })),
  ];
}
