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

// An address that is shared must mean the same later. The node has replaced times such as -2h, and a notice is shown once.
const address = new URL(document.body.dataset.address ?? location.href, document.baseURI);
address.hash = location.hash;
address.searchParams.delete("done");
if (document.body.dataset.address || location.search.includes("done=")) history.replaceState(history.state, "", address);

// Only the node reads times. It needs the zone in which the person reads them.
document.addEventListener("formdata", (event) => {
  if (!(event instanceof FormDataEvent) || !(event.target instanceof HTMLFormElement)) return;
  const fields = [...event.target.querySelectorAll("input")];
  if (fields.some((field) => "time" in field.dataset && field.value)) event.formData.set("zone", zone());
});

/** Returns the name of the browser's zone, or its present offset if it has none. */
function zone() {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  if (timeZone && timeZone !== "Etc/Unknown") return timeZone;
  const east = -new Date().getTimezoneOffset();
  return (east < 0 ? "-" : "+") + new Date(Math.abs(east) * 60_000).toISOString().slice(11, 16);
}

// Pages keep what Back needs in the tab's storage. It must not outlast the login.
if (document.body.classList.contains("outside")) {
  try {
    sessionStorage.clear();
  } catch {
    // The browser allows no storage, so it holds nothing.
  }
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

keepLive(enhance);
enhance();
