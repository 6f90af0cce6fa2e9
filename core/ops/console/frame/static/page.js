// What every page does: local times, charts, live updates and a shortcut. Pages can be read without it.

import { drawCharts } from "./chart.js";
import { keepLive } from "./live.js";

/**
 * Shows times in the browser's zone, and draws charts. Call it for HTML that was added to the page.
 * @param {ParentNode} [root]
 */
export function enhance(root = document) {
  for (const element of root.querySelectorAll("time")) {
    const time = new Date(element.dateTime);
    if (Number.isNaN(time.getTime()) || element.title) continue;
    const local = new Date(time.getTime() - time.getTimezoneOffset() * 60_000);
    const text = local.toISOString().replace("T", " ").slice(0, -5);
    const relative = element.classList.contains("ago");
    element.title = relative ? text : element.dateTime;
    if (!relative) element.textContent = text;
  }
  drawCharts(root);
}

// The notice of a change is shown once, so its parameter does not belong in an address that is shared.
const address = new URL(location.href);
if (address.searchParams.has("done")) {
  address.searchParams.delete("done");
  history.replaceState(null, "", address);
}

document.addEventListener("keydown", (event) => {
  const filter = document.querySelector("input[type=search]");
  const typing = event.target instanceof Element && event.target.matches("input, textarea, select");
  if (event.key === "/" && !typing && !event.ctrlKey && !event.metaKey && filter instanceof HTMLInputElement) {
    event.preventDefault();
    filter.focus();
    filter.select();
  }
});

for (const link of document.querySelectorAll("nav [aria-current]")) {
  const bar = link.parentElement; // scrolls sideways at phone width
  if (bar) bar.scrollLeft = link.getBoundingClientRect().right - bar.getBoundingClientRect().right + 32;
}

enhance();
keepLive(enhance);
