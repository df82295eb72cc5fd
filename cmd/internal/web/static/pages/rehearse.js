// Rehearse: what will happen on a day, and what would a change do to it?

import {events, get, Problem} from "../api.js";
import {loadDefaults} from "../defaults.js";
import {h, show} from "../dom.js";
import {mistakesOf} from "../edit/preview.js";
import {form} from "../rehearse/form.js";
import {result, search, suggestion, trouble as troubled} from "../rehearse/result.js";

/** @typedef {import("../../api").Rehearsal} Rehearsal */

/** last is the latest answer, which is shown again after following a link from it. */
let last = /** @type {{asked: string, answer: Rehearsal} | null} */ (null);

/** @param {import("../navigation.js").Page} page */
export async function open(page) {
  page.title("Rehearse");
  const [members, defaults] = await Promise.all([get("v1/members", null, page.signal), loadDefaults(page.signal)]);
  const progress = h("progress", { max: 1, "aria-label": "Rehearsed" });
  const cancel = h("button", { type: "button", onclick: () => asked?.abort() }, "Cancel");
  const under = h("div", { class: "under-way", hidden: true }, progress, h("span", { class: "soft" }), cancel);
  const status = /** @type {Element} */ (under.children[1]);
  const trouble = h("div", { role: "alert" });
  const results = h("div", { "aria-live": "polite" });
  /** @type {AbortController | null} */
  let asked = null;
  const wish = form(
    { query: page.query, members, defaults, setQuery: page.setQuery, signal: page.signal, submit: () => rehearse() });
  const better = search(rehearse);

  /** @param {Rehearsal} answer */
  function draw(answer) {
    const found = answer.suggestion;
    const outdated = () => {
      last = null;
      if (!page.signal.aborted) rehearse();
    };
    const advice =
      [found && suggestion(found, outdated), (found || (!answer.before && troubled(answer) > 0)) && better];
    results.replaceChildren(h("div", null, result(answer, found ? "suggestion" : wish.order().what, advice)));
  }

  /** @param {string} [move] asks for better start times of these jobs */
  async function rehearse(move) {
    const order = wish.order();
    asked?.abort();
    const mine = new AbortController();
    asked = mine;
    page.signal.addEventListener("abort", () => mine.abort(), { signal: mine.signal });
    show(trouble);
    wish.mark(new Map());
    progress.removeAttribute("value");
    under.hidden = false;
    show(status, "Waiting to start…");
    cancel.focus();
    try {
      const answers = /** @type {Rehearsal[]} */ ([]);
      await events("v1/rehearsal", {
        query: { progress: true, ...order.query, suggest: Boolean(move), move },
        body: order.text || undefined,
        headers: order.text ? { "Content-Type": "text/yaml" } : {},
        signal: mine.signal
      },
        (kind, data) => {
          if (kind === "answer") answers.push(data);
          if (kind !== "progress" || !data.part) return;
          progress.value = data.part;
          show(status, `${Math.round(100 * data.part)} %`);
        });
      const [answer] = answers;
      if (!answer) throw new Problem("The rehearsal ended early: the member may have been stopped.", "unreachable", 0);
      last = { asked: JSON.stringify(order), answer };
      show(trouble, order.text && !answer.before && h("p", { class: "soft" }, "These definitions change no job."));
      draw(answer);
      results.querySelector(".found")?.scrollIntoView({ block: "nearest" });
    } catch (error) {
      if (!mine.signal.aborted) refuse(/** @type {Error} */ (error));
    } finally {
      if (mine === asked) {
        if (document.activeElement === cancel) wish.focus();
        under.hidden = true;
      }
    }
  }

  /** @param {Error} error */
  function refuse(error) {
    const all = error instanceof Problem && error.status === 400 ? mistakesOf(error) : [{
      message: error instanceof Problem ? error.message : "The connection was lost.",
      line: undefined,
      column: undefined
    }];
    wish.mark(new Map(all.flatMap(({ line }) => (line ? [[line, "wrong"]] : []))));
    show(trouble,
      h("ul", { class: "mistakes" },
        all.map(
          ({ line, column, message }) => h("li", null,
            line ? h("button", { type: "button", class: "plain", onclick: () => wish.show(line, column) },
                     h("b", null, `line ${line}`), " ", message)
                 : message))));
  }

  if (last?.asked === JSON.stringify(wish.order())) draw(last.answer);
  else if (wish.begins) rehearse();
  return {
    node: h("div", { class: "rehearse" },
      h("header", { class: "head" },
        h("div", null, h("h1", null, "Rehearse a day"),
          h("p", { class: "soft" },
            "See which executions will be late, missed or skipped. No job is started and nothing is changed."))),
      wish.node, under, trouble, results),
  };
}
