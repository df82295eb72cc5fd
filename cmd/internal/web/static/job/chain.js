// A job's chain on its page: a zoomable graph or a list, and a grid of runs with a row for each job.

import {get, jobPath} from "../api.js";
import {choices, choose, graphOf, isForgotten} from "../chain/dates.js";
import {list, picture} from "../chain/graph.js";
import {dateName} from "../days.js";
import {h, show} from "../dom.js";
import {panel} from "../panel.js";
import {empty, executionAddress, jobAddress, reasonText, stateLabel, time} from "../parts.js";
import {clock, day, plural, span, when, zone} from "../time.js";

/**
 * chain shows the jobs before and after a job. It is hidden if there are none, and no finish_by.
 * @param {import("../navigation.js").Page} page
 * @param {string} name
 */
export function chain(page, name) {
  const narrow = matchMedia("(max-width: 720px)");
  let scale = -1;
  let asList = false;
  let centred = false;
  let wanted = "";
  const history = h("section", { class: "panel framed chain-runs", hidden: true });
  /** @param {string} key */
  function turnTo(key) {
    wanted = key;
    part.redraw();
  }
  /** @param {import("../live.js").Digest} digest */
  const concerns = (digest) =>
    digest.more || digest.jobs.length > 0 || digest.executions.some((x) => names.has(x.job_name));
  /** @type {ReturnType<typeof panel>} */
  const part = panel({
    title: "Chain",
    signal: page.signal,
    class: "chain-panel",
    when: concerns,
    load: (signal) => load(name, signal),
    tools: () => [!asList &&
        [
          zoom("−", "Zoom out", () => larger(1 / 1.25)), zoom("+", "Zoom in", () => larger(1.25)),
          zoom("Fit", "Fit into the page", () => 0)
        ],
      h("button", {
        class: "small",
        "aria-pressed": String(asList),
        onclick: () => {
          asList = !asList;
          part.redraw();
        }
      },
        "List")],
    view: (/** @type {Loaded} */ { all, past }) => {
      names = new Set(all.nodes.map((node) => node.name));
      part.node.hidden = isAlone(all);
      history.hidden = all.edges.length === 0;
      show(history, h("header", null, h("h2", null, "History of the chain")),
        h("div", { class: "body" }, chainHistory(past, name)));
      if (!centred) requestAnimationFrame(centre);
      const offered = choices(all, past);
      const choice = choose(offered, wanted, all);
      const graph = graphOf(all, past, choice);
      return [
        choice
          && h("div", { class: "chain-date" }, dateField(offered, choice, turnTo),
            all.finish && !graph.finish && otherForecast(all.finish, turnTo)),
        graph.finish && forecast(graph.finish),
        asList ? list(graph, name)
               : h("div", { class: "scroll", tabindex: -1 }, picture(graph, name, { down: narrow.matches, scale })),
        past.cut && h("p", { class: "soft" }, `Outcomes are shown for the nearest ${plural(past.jobs.length, "job")}.`),
        all.cut
          && h("p", { class: "soft" }, `These are the nearest ${plural(all.nodes.length, "job")}; there are more.`)
      ];
    },
  });
  const node = h("div", null, part.node, history);
  let names = new Set([name]);
  part.node.hidden = true;
  /** @param {string} text @param {string} title @param {() => number} to */
  const zoom = (text, title, to) => h("button", {
    class: "small",
    title,
    "aria-label": title,
    onclick: () => {
      scale = Math.min(2, to());
      part.redraw();
    }
  },
    text);
  /** @param {number} by */
  const larger = (by) => {
    const drawn = part.node.querySelector("svg.chain");
    return drawn instanceof SVGSVGElement ? by * drawn.getBoundingClientRect().width / drawn.viewBox.baseVal.width : 1;
  };
  /** centre scrolls to the job, once. */
  function centre() {
    const [frame, here] = [part.node.querySelector(".scroll"), part.node.querySelector("[aria-current]")];
    if (!frame || !here) return;
    centred = true;
    const [a, b] = [frame.getBoundingClientRect(), here.getBoundingClientRect()];
    frame.scrollBy(b.left + b.width / 2 - a.left - a.width / 2, b.top + b.height / 2 - a.top - a.height / 2);
  }
  narrow.addEventListener("change", part.redraw, { signal: page.signal });
  return { node };
}

