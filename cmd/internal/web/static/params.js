// The fields for parameters and results.

import {h} from "./dom.js";
import {labelled} from "./form.js";

/** @typedef {import("../api").Param} Param */

/**
 * paramFields makes a field for each parameter, in the order of the definition. Those that come from an item have none.
 * @param {import("../api").Job} job
 * @param {readonly Partial<import("../api").Value>[]} [former] values to fill in; secret ones must be typed again
 */
export function paramFields({params, each}, former = []) {
  const [item] = Object.keys(each ?? {});
  const fields =
    Object.entries(params ?? {}).filter(([name, param]) => (param.from ?? name).split(".")[0] !== item).map(([
      name, param
    ]) => {
      const preset = param.default ?? null;
      const value =
        former.find((one) => one.name === name && !one.secret && one.source !== "default")?.text ?? preset ?? "";
      return {
        name,
        preset,
        about: param.about,
        field:
          control(param, value, { "aria-label": name, required: preset === null, autofocus: preset === null && !value })
      };
    });
  return {
    node: fields.length > 0
      && h("div", { class: "params" },
        fields.map(
          ({ name, preset, about, field }) => labelled(
            [
              h("code", null, name), about && ` ${about}`,
              preset === null && h("span", { class: "required" }, "required")
            ],
            field))),
    /** values are those that differ from their defaults; undefined for a job without parameters. */
    values: () => (fields.length
        ? Object.fromEntries(fields.filter(({ preset, field }) => field.value !== preset).map(({ name,
            field }) => [name, valueOf(field)]))
        : undefined),
  };
}

/**
 * valueOf writes a number as JSON does. Browsers also accept 0042 and .5.
 * @param {{type: string, value: string}} field
 */
function valueOf({ type, value }) {
  return type === "number" ? value.replace(/^(-?)0*(?=[\d.])(\d?)/, (_, sign, digit) => sign + (digit || "0")) : value;
}

/**
 * @param {Param} param
 * @param {string} value
 * @param {import("./dom.js").Props} props
 */
function control({ type = "text", choices, secret }, value, props) {
  if (secret) {
    return h("input", {...props, type: "password", autocomplete: "one-time-code" }); // password managers leave it alone
  }
  const options = choices ?? (type === "boolean" ? ["true", "false"] : null);
  if (options) {
    return h("select", props, !options.includes(value) && h("option", { value: "" }),
      options.map((option) => h("option", { value: option, selected: option === value }, option)));
  }
  if (value.includes("\n")) {
    return h("textarea", {...props, value, rows: 4, spellcheck: "false" }); // an input would drop the line breaks
  }
  return h(
    "input", {...props, value, type, step: type === "number" && "any", autocomplete: "off", spellcheck: "false" });
}

/**
 * valueLines makes a field for values whose names are not known in advance.
 * @param {string} label
 */
export function valueLines(label) {
  const field = h("textarea", { rows: 3, spellcheck: "false" });
  return {
    node: h("div", { class: "params" }, labelled(`${label}, as lines of name=value`, field)),
    /** values throws if a line has another form. */
    values: () => Object.fromEntries(field.value.split("\n").filter((line) => line.trim()).map((line) => {
      const at = line.indexOf("=");
      if (at < 1) throw new Error(`Expected name=value, not “${line}”.`);
      return [line.slice(0, at).trim(), line.slice(at + 1)];
    })),
  };
}
