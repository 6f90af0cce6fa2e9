// Fetches a live page again and again, and replaces its elements that have an id and data-live.

// An element with data-hurry shows something that is over in seconds.
const interval = () => (document.querySelector("[data-hurry]") ? 1000 : 5000);
const patience = 20_000;

/** @param {(root: ParentNode) => void} enhance is called for each new element */
export function keepLive(enhance) {
  const button = document.getElementById("live");
  const stale = document.getElementById("stale");
  if (!button || !stale) return;
  let live = true;
  let updated = new Date();
  button.hidden = false;
  button.addEventListener("click", () => {
    live = !live;
    button.setAttribute("aria-pressed", String(live));
  });
  const tick = async () => {
    if (live && !document.hidden) {
      const problem = await refresh(enhance).catch(() => "This node does not answer.");
      if (!problem) updated = new Date();
      const text = problem && `${problem} The page shows the state at ${updated.toLocaleTimeString()}.`;
      if (stale.textContent !== text) stale.textContent = text;
      stale.hidden = !problem;
    }
    setTimeout(tick, interval());
  };
  setTimeout(tick, interval());
}

/**
 * @param {(root: ParentNode) => void} enhance
 * @returns {Promise<string>} why the page could not be updated, or ""
 */
async function refresh(enhance) {
  const response = await fetch(location.href, { headers: { Accept: "text/html" }, signal: AbortSignal.timeout(patience) });
  if (response.status === 401) return "Your session has ended; reload the page to log in.";
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  if (!response.ok) return page.querySelector("[role=alert]")?.textContent ?? `The node answered ${response.status}.`;
  for (const old of document.querySelectorAll("[data-live][id]")) {
    const fresh = page.getElementById(old.id);
    if (!fresh || !old.isConnected || inUse(old)) continue;
    replace(old, fresh);
    enhance(fresh);
  }
  return "";
}

/**
 * Reports whether replacing an element would disturb the reader.
 * @param {Element} element
 */
function inUse(element) {
  const selection = getSelection();
  const selected = selection !== null && !selection.isCollapsed && selection.containsNode(element, true);
  return selected || element.querySelector(":focus-visible, :active, .plot:hover") !== null;
}

/**
 * Replaces an element, and keeps what the reader has opened and scrolled.
 * @param {Element} old
 * @param {Element} fresh
 */
function replace(old, fresh) {
  const details = [...old.querySelectorAll("details")];
  fresh.querySelectorAll("details").forEach((element, i) => {
    element.open = (element.id ? details.find((d) => d.id === element.id) : details[i])?.open ?? element.open;
  });
  const scrolled = [...old.querySelectorAll(".scroll")].map((element) => element.scrollLeft);
  old.replaceWith(fresh);
  fresh.querySelectorAll(".scroll").forEach((element, i) => {
    element.scrollLeft = scrolled[i] ?? 0;
  });
}