/** @typedef {{all: import("../../api").Chain, past: Grid}} Loaded */

/** @param {import("../../api").Chain} all */
const isAlone = (all) => all.nodes.length < 2 && !all.finish;

/**
 * load reads a job's chain and, if it has one, its history.
 * @param {string} name
 * @param {AbortSignal} signal
 * @returns {Promise<Loaded>}
 */
async function load(name, signal) {
  const all = await get(jobPath(name, "/chain"), null, signal);
  if (isAlone(all)) return { all, past: { jobs: [], runs: [], cut: false } };
  return { all, past: await get(jobPath(name, "/chain/runs"), null, signal) };
}

/**
 * dateField names the date of the graph, and offers the others.
 * @param {import("../chain/dates.js").Choice[]} offered
 * @param {import("../chain/dates.js").Choice} choice
 * @param {(key: string) => void} turnTo
 */
function dateField(offered, choice, turnTo) {
  const options =
    offered.map(({ key, label }) => h("option", { value: key, "data-key": key, selected: key === choice.key }, label));
  const onchange = (/** @type {any} */ event) => turnTo(event.target.value);
  return h("label", null, "For", h("select", { "aria-label": "For which date", value: choice.key, onchange }, options));
}

/**
 * otherForecast leads to a forecast that is for another date than the graph.
 * @param {import("../../api").Finish} finish
 * @param {(date: string) => void} turnTo
 */
function otherForecast({ date, late }, turnTo) {
  if (!date) return null;
  const label = late ? `${dateName(date)} is late` : `Forecast for ${dateName(date)}`;
  return h("button", { class: "small", onclick: () => turnTo(date) }, label);
}

/**
 * forecast says whether a chain will finish in time, and what that depends on.
 * @param {import("../../api").Finish} finish
 */
function forecast({ job, by, expected, late, culprit, path = [], unknown = [] }) {
  const missed = Date.parse(by) < Date.now() ? " did not finish by " : " will not finish by ";
  return h("div", { class: "forecast" },
    h("p", null,
      h("b", { class: late ? "bad" : null }, job, late ? missed : " must finish by ", time(by, { seconds: false }),
        "."),
      expected && [" Expected end: ", time(expected, { seconds: false }), "."],
      late && culprit && culprit !== job &&
        [" It is held up by ", h("a", { href: jobAddress(culprit) }, culprit), "."]),
    path.length > 1 && h("p", { class: "soft" }, `Critical path: ${path.join(" → ")}`),
    unknown.length > 0
      && h("p", { class: "soft" },
        `The forecast assumes 0 s for jobs with fewer than five successes: ${unknown.join(", ")}`));
}

/**
 * chainHistory is the grid with its summary and legend.
 * @param {Grid} all
 * @param {string} name
 */
function chainHistory(all, name) {
  if (all.runs.length === 0) return empty("The chain has not run yet.");
  return [
    h("p", null, summary(all)), h("div", { class: "scroll", tabindex: -1 }, grid(all, name, zone.of())),
    h("p", { class: "soft below" }, legend(),
      all.by_date && h("span", null, "Each cell is the latest execution for its date."),
      all.cut && `These are the nearest ${plural(all.jobs.length, "job")}.`)
  ];
}

/** @typedef {import("../../api").ChainRuns} Grid */
/** @typedef {import("../../api").ChainRun} Run */

/** @param {string} state */
const failed = (state) => state === "failed" || state === "lost";

/**
 * summary counts the failed runs, and names the job that fails most often.
 * @param {Grid} all
 */
