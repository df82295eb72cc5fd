// Downloads all executions that match the filters, not only those on the page. The server writes the file.

import {request} from "../api.js";
import {toast} from "../dialog.js";
import {h} from "../dom.js";
import {team} from "../navigation.js";
import {action} from "../parts.js";
import {when} from "../time.js";
import {completeSince, warnings} from "./cut.js";

/** keptFor is how long the browser gets to save a file, in milliseconds. */
const keptFor = 60_000;

/**
 * downloads has a button for each form of CSV.
 * @param {() => Record<string, unknown>} filter returns the API's parameters
 */
export const downloads = (filter) => h("span", {class: "downloads", "data-key": "downloads"},
  action({label: "Download CSV", role: "read", class: "small", act: () => download(filter(), false)}),
  action({label: "CSV for Excel", role: "read", class: "small", act: () => download(filter(), true)}));

/**
 * download saves the file, and says what it lacks, which a plain link could not.
 * @param {Record<string, unknown>} filter
 * @param {boolean} excel
 */
async function download(filter, excel) {
  const { data, headers } = await request("GET", "v1/executions:export", { query: {...filter, scope: team(), excel } });
  const mark = excel ? "\ufeff" : ""; // reading a response as text drops its byte order mark
  const href = URL.createObjectURL(new Blob([mark, data], { type: "text/csv" }));
  Object.assign(h("a"), { href, download: "executions.csv" }).click();
  setTimeout(() => URL.revokeObjectURL(href), keptFor);
  const since = completeSince(headers);
  const lacks = new Set(warnings(headers));
  if (since) lacks.add(`the file is complete only since ${when(since)}`);
  for (const text of lacks) toast(`Warning: ${text}`, "bad", { stays: true });
}
