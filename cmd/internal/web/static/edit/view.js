// What those who cannot change a calendar, pause, resource or scope see in place of the editor.

import {h} from "../dom.js";
import {scopeName} from "../parts.js";
import {yaml} from "../yaml.js";

/**
 * readOnly shows a definition, what it means, and the role that changing it needs.
 * @param {import("../../api").NamedView} view
 * @param {string} text
 * @param {{role: string, scope?: string}} needs
 */
export const readOnly = ({kind, name, text: meaning}, text, {role, scope = "*"}) => h("div", {class: "edit"},
  h("div", {class: "head"}, h("div", null, h("h1", null, name), h("p", {class: "soft"}, `A ${kind}: ${meaning}`))),
  h("section", {class: "panel framed"}, h("div", {class: "body"}, yaml(text))),
  h("p", {class: "soft needs"}, `Changing it needs the role ${role} in ${scopeName(scope)}.`));
