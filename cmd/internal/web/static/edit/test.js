// A test run of the text in the editor, with its output.

import {events, Problem} from "../api.js";
import {h, show} from "../dom.js";
import {ask} from "../form.js";
import {classes, read} from "../output/ansi.js";
import {joiner} from "../output/read.js";
import {valueLines} from "../params.js";
import {badge, lasting, reasonText} from "../parts.js";
import {plural, span} from "../time.js";

/** @typedef {import("../../api").TestRunEnd} End */
/** @typedef {import("../output/read.js").Line} Line */

/** kept is how many of the last lines are shown. */
const kept = 2000;

/**
 * testRun makes the panel, which is hidden until the first run.
 * @param {object} o
 * @param {AbortSignal} o.signal leaving the page stops the run
 * @param {(problem: Problem, text: string) => void} o.mistakes shows why a text is invalid
 */
export function testRun(o) {
  const status = h("span", { class: "outcome", role: "status" });
  const tools = h("div", { class: "tools" });
  const note = h("p", { class: "soft test-note" });
  const place = h("div", null);
  const node = h("section", { class: "panel framed test-run", hidden: true },
    h("header", null, h("h2", null, "Test run"), status, tools), place, note);
  /** @type {AbortController | null} */
  let running = null;
  let tested = "";
  let where = "";
  let agreed = false;
  const params = valueLines("Parameters");
  o.signal.addEventListener("abort", () => running?.abort());

  /** @param {string} text the current text */
  const annotate = (text) => show(note, where && `On ${where}. `,
    text === tested ? "Nothing was saved." : h("b", null, "The definition has changed since this test."));

  /** @param {string} text */
  async function start(text) {
    const hasParams = /^(params|each|[\s{,]*"(params|each)"):/m.test(text);
    const values = agreed && !hasParams
      ? {}
      : await ask("Start a test run?",
          [
            h("p", null, "This really runs the job as it is written here, once, on one member."),
            h("p", null, "The job is not saved, no dependent job runs, and nobody is notified."),
            hasParams && params.node
          ],
          { does: "Start", act: async () => (hasParams ? params.values() : {}) });
    if (!values || o.signal.aborted) return;
    agreed = true;
    const query = new URLSearchParams(Object.entries(values).map(([name, value]) => [`params[${name}]`, value]));
    running?.abort();
    const mine = new AbortController();
    running = mine;
    const lines = output();
    [tested, where] = [text, ""];
    annotate(text);
    place.replaceChildren(lines.node);
    show(status, badge("queued", "starting"));
    show(tools, h("button", { class: "small", onclick: () => mine.abort() }, "Stop"));
    node.hidden = false;
    node.scrollIntoView({ block: "nearest" });
    follow(text, query, lines, mine); // not awaited, so that the button can start another run
  }

  /**
   * @param {string} text
   * @param {URLSearchParams} query
   * @param {ReturnType<typeof output>} lines
   * @param {AbortController} mine
   */
  async function follow(text, query, lines, mine) {
    /** @type {import("../dom.js").Child} */
    let outcome = badge("lost", "connection lost");
    try {
      await events("v1/jobs:test", { query, body: text, headers: { "Content-Type": "text/yaml" }, signal: mine.signal },
        (kind, data) => {
          if (kind === "output") lines.add({ text: data.data, stream: data.stream });
          if (kind === "end") outcome = ending(data);
          if (kind !== "start") return;
          where = data.member;
          annotate(text);
          show(status, badge("running"), lasting(new Date()));
        });
    } catch (error) {
      if (mine.signal.aborted) outcome = badge("cancelled", "stopped");
      else if (error instanceof Problem) {
        if (!where) outcome = badge("failed", "not started");
        if (error.status === 400) o.mistakes(error, text);
        place.append(h("p", { class: "trouble", role: "alert" },
          error.status === 400 ? "The definition has mistakes." : error.message));
      }
    }
    if (mine !== running) return;
    running = null;
    lines.end(where !== "");
    show(status, outcome);
    show(tools,
      h("button", {
        class: "small",
        onclick: () => {
          node.hidden = true;
        }
      },
        "Close"));
  }

  return { node, start, typed: annotate, running: () => running !== null };
}

/** @param {End} end */
function ending(end) {
  const took = end.started_at && `after ${span((Date.parse(end.finished_at) - Date.parse(end.started_at)) / 1000)}`;
  return [badge(end.state), [reasonText(end), took].filter(Boolean).join(", ")];
}

/** output shows the last lines, and follows them unless the reader has scrolled up. */
function output() {
  const earlier = h("div", { class: "soft", hidden: true });
  const rows = h("div", null);
  const node = h("div",
    { class: "log test-output", tabindex: 0, role: "region", "aria-label": "Output of the test run" }, earlier, rows);
  /** @type {Line[]} */
  const lines = [];
  const join = joiner();
  let dropped = 0;
  let drawn = 0; // lines before this one, counted from the first, are final
  let first = 0; // the line in the first row
  let frame = 0;

  function draw() {
    frame = 0;
    const atEnd = node.scrollHeight - node.scrollTop - node.clientHeight < 30;
    for (; first < dropped; first++) rows.firstChild?.remove();
    drawn = Math.max(drawn, dropped);
    rows.children[drawn - dropped]?.remove(); // it may have grown
    rows.append(...lines.slice(drawn - dropped)
        .map((line) => h("div", { class: line.err ? "err" : null },
               read(line.raw, line.style).map((run) => h("span", { class: classes(run.style) || null }, run.text)))));
    drawn = dropped + Math.max(0, lines.length - 1);
    earlier.hidden = dropped === 0;
    show(earlier, `${plural(dropped, "earlier line")} not shown`);
    if (atEnd) node.scrollTop = node.scrollHeight;
  }

  return {
    node,
    /** @param {import("../output/read.js").Piece} piece */
    add(piece) {
      join(lines, piece);
      dropped += lines.splice(0, Math.max(0, lines.length - kept)).length;
      frame ||= requestAnimationFrame(draw);
    },
    /** @param {boolean} ran */
    end(ran) {
      node.hidden = !ran;
      if (lines.length === 0) show(rows, h("div", { class: "soft" }, "No output."));
    },
  };
}
