// One event stream for each tab, since all tabs share the browser's six connections to a host. It delivers a
// digest of changes every second, and is closed while the tab is hidden.

import {address} from "./api.js";

/**
 * @typedef {object} Digest the changes since the previous digest
 * @property {number} [index]
 * @property {string[]} jobs that were written, deleted, enabled or disabled
 * @property {{execution: string, job_name: string, state: string, node_name?: string}[]} executions by their latest
 * state
 * @property {Record<string, number>} [counts]
 * @property {boolean} more the lists are incomplete: anything may have changed
 * @property {boolean} cluster members, the leader, calendars, pauses or settings may have changed
 */

/** @type {Set<(digest: Digest) => void>} */
const subscribers = new Set();
/** @type {EventSource | null} */
let source = null;
let refused = 0;
let allowed = false; // the user may read

/**
 * publish passes a digest to all subscribers.
 * @param {Digest} digest
 */
export function publish(digest) {
  for (const fn of [...subscribers]) fn(digest);
}

/** anything may have changed. */
const anything = {
  jobs: [],
  executions: [],
  more: true,
  cluster: true
};

function open() {
  if (source || !allowed || document.hidden || !subscribers.size) return;
  source = new EventSource(address("v1/events", { digest: true }));
  source.addEventListener("begin", () => {
    refused = 0;
    publish(anything); // the stream replays nothing
  });
  source.addEventListener("digest", (event) => publish(JSON.parse(event.data)));
  source.addEventListener("error", () => {
    if (source?.readyState !== EventSource.CLOSED) return; // else the browser tries again by itself
    close();
    setTimeout(open, Math.min(30, 2 ** refused++) * 1000);
  });
}

function close() {
  source?.close();
  source = null;
}

document.addEventListener("visibilitychange", () => {
  if (document.hidden) close();
  else open();
});

/**
 * subscribe calls fn with each digest until signal is aborted. After an interruption, the digest says that
 * anything may have changed.
 * @param {(digest: Digest) => void} fn
 * @param {AbortSignal} signal
 */
export function subscribe(fn, signal) {
  if (signal.aborted) return;
  subscribers.add(fn);
  open();
  signal.addEventListener("abort", () => {
    subscribers.delete(fn);
    if (!subscribers.size) close();
  });
}

/**
 * restart is called when the user has changed.
 * @param {boolean} may whether the new one may read
 */
export function restart(may) {
  close();
  allowed = may;
  refused = 0;
  open();
}

/**
 * touches reports whether a digest may concern a job.
 * @param {Digest} digest
 * @param {string} job
 */
export const touches = (digest, job) =>
  digest.more || digest.jobs.includes(job) || digest.executions.some((x) => x.job_name === job);
