// The page that `orrery login` opens. It asks before it logs the command in, since anyone can send a link to it.

import { h, show } from "./dom.js";
import { main } from "./frame.js";
import { providerButton } from "./login.js";
import { copy } from "./parts.js";

export async function handOver() {
  const query = new URLSearchParams(location.hash.split("?")[1]);
  const code = /^[A-Z2-7]+$/.exec(query.get("code") ?? "")?.[0]; // a link must not get a command pasted into a terminal
  const trouble = h("p", { class: "trouble", role: "alert", hidden: true });
  addEventListener("hashchange", () => location.reload());
  show(main, h("section", { class: "login panel framed" }, h("h1", null, "Log in the command line"), code ? [
    h("p", null, "Paste this code into the terminal where you ran ", h("code", null, "orrery login"), ":"),
    h("pre", null, code),
    h("button", { class: "primary", onclick: () => copy(code) }, "Copy"),
    h("p", { class: "banner amber" }, "Give it to nobody else: they could act as you."),
  ] : [
    h("p", null, "Continue only if you have just run ", h("code", null, "orrery login"), " yourself. That terminal gets all your roles."),
    trouble,
    (await providerButton(trouble, { challenge: query.get("challenge") ?? "", port: Number(query.get("port")) })) ?? h("p", null, "This member has no identity provider."),
    h("a", { href: "#/" }, "Cancel"),
  ]));
}
