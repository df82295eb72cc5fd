// The page that `orrery login` opens. It asks before it logs the command in, since anyone can send a link to it.

import {copy} from "./clipboard.js";
import {h, show} from "./dom.js";
import {main} from "./frame.js";
import {providerButton} from "./login.js";

export async function handOver() {
  const query = new URLSearchParams(location.hash.split("?")[1]);
  const code = /^[A-Z2-7]+$/.exec(query.get("code") ?? "")?.[0]; // a link must not get a command pasted into a terminal
  addEventListener("hashchange", () => location.reload());
  const step = code ? showCode(code) : await askToContinue(query);
  show(main, h("section", { class: "login panel framed" }, h("h1", null, "Log in the command line"), step));
}

/** @param {string} code */
function showCode(code) {
  return [
    h("p", null, "Paste this code into the terminal where you ran ", h("code", null, "orrery login"), ":"),
    h("pre", null, code),
    h("button", { class: "primary", onclick: () => copy(code) }, "Copy"),
    h("p", { class: "banner amber" }, "Do not share this code: anyone who has it could act as you."),
  ];
}

/** @param {URLSearchParams} query */
async function askToContinue(query) {
  const trouble = h("p", { class: "trouble", role: "alert", hidden: true });
  const button =
    await providerButton(trouble, { challenge: query.get("challenge") ?? "", port: Number(query.get("port")) });
  return [
    h("p", null, "Continue only if you have just run ", h("code", null, "orrery login"),
      " yourself. That terminal gets all your roles."),
    trouble,
    button ?? h("p", null, "This member has no identity provider."),
    h("a", { href: "#/" }, "Cancel"),
  ];
}
