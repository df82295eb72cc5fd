// What an execution has cost: its CPU time, and its largest process.

import {span} from "../time.js";

/** @typedef {import("../../api").Cost} Cost */

/**
 * memoryText is the size of the largest process. A process that was too small to measure has
 * only the size of the supervisor that started it, which is not shown.
 * @param {Cost} cost
 */
export function memoryText(cost) {
  const mib = Math.ceil(cost.memory_bytes / (1 << 20));
  if (cost.memory_at_most) return "little memory";
  return mib < 1024 ? `${mib} MiB` : `${Math.ceil(10 * mib / 1024) / 10} GiB`;
}

/**
 * costText has both figures, for a row or a tooltip.
 * @param {Cost} cost
 */
export const costText = (cost) => `${span(cost.cpu_seconds)} CPU, ${memoryText(cost)}`;
