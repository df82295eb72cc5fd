// The addresses at which others start a job or report its runs, ready to copy.

import {address, jobPath} from "../api.js";
import {copy} from "../clipboard.js";
import {h} from "../dom.js";
import {scopeOf} from "../parts.js";
import {isRedacted} from "../markers.js";

/** @typedef {import("../../api").Job} Job */
/** @typedef {import("../dom.js").Child} Child */

/**
 * addresses shows the URL of a webhook, or how a job elsewhere pings. Both begin as the address of this page does.
 * @param {Job} job
 * @returns {Child} nothing for other jobs
 */
export function addresses(job) {
  const lines = job.executor === "elsewhere" ? ping(job) : webhook(job);
  return lines && h("dl", { class: "addresses", "data-key": "addresses" }, lines);
}

/** @param {Job} job */
function webhook(job) {
  const secrets = (job.triggers ?? []).flatMap(({ call }) => (call ? [call.replace("secret://", "")] : []));
  return secrets.length > 0 && line("Webhook URL", address(jobPath(job.name, "/run")), [
    "Callers POST to it, and sign with the secret ", secrets.map((name, i) => [i > 0 && " or ", h("code", null, name)]),
    " or send the secret as a bearer token."
  ]);
}

/** @param {Job} job */
function ping(job) {
  const uuid = job.executor_config?.uuid;
  const keyless = uuid && !isRedacted(uuid);
  const url = address(keyless ? `ping/${encodeURIComponent(uuid)}` : `ping/KEY/${encodeURIComponent(job.name)}`);
  return [
    line("Ping URL", url,
      !keyless &&
        [
          "KEY is a token with the role ping: ",
          h("code", null, `orrery token create NAME --role ping --scope ${scopeOf(job) || "'*'"}`)
        ]),
    line("Ping line", `curl -fsS --retry 5 "${url}/$?"`,
      "Put this line right after the job’s command, to report the exit code."),
  ];
}

/**
 * @param {string} label
 * @param {string} text
 * @param {Child} hint
 */
const line = (label, text, hint) => [h("dt", null, label),
  h("dd", null, h("code", { class: "to-copy" }, text),
    h("button", { class: "small", "aria-label": `Copy: ${label}`, onclick: () => copy(text) }, "Copy"),
    hint && h("p", { class: "soft" }, hint))];
