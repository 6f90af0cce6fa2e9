// Shows a search or a live tail. The node sends rows as HTML that it has escaped, and everything else as text.

import { enhance } from "../frame/page.js";
import { stream } from "../frame/stream.js";

/** The number of rows that a tail keeps. */
const tailRows = 500;

/** @typedef {{ text: string, fraction: number, notes: string[] | null, resume: string }} Status */

/** @param {string} selector */
function part(selector) {
  const element = document.querySelector(selector);
  if (!(element instanceof HTMLElement)) throw new Error(`the page has no ${selector}`);
  return element;
}

/** @param {HTMLElement} section */
function follow(section) {
  const searching = "search" in section.dataset;
  const rows = part("#found tbody");
  const toggle = part("#toggle");
  let resume = section.dataset.events ?? "";
  let count = 0;
  /** @type {Set<string>} */
  const notes = new Set();
  /** @type {(() => void) | null} */
  let cancel = null;

  const listed = () => rows.querySelectorAll(":scope > tr:not(.opened)");

  const draw = () => {
    const [one, many] = searching ? ["match", "matches"] : ["record", "records"];
    const kept = count > listed().length ? `; the last ${tailRows} are shown` : "";
    part("#count").textContent = `${count.toLocaleString("en")} ${count === 1 ? one : many}${kept}.`;
    part("#found").hidden = count === 0;
    part("#nothing").hidden = count > 0 || (searching ? resume !== "" : !cancel);
    const [stop, start] = searching ? ["Cancel", "Continue"] : ["Stop", "Start again"];
    toggle.textContent = cancel ? stop : start;
    toggle.hidden = resume === "";
  };

  /** @param {string} html */
  const add = (html) => {
    const parsed = document.createElement("template");
    parsed.innerHTML = html;
    for (const row of parsed.content.querySelectorAll("tr")) {
      if (document.getElementById(row.id)) continue; // a search was cancelled between these rows and their status
      rows.insertAdjacentElement(searching ? "beforeend" : "afterbegin", row);
      enhance(row);
      count++;
    }
    const surplus = searching ? undefined : listed()[tailRows];
    while (surplus?.isConnected) rows.lastElementChild?.remove();
    draw();
  };

  /** @param {Status} status */
  const report = (status) => {
    resume = status.resume;
    part("#state").textContent = status.text;
    section.querySelector("progress")?.setAttribute("value", String(status.fraction));
    if (!searching) notes.clear(); // what one part of a search has left out is still missing after the next
    for (const note of status.notes ?? []) notes.add(note);
    part("#notes ul").replaceChildren(...[...notes].map((note) => Object.assign(document.createElement("li"), { textContent: `${note}.` })));
    part("#notes").hidden = notes.size === 0;
    draw();
  };

  /** @param {string} [state] */
  const stop = (state) => {
    cancel?.();
    cancel = null;
    if (state) part("#state").textContent = state;
    draw();
  };

  /** @param {string} message */
  const fail = (message) => {
    part("#failure").textContent = message;
    part("#failure").hidden = false;
    stop("Stopped.");
  };

  const start = () => {
    part("#failure").hidden = true;
    part("#state").textContent = "Starting.";
    cancel = stream(resume, { rows: add, status: report, end: () => stop(), failure: fail });
    draw();
  };

  toggle.addEventListener("click", () => (cancel ? stop(searching ? "Cancelled." : "Stopped. Records that arrive meanwhile are not shown.") : start()));
  start();
}

const section = document.getElementById("follow");
if (section) follow(section);
