// Fetches a live page again and again, and replaces its elements that have an id and data-live.

// An element with data-hurry shows something that is over in seconds.
const interval = () => (document.querySelector("[data-hurry]") ? 1000 : 5000);
const patience = 20_000;
/** The age at which a page no longer counts as live. */
const staleAfter = 12_000;
/** How long an element that the reader is using may keep its old content. */
const longestPause = 15_000;

/** @typedef {{ fresh: Element, since: number, shows: Date }} Pause */

/**
 * Starts the updates. Call it before a script changes the page, which it compares with later ones.
 * @param {(root: ParentNode) => void} enhance is called for each new element
 */
export function keepLive(enhance) {
  const button = document.getElementById("live");
  const stale = document.getElementById("stale");
  if (!button || !stale) return;
  let live = true;
  let fetching = false;
  let problem = "";
  let updated = new Date();
  let due = Date.now() + interval();
  /** @type {Map<string, Pause>} The elements that wait for the reader, by id. */
  const pauses = new Map();
  /** @type {Map<string, string>} The HTML that each element was made from, by id. */
  const sources = new Map([...document.querySelectorAll("[data-live][id]")].map((element) => [element.id, element.outerHTML]));

  /** @param {Document} page */
  const receive = (page) => {
    for (const { id } of document.querySelectorAll("[data-live][id]")) {
      const fresh = page.getElementById(id);
      if (!fresh || (fresh.outerHTML === sources.get(id) && !pauses.has(id))) continue;
      pauses.set(id, { since: Date.now(), shows: updated, ...pauses.get(id), fresh });
    }
    updated = new Date();
  };

  const applyUpdates = () => {
    for (const [id, { fresh, since, shows }] of pauses) {
      const old = document.getElementById(id);
      if (old && inUse(old) && Date.now() - since < longestPause) {
        markPaused(old, shows);
        continue;
      }
      pauses.delete(id);
      if (!old) continue;
      sources.set(id, fresh.outerHTML);
      replace(old, fresh);
      enhance(fresh);
    }
  };

  const showState = () => {
    const late = Date.now() - updated.getTime() > staleAfter ? "Waiting for the node." : "";
    const why = live ? problem || late : "Updates are paused.";
    const text = why && `${why} The page shows the state at ${updated.toLocaleTimeString()}.`;
    if (stale.textContent !== text) stale.textContent = text;
    stale.hidden = !why;
    let label = pauses.size > 0 ? "Partly paused" : "Live";
    if (why) label = live ? "Not live" : "Paused";
    if (button.textContent !== label) button.textContent = label;
    button.classList.toggle("behind", label !== "Live");
  };

  const refresh = async () => {
    fetching = true;
    const answer = await fetchPage().catch(() => "This node does not answer.");
    fetching = false;
    due = Date.now() + interval();
    problem = typeof answer === "string" ? answer : "";
    if (typeof answer !== "string" && live) receive(answer);
    step();
  };

  const step = () => {
    if (document.hidden) return;
    if (live && !fetching && Date.now() >= due) void refresh();
    if (live) applyUpdates();
    showState();
  };

  button.hidden = false;
  button.addEventListener("click", () => {
    live = !live;
    button.setAttribute("aria-pressed", String(live));
    step();
  });
  document.addEventListener("visibilitychange", step);
  setInterval(step, 250);
}

/** @returns {Promise<Document | string>} the present page, or why there is none */
async function fetchPage() {
  const response = await fetch(location.href, { headers: { Accept: "text/html" }, signal: AbortSignal.timeout(patience) });
  if (response.status === 401) return "Your session has ended; reload the page to log in.";
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  return response.ok ? page : (page.querySelector("[role=alert]")?.textContent ?? `The node answered ${response.status}.`);
}

/**
 * @param {Element} element
 * @param {Date} shows the time of its content
 */
function markPaused(element, shows) {
  if (element.querySelector(":scope > .paused")) return;
  const textContent = `Paused while you use it: as of ${shows.toLocaleTimeString()}`;
  element.append(Object.assign(document.createElement("small"), { className: "paused", textContent }));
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
 * Replaces an element, and keeps what the reader has opened, scrolled and focused.
 * @param {Element} old
 * @param {Element} fresh
 */
function replace(old, fresh) {
  const details = [...old.querySelectorAll("details")];
  fresh.querySelectorAll("details").forEach((element, i) => {
    element.open = (element.id ? details.find((d) => d.id === element.id) : details[i])?.open ?? element.open;
  });
  const scrolled = [...old.querySelectorAll(".scroll")].map((element) => element.scrollLeft);
  const focused = counterpart(old, fresh);
  old.replaceWith(fresh);
  focused?.focus({ preventScroll: true });
  fresh.querySelectorAll(".scroll").forEach((element, i) => {
    element.scrollLeft = scrolled[i] ?? 0;
  });
}

/**
 * Returns the control in fresh that stands for the focused one in old: the same link, or else the one in its place.
 * @param {Element} old
 * @param {Element} fresh
 */
function counterpart(old, fresh) {
  /** @type {(root: Element) => HTMLElement[]} */
  const controls = (root) => [...root.querySelectorAll("a, button, summary, [tabindex]")].filter((e) => e instanceof HTMLElement);
  const before = controls(old);
  const at = before.findIndex((control) => control === document.activeElement);
  if (at < 0) return undefined;
  const after = controls(fresh);
  /** @type {(control: HTMLElement | undefined) => boolean} */
  const same = (control) => control?.getAttribute("href") === before[at].getAttribute("href");
  return same(after[at]) ? after[at] : (after.find(same) ?? after[at] ?? after.at(-1));
}
