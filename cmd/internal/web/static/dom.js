// Builds DOM nodes from data. There is no way to write markup here, so the names, output and errors of jobs
// cannot inject any.

/** @typedef {Node | string | number | null | undefined | false | readonly any[]} Child lists are flattened */
/** @typedef {Record<string, any>} Props attributes; on… are listeners, null and false leave one out */

/** listeners are the properties that [morph] copies from node to node. */
const listeners = [
  "onclick", "oninput", "onchange", "onsubmit", "onkeydown", "onpaste", "onfocus", "onblur", "ontoggle",
  "onpointerenter", "onpointerleave", "onscroll", "ondblclick"
];

/** readable are the attributes that people read. */
const readable = ["title", "aria-label", "placeholder"];

/**
 * escaped shows control characters and bidirectional marks as escapes such as \u202e, since they can
 * disguise a text. The command line does the same.
 * @param {unknown} text
 */
export const escaped = (text) => String(text).replace(
  /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g,
  (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

/**
 * h makes an element.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Props | null} [props]
 * @param {...Child} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function h(tag, props, ...children) {
  return fill(document.createElement(tag), props, children);
}

/**
 * s makes an SVG element.
 * @template {keyof SVGElementTagNameMap} K
 * @param {K} tag
 * @param {Props | null} [props]
 * @param {...Child} children
 * @returns {SVGElementTagNameMap[K]}
 */
export function s(tag, props, ...children) {
  return fill(document.createElementNS("http://www.w3.org/2000/svg", tag), props, children);
}

/**
 * @template {Element} E
 * @param {E} node
 * @param {Props | null | undefined} props
 * @param {readonly Child[]} children
 * @returns {E}
 */
function fill(node, props, children) {
  for (const [name, value] of Object.entries(props ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith("on")) {
      if (!listeners.includes(name)) throw new Error(`h: ${name} is not among the listeners`);
      /** @type {any} */ (node)[name] = value;
    } else if (name === "value" || name === "checked" || name === "indeterminate") {
      /** @type {any} */ (node)[name] = value;
    } else if (name === "style") {
      for (const [key, to] of Object.entries(value)) { /** @type {any} */
        (node).style.setProperty(key, String(to)); // the attribute is forbidden by the policy
      }
    } else {
      node.setAttribute(name, value === true ? "" : readable.includes(name) ? escaped(value) : String(value));
    }
  }
  append(node, children);
  return node;
}

/**
 * @param {Node} node
 * @param {readonly Child[]} children
 */
function append(node, children) {
  for (const child of children) {
    if (Array.isArray(child)) {
      append(node, child);
    } else if (child instanceof Node) {
      node.appendChild(child);
    } else if (child !== null && child !== undefined && child !== false && child !== "") {
      node.appendChild(document.createTextNode(escaped(child)));
    }
  }
}

/**
 * show updates the content of a node. Unchanged nodes keep their focus, selection and scroll position.
 * Children with data-key are matched by it; the content of an element with data-own is left alone.
 * @param {Element} node
 * @param {...Child} children
 */
export function show(node, ...children) {
  const now = document.createDocumentFragment();
  append(now, children);
  keepingFocus(node, () => morphChildren(node, now));
}

/**
 * keepingFocus changes the content of a node. If that moves the focused element, it keeps the focus. If
 * it removes it, the focus goes to the row (data-row) that takes its place, or else to what surrounded it.
 * @param {Element} node
 * @param {() => void} change
 */
export function keepingFocus(node, change) {
  const focused = document.activeElement;
  if (!(focused instanceof HTMLElement || focused instanceof SVGElement) || focused === node
    || !node.contains(focused)) {
    return change();
  }
  const rows = [...node.querySelectorAll("[data-row]")];
  const at = rows.findIndex((row) => row.contains(focused));
  change();
  if (document.activeElement !== document.body) return;
  if (focused.isConnected) return focused.focus({ preventScroll: true });
  const near = at < 0 ? [] : [...rows.slice(at), ...rows.slice(0, at).reverse()];
  const link = near.find((row) => row.isConnected)?.querySelector("a[href], button");
  const heir = link ?? (node.getClientRects().length ? node : node.closest("main"));
  if (!(heir instanceof HTMLElement)) return;
  if (heir.tabIndex < 0) heir.tabIndex = -1;
  heir.focus({ preventScroll: true });
}

/**
 * @param {Node} old
 * @param {Node} now
 * @returns {boolean}
 */
const alike = (old, now) => old.nodeName === now.nodeName && keyOf(old) === keyOf(now);

/** @param {Node} node */
const keyOf = (node) => (node instanceof Element ? node.getAttribute("data-key") : null);

/**
 * @param {Element} old
 * @param {Element | DocumentFragment} now
 */
function morphChildren(old, now) {
  const stay = new Set([...now.children].map(keyOf));
  /** @type {Map<string, Element>} */
  const known = new Map();
  for (const child of [...old.children]) {
    const key = keyOf(child);
    if (key === null) continue;
    if (stay.has(key)) known.set(key, child);
    else child.remove();
  }
  let at = old.firstChild;
  for (const child of [...now.childNodes]) {
    const key = keyOf(child);
    const same = key !== null ? known.get(key) : at && alike(at, child) ? at : null;
    if (!same) {
      old.insertBefore(child, at);
      continue;
    }
    if (same === at) at = at.nextSibling;
    else old.insertBefore(same, at);
    morph(same, child);
  }
  while (at) {
    const next = at.nextSibling;
    at.remove();
    at = next;
  }
}

/**
 * @param {Node} old
 * @param {Node} now
 */
function morph(old, now) {
  if (old === now) return;
  if (!(old instanceof Element) || !(now instanceof Element)) {
    if (old.nodeValue !== now.nodeValue) old.nodeValue = now.nodeValue;
    return;
  }
  for (const { name } of [...old.attributes]) {
    if (!now.hasAttribute(name) && !(name === "open" && old.nodeName === "DETAILS")) old.removeAttribute(name);
  }
  for (const { name, value } of now.attributes) {
    if (old.getAttribute(name) === value) continue;
    if (name === "style") { /** @type {any} */
      (old).style.cssText = value; // the attribute is forbidden by the policy
    } else {
      old.setAttribute(name, value);
    }
  }
  for (const name of listeners) { /** @type {any} */
    (old)[name] = /** @type {any} */ (now)[name];
  }
  if (old instanceof HTMLInputElement && now instanceof HTMLInputElement) {
    if (old.checked !== now.checked) old.checked = now.checked;
    if (old.value !== now.value && document.activeElement !== old) old.value = now.value;
  }
  const chosen = now instanceof HTMLSelectElement ? now.value : ""; // before new options move to old
  if (!old.hasAttribute("data-own")) morphChildren(old, now);
  if (old instanceof HTMLSelectElement && old.value !== chosen && document.activeElement !== old) old.value = chosen;
}
