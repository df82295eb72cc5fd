// The calendar page: when are many jobs due, and which days and hours are off?

import {get} from "../api.js";
import {free, map, minutes, offTimes, sentence, shown} from "../calendar/heatmap.js";
import {month, monthName, monthOf} from "../calendar/month.js";
import {moveMinute} from "../calendar/move.js";
import {addDays, dateName, hourOf, midnight} from "../days.js";
import {definitions, planButton} from "../definitions.js";
import {density} from "../density.js";
import {h, show} from "../dom.js";
import {subscribe} from "../live.js";
import {team} from "../navigation.js";
import {panel} from "../panel.js";
import {watch} from "../state.js";
import {clock, day, fields, hour, plural, zone} from "../time.js";

/** @typedef {import("../../api").Upcoming} Upcoming */

/** steps are the spans that are counted, in milliseconds. */
const steps = {
  "1h": hour,
  "1m": hour / 60
};

/** named is how many jobs of a minute are named in the list of a day, and in that of an hour. */
const named = {
  day: 6,
  hour: 200
};

/**
 * often is the refresh interval, and calm the delay after jobs have changed, since each refresh counts all jobs. In
 * milliseconds.
 */
const often = 5 * 60_000;
const calm = 5000;

/** typed is the debounce time for typing, in milliseconds. */
const typed = 250;

/** isDate is whether a part of the address is a date. */
const isDate = (/** @type {string | null} */ text) =>
  /^\d{4}-\d\d-\d\d$/.test(text ?? "") && !Number.isNaN(Date.parse(text ?? ""));

/**
 * rest is the beginning of the first step of a period that is not over, or else of its last.
 * @param {Date} from
 * @param {Date} to
 * @param {keyof typeof steps} step
 */
function rest(from, to, step) {
  const length = steps[step];
  const passed = length * Math.floor((Date.now() - from.getTime()) / length);
  return new Date(from.getTime() + Math.max(0, Math.min(passed, to.getTime() - from.getTime() - length)));
}

/**
 * within keeps the holidays of the days that are shown, the starts that are ahead, and the pauses that concern the
 * page. One that Orrery wrote for a job concerns only that job's calendar.
 * @param {Upcoming} answer
 * @param {{first: string, end: string}} days
 * @param {string | null} job
 * @returns {Upcoming}
 */
function within(answer, { first, end }, job) {
  const buckets = answer.buckets.filter(({ at }) => Date.parse(at) + hour > Date.now());
  return {
    ...answer,
    buckets,
    total: buckets.reduce((sum, { count }) => sum + count, 0),
    holidays: answer.holidays?.filter(({ date }) => date >= first && date < end),
    pauses: answer.pauses?.filter(
      (window) => (!window.job || window.job === job) && (!window.until || Date.parse(window.until) > Date.now())),
  };
}