export function summary({jobs, runs, by_date}) {
  const unit = by_date ? "date" : "start";
  const bad = runs.filter((run) => Object.values(run.executions).some(({ state }) => failed(state))).length;
  const repeated =
    runs.some((run) => Object.values(run.executions).some(({ earlier }) => earlier)); // an earlier one may have failed
  if (bad === 0) {
    return `${repeated ? "No failure remains" : "No job failed"} ${by_date ? "for" : "in"} the ` +
      `${runs.length === 1 ? `only ${unit}` : `last ${runs.length} ${unit}s`}.`;
  }
  const [worst] =
    jobs.map(({ name }) => ({ name, n: runs.filter((run) => failed(run.executions[name]?.state)).length }))
      .sort((a, b) => b.n - a.n);
  const where = worst.n === bad ? `${bad > 1 ? "each " : ""}in ${worst.name}` : `${worst.n} of them in ${worst.name}`;
  return `${bad} of ${plural(runs.length, unit)} had a failure, ${where}.`;
}

/**
 * columnOf returns the key, the name and the heading of a run: its date and weekday, or the day and time of its start.
 * A date has a year unless it is in this one.
 * @param {Run} run
 * @param {string} inZone
 */
function columnOf(run, inZone) {
  const at = new Date(run.at);
  const [weekday, number, month, year] = (run.date ? dateName(run.date) : day(at, inZone)).split(" ");
  return {
    run,
    key: run.date ?? run.root,
    name: run.date ? `for ${dateName(run.date)}` : `started ${when(at, inZone)}`,
    number,
    month,
    below: run.date ? weekday : clock(at, inZone, false),
    year: run.date && year,
  };
}

/**
 * grid draws the runs, the latest on the right. Each cell links to its execution.
 * @param {Grid} all
 * @param {string} job whose page this is
 * @param {string} inZone
 */
export function grid(all, job, inZone) {
  const columns = all.runs.map((run) => columnOf(run, inZone)).reverse();
  /** above names a column's day: in full where the month or the day changes, and at the end, where the grid opens. */
  const above = (/** @type {number} */ i) => {
    const [{ number, month }, before] = [columns[i], columns[i - 1]];
    if (month !== before?.month || i === columns.length - 1) return `${number} ${month}`;
    return all.by_date ? number : number !== before.number && `${number} ${month}`;
  };
  return h("table", { class: "run-grid" },
    h("thead", null,
      h("tr", null, h("th", { scope: "col" }, "Job"),
        columns.map(({ key, name, below, year }, i) => h("th", { scope: "col", "data-key": key, title: name },
                      year !== columns[i - 1]?.year && year, h("b", null, above(i)), below)))),
    h("tbody", null,
      all.jobs.map(
        (row) => h("tr", { "data-key": row.name },
          h("th", { scope: "row", style: { "--depth": Math.min(row.depth, 4) } },
            h("a", { href: jobAddress(row.name), title: row.name, "aria-current": row.name === job ? "true" : null },
              row.name)),
          columns.map(({ run, key, name }) => h("td", { "data-key": key }, cell(row, run, `${row.name}, ${name}`)))))));
}

/**
 * @param {import("../../api").ChainRow} row
 * @param {Run} run
 * @param {string} of names the job and the run
 */
function cell(row, run, of) {
  const x = run.executions[row.name];
  if (!x) {
    const unknown = isForgotten(row, run);
    return h("span", {
      class: unknown ? "unknown" : "gap",
      role: "img",
      title: `${of}: ${unknown ? "not in its history" : "did not run"}`
    });
  }
  const [sign, word] = stateLabel(x.state);
  const facts =
    [word, reasonText(x), x.took && span(x.took), x.earlier && `after ${plural(x.earlier, "earlier execution")}`];
  const text = `${of}: ${facts.filter(Boolean).join(", ")}`;
  return h("a", {
    class: `is-${x.state}`,
    href: executionAddress(row.name, x.id),
    title: text,
    "aria-label": text,
    tabindex: failed(x.state) ? null : -1
  },
    sign);
}

/** legend explains the cells that have no sign. */
export const legend = () => h("span", {class: "run-legend"}, h("span", {class: "gap"}), "did not run",
  h("span", {class: "unknown"}), "not in the history");
