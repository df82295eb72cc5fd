// Says that a list of executions is cut short.

import {h} from "../dom.js";
import {instant, when} from "../time.js";

/**
 * completeSince returns the time before which a response may lack executions; null if it lacks none.
 * @param {Headers} headers
 */
export const completeSince = (headers) => instant(headers.get("X-Orrery-Complete-Since"));

/**
 * cutNote warns of the gaps in a list, once it reaches them.
 * @param {Date | null} since
 * @param {boolean} more older executions can be loaded
 * @param {string | undefined} oldest when the last one in the list was created
 */
export const cutNote = (since, more, oldest) => since && (!more || Date.parse(oldest ?? "") < since.getTime())
  && h("p", {class: "soft gaps", role: "note"},
    `The history is complete only since ${when(since)}: some earlier executions are no longer kept.`);

/**
 * warnings returns what a response warns of, such as an archive that cannot be read.
 * @param {Headers} headers
 * @returns {string[]}
 */
export const warnings = (headers) => (headers.get("Warning")?.match(/"(?:[^"\\]|\\.)*"/g) ?? []).map((text) => {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
});

/** @param {Iterable<string>} all warnings */
export const warningNotes =
  (all) => [...all].map((text) => h("p", {class: "soft gaps", role: "note"}, `Warning: ${text}`));