/** @param {import("../navigation.js").Page} page */
export function open(page) {
  page.title("Calendar");
  const inZone = zone.of();
  let query = page.query;
  let folded = 0; // frequent jobs that are left out

  const today = () => fields(Date.now(), inZone).date;
  const monthly = () => query.get("view") === "month";
  const anchor = () => (isDate(query.get("from")) ? query.get("from") ?? "" : today());
  /** first is the first day that is shown or, with later, that of the view so many pages on. */
  const first = (later = 0) => (monthly() ? monthOf(anchor(), later) : addDays(anchor(), later * shown));
  const filter = () =>
    ({ search: query.get("search"), job: query.get("job"), fold: !query.has("frequent") && !query.has("job") });

  /**
   * address returns this page's URL with a changed query.
   * @param {Record<string, string | null>} changes
   */
  const address = (changes) => {
    const all = new URLSearchParams(query);
    for (const [name, value] of Object.entries(changes)) {
      if (value === null) all.delete(name);
      else all.set(name, value);
    }
    return `#/calendar${String(all) && `?${all}`}`;
  };

  /** chosen is the day or the hour that is listed; without a choice, the first 24 hours. */
  function chosen() {
    const picked = isDate(query.get("day"));
    const date = picked ? query.get("day") ?? "" : first() < today() && today() < first(1) ? today() : first();
    const at = picked && query.get("hour");
    const hours = at ? hourOf(date, Number(at), inZone) : null;
    if (!picked && date === today()) {
      const from = new Date(Math.floor(Date.now() / steps["1m"]) * steps["1m"]);
      return {
        picked,
        hours,
        date: addDays(date, 1),
        from,
        to: new Date(from.getTime() + 24 * hour),
        title: "The next 24 hours"
      };
    }
    const [from, to] = hours ?? [midnight(date, inZone), midnight(addDays(date, 1), inZone)];
    return {
      picked,
      hours,
      date,
      from,
      to,
      title: `${day(from, inZone)}${hours ? `, ${clock(from, inZone, false)} to ${clock(to, inZone, false)}` : ""}`
    };
  }

  /**
   * @param {Date} from
   * @param {Date} to
   * @param {keyof typeof steps} step
   * @param {AbortSignal} signal
   * @param {number} [names]
   * @returns {Promise<Upcoming>}
   */
  const request = (from, to, step, signal, names) => get(
    "v1/upcoming", { from: from.toISOString(), to: to.toISOString(), step, names, scope: team(), ...filter() }, signal);

  const said = h("p", { class: "soft", role: "status" });
  const turns = h("div", { class: "actions" });
  const plan = h("div", { class: "plan" });
  watch(() => show(plan, planButton("Plan a pause", "")), page.signal); // it needs a role, and a leader
  const bar = h("div", { class: "bar" });
  const heat = panel({
    title: "Starts",
    signal: page.signal,
    class: "heat-panel",
    tools: () => [["Week", null], ["Month", "month"]].map(
      ([label, view]) => h("button", {
        type: "button",
        class: "small",
        "aria-pressed": String(monthly() === Boolean(view)),
        onclick: () => page.setQuery({ view, day: null, hour: null }, { push: true }),
      },
        label)),
    load: async (signal) => {
      const days = { first: first(), end: first(1), draw: monthly() ? month : map };
      const [from, to] = [days.first, days.end].map((date) => midnight(date, inZone));
      const answer =
        await request(monthly() ? from : rest(from, to, "1h"), to, "1h", signal); // a month has its past holidays too
      return { days, answer: within(answer, days, query.get("job")) };
    },
    view: ({ days, answer }) => {
      folded = answer.folded ?? 0;
      drawHead();
      show(said, sentence(answer, inZone));
      return [days.draw(answer, {...days, inZone, query, address }), offTimes(answer)];
    },
  });
  const detail = panel({
    signal: page.signal,
    class: "detail",
    load: async (signal) => {
      const part = chosen();
      return {
        part,
        answer:
          await request(rest(part.from, part.to, "1m"), part.to, "1m", signal, part.hours ? named.hour : named.day)
      };
    },
    view: ({
      part,
      answer
    }) => [h("header", { class: "part" }, h("h2", null, part.title),
             h("span", { class: "soft" }, plural(answer.total, "start")),
             h("a", { href: `#/rehearse?day=${part.date}` },
               part.date === addDays(today(), 1) ? "Rehearse tomorrow" : "Rehearse this day"),
             part.picked && h("a", { href: address({ day: null, hour: null }) }, "Clear selection")),
      part.picked && answer.total > 0
        && h("section", { class: "panel framed" }, h("div", { class: "body" }, density(answer))),
      h("div", { class: "columns" }, minutes(answer, {
        named: part.hours ? named.hour : named.day,
        more: part.hours ? null : hourAddress,
        move: (at) => moveMinute(at, filter(), refresh)
      }),
        free(answer))],
  });

  /** @param {Date} at */
  const hourAddress = (at) => address({ day: fields(at, inZone).date, hour: String(fields(at, inZone).hour) });

  function refresh() {
    if (page.signal.aborted) return;
    heat.refresh();
    detail.refresh();
  }

  function drawHead() {
    const now = monthly() ? monthOf(today()) : today();
    /** @param {number} pages */
    const other = (pages) => address({ from: first(pages) === now ? null : first(pages), day: null, hour: null });
    show(turns,
      h("a", {
        class: "button",
        href: other(-1),
        "aria-label": "Earlier days",
        "aria-disabled": first() <= today() ? "true" : null
      },
        "‹"),
      h("span", { class: "days" },
        monthly() ? monthName(first()) : `${dateName(first())} – ${dateName(addDays(first(1), -1))}`),
      h("a", { class: "button", href: other(1), "aria-label": "Later days" }, "›"),
      first() !== now && h("a", { class: "button", href: address({ from: null, day: null, hour: null }) }, "Today"));
    const job = query.get("job");
    show(bar, h("input", {
      type: "search",
      class: "grow",
      "aria-label": "Only jobs with this in their name, owner or command",
      placeholder: "Name, owner or command",
      value: query.get("search") ?? "",
      spellcheck: "false",
      autocomplete: "off",
      oninput: (/** @type {Event} */ event) => {
        clearTimeout(waits);
        waits = setTimeout(() => page.signal.aborted
            || page.setQuery({ search: /** @type {HTMLInputElement} */ (event.target).value.trim() }),
          typed);
      },
    }),
      !job && (folded > 0 || query.has("frequent"))
        && h("label", { class: "folded" }, h("input", {
             type: "checkbox",
             checked: query.has("frequent"),
             onchange: () => page.setQuery({ frequent: query.has("frequent") ? null : "1" })
           }),
          "Include " + (query.has("frequent") ? "jobs that run" : plural(folded, "job that runs", "jobs that run"))
            + " hourly or more often"),
      job
        && h("button", {
             type: "button",
             onclick: () => page.setQuery({ job: null }, { push: true }),
             "aria-label": `Remove filter ${job}`
           },
          h("span", { class: "soft" }, "only"), job, h("span", { "aria-hidden": "true" }, "×")));
  }
  /** @type {number | undefined} */
  let waits;

  const next = setInterval(() => document.hidden || refresh(), often);
  /** @type {number | undefined} */
  let changed;
  subscribe((digest) => {
    if (digest.jobs.length > 0 || (digest.cluster && !digest.more)) {
      changed ??= setTimeout(() => {
        changed = undefined;
        refresh();
      }, calm);
    }
  }, page.signal);
  page.signal.addEventListener("abort", () => {
    clearInterval(next);
    clearTimeout(changed);
  });
  drawHead();
  return {
    node: h("div", { class: "calendar" },
      h("header", { class: "head" }, h("div", null, h("h1", null, "Calendar"), said), turns, plan), bar, heat.node,
      h("div", { class: "columns" }, definitions("calendar", page.signal).node, definitions("pause", page.signal).node),
      detail.node),
    queryChanged: (/** @type {URLSearchParams} */ now) => {
      const days = (/** @type {URLSearchParams} */ of) => ["view", "from", "search", "job",
        "frequent"].map((name) => of.get(name) ?? "").join("\n");
      const same = days(now) === days(query);
      query = now;
      drawHead();
      if (same) heat.redraw();
      else heat.refresh();
      detail.refresh();
      const { top } = detail.node.getBoundingClientRect();
      if (same && chosen().picked && (top > innerHeight - 150 || top < 0)) detail.node.scrollIntoView();
    },
  };
}
