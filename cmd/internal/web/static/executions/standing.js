// Where items stand in their run.

import {isOpen, stateLabel} from "../parts.js";

/** @typedef {import("../../api").Execution} Execution */

/** ownStates are those that only items have, each with the state whose colour it takes. */
const ownStates = /** @type {Record<string, [state: string, label: string]>} */ ({
  done: ["succeeded", "marked as done"],
  not_started: ["skipped", "not started"],
  awaited: ["queued", "awaited"],
  away: ["queued", "away"],
});

/**
 * itemState returns the state and the label for the badge of an item.
 * @param {Execution} x
 * @returns {[state: string, label: string]}
 */
export function itemState(x) {
  const state = isOpen(x) && !x.attempt ? "queued" : x.state;
  return ownStates[x.item_state ?? ""] ?? [state, stateLabel(state)[1]];
}

/**
 * unfinished counts the items of an ended execution that need a retry of their own.
 * @param {import("../../api").Progress} progress
 */
export const unfinished = ({total, succeeded, left = 0}) => total - succeeded + left;

/**
 * onlyAwaits reports whether an ended execution lacks only items that have not succeeded in the job that it follows.
 * They follow the repair of that job.
 * @param {Execution} x
 */
export const onlyAwaits = ({progress}) => Boolean(progress?.awaited && unfinished(progress) === 0);
