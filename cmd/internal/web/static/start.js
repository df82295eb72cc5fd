// Starting work without repeating it by accident. The cluster decides; this file only turns its refusal into a
// question.

import {request} from "./api.js";
import {confirm} from "./dialog.js";

/**
 * startOnce sends a request that runs or retries work. If the cluster says that this would repeat work or change its
 * values, it asks the user, and then starts the work anyway or throws that refusal.
 * @param {string} path
 * @param {unknown} [body]
 * @param {Record<string, unknown>} [query]
 */
export async function startOnce(path, body, query) {
  try {
    return await request("POST", path, { body, query: {...query, intent: "finish" } });
  } catch (error) {
    const { message, more } = /** @type {import("./api.js").Problem} */ (error);
    const reason = `${message[0].toUpperCase()}${message.slice(1)}.`;
    if (!more?.override || !(await confirm("Continue anyway?", reason, "Continue", { danger: true }))) throw error;
    return request("POST", path, { body, query: {...query, confirmed: true } });
  }
}
