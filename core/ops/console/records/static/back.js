// Keeps what a page has collected, for the browser's Back button. Pages are not cached, so they would begin again.

/** How many entries of the tab's history keep their state. */
const kept = 5;

/** Returns the key of this page's entry in the history. Keys sort by their age. */
function key() {
  if (!history.state?.kept) history.replaceState({ ...history.state, kept: `kept-${Date.now()}` }, "");
  return String(history.state.kept);
}

const own = key();

/** @param {unknown} state */
export function keep(state) {
  try {
    const others = Object.keys(sessionStorage).filter((name) => name.startsWith("kept-") && name !== own);
    const text = JSON.stringify(state);
    sessionStorage.removeItem(own);
    // A large state needs most of the browser's quota.
    for (const name of others.toSorted().slice(0, text.length > 500_000 ? others.length : 1 - kept)) sessionStorage.removeItem(name);
    sessionStorage.setItem(own, text);
  } catch {
    // The storage is full or forbidden, so Back begins again.
  }
}

/** @returns {any} what keep was given, if the page was reached through the history, or null */
export function restored() {
  const [navigation] = performance.getEntriesByType("navigation");
  if (!(navigation instanceof PerformanceNavigationTiming) || navigation.type !== "back_forward") return null;
  try {
    return JSON.parse(sessionStorage.getItem(own) ?? "null");
  } catch {
    return null;
  }
}
