// The URL holds the state of the interface: its fragment names the page and its filters, so that Back, a
// bookmark and a shared link all lead to the same view. The scroll position is restored too.

/**
 * @typedef {object} Page the argument of a page's open function
 * @property {Record<string, string>} params parts of its path
 * @property {URLSearchParams} query
 * @property {AbortSignal} signal is aborted when the page is left
 * @property {(changes: Record<string, string | null>, o?: {push?: boolean}) => void} setQuery changes the query
 *   and calls the page's queryChanged. null removes a parameter; push adds a history entry
 * @property {(text: string) => void} title
 */
/** @typedef {{node: Node, queryChanged?: (query: URLSearchParams) => void}} Opened */

/**
 * go opens an address.
 * @param {string} address such as #/jobs
 */
export function go(address) {
  location.hash = address;
}

/**
 * stays returns a check that the user is still on this page. An action that opens another page when its request
 * ends asks it first, so that it does not take the user away from where they went meanwhile.
 * @returns {() => boolean}
 */
export function stays() {
  const path = () => location.hash.split("?")[0];
  const began = path();
  return () => path() === began;
}

/**
 * team returns the scope to which lists are limited; "": none. It is in front of the fragment, so every link keeps it.
 */
export const team = () => new URLSearchParams(location.search).get("scope") ?? "";

/**
 * chooseTeam puts a scope into the address, as Back and Forward would.
 * @param {string} scope
 */
export function chooseTeam(scope) {
  history.pushState(null, "", `${location.pathname}${scope && `?${new URLSearchParams({ scope })}`}${location.hash}`);
  dispatchEvent(new PopStateEvent("popstate"));
}

/** patience is how long a page may take to regain its former length, in milliseconds. */
const patience = 4000;

const kept = "orrery.scroll";

/** @type {Map<string, number>} scroll positions by history entry */
const tops = new Map(JSON.parse(sessionStorage.getItem(kept) ?? "[]"));
let entry = "";

history.scrollRestoration = "manual"; // the browser would restore it before the content has loaded
addEventListener("pagehide", () => {
  tops.set(entry, scrollY);
  sessionStorage.setItem(kept, JSON.stringify([...tops].slice(-100)));
});

/**
 * swapScroll saves the scroll position. Call it on each navigation, before the page changes.
 * @returns {number} the saved position of the new history entry; 0 if there is none
 */
export function swapScroll() {
  if (entry) tops.set(entry, scrollY);
  const { state } = history;
  entry = state?.entry ?? String(Date.now());
  if (!state) history.replaceState({ entry }, "");
  return tops.get(entry) ?? 0;
}

/**
 * restoreScroll scrolls to a position once the page is long enough, unless the user scrolls first.
 * @param {number} top
 * @param {AbortSignal} signal of the page
 */
export function restoreScroll(top, signal) {
  const end = Date.now() + patience;
  const moved = new AbortController();
  for (const kind of ["wheel", "touchstart", "pointerdown", "keydown"]) {
    addEventListener(kind, () => moved.abort(), { signal: moved.signal, passive: true });
  }
  const step = () => {
    if (moved.signal.aborted || signal.aborted) return;
    scrollTo(0, top);
    if (Math.abs(scrollY - top) < 2 || Date.now() > end) moved.abort();
    else setTimeout(step, 50);
  };
  step();
}
