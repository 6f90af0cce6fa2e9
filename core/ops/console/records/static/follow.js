// Shows a search or a live tail. The node sends rows as HTML that it has escaped, and everything else as text.

import { enhance } from "../frame/page.js";
import { stream } from "../frame/stream.js";
import { keep, restored } from "./back.js";

/** The number of rows that a tail keeps. */
const tailRows = 500;

/** @typedef {{ rows?: string, text: string, fraction: number, notes: string[] | null, resume: string, advice?: string, replaced?: boolean }} Status */
/** @typedef {{ topic?: string, rows: string, count: number, status: Status, failure: string, running: boolean }} Kept */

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
  /** @type {Status} */
  let last = { text: "", fraction: 0, notes: null, resume: section.dataset.events ?? "" };
  let count = 0;
  let failure = "";
  /** @type {(() => void) | null} */
  let cancel = null;

  const listed = () => rows.querySelectorAll(":scope > tr:not(.opened, .gap)");

  const draw = () => {
    const [one, many] = searching ? ["match", "matches"] : ["record", "records"];
    const shown = count > listed().length ? `; the last ${listed().length} are shown` : "";
    part("#count").textContent = `${count.toLocaleString("en")} ${count === 1 ? one : many}${shown}.`;
    part("#state").textContent = last.text;
    section.querySelector("progress")?.setAttribute("value", String(last.fraction));
    part("#failure").textContent = failure;
    part("#failure").hidden = !failure;
    part("#notes ul").replaceChildren(...(last.notes ?? []).map((note) => Object.assign(document.createElement("li"), { textContent: `${note}.` })));
    part("#notes").hidden = !last.notes?.length;
    part("#found").hidden = rows.childElementCount === 0;
    part("#nothing").hidden = rows.childElementCount > 0 || (searching ? last.resume !== "" : !cancel);
    if (last.advice) part("#nothing p").textContent = last.advice;
    const [stop, start] = searching ? ["Cancel", "Continue"] : ["Stop", "Start again"];
    toggle.textContent = cancel ? stop : start;
    toggle.hidden = last.resume === "";
  };

  /** @param {string} html */
  const add = (html) => {
    const parsed = document.createElement("template");
    parsed.innerHTML = html;
    for (const row of parsed.content.querySelectorAll("tr")) {
      rows.insertAdjacentElement(searching ? "beforeend" : "afterbegin", row);
      enhance(row);
      if (!row.matches(".gap")) count++;
    }
    const surplus = searching ? undefined : rows.querySelectorAll(":scope > tr:not(.opened)")[tailRows];
    while (surplus?.isConnected) rows.lastElementChild?.remove();
  };

  /** @param {Status} status */
  const report = ({ rows: html, replaced, ...status }) => {
    if (replaced) {
      unlink(rows);
      section.dataset.topic = new URL(status.resume, document.baseURI).searchParams.get("topic-id") ?? "";
    }
    add(html ?? "");
    // What one part of a search has left out is still missing after the next.
    const notes = searching ? [...new Set([...(last.notes ?? []), ...(status.notes ?? [])])] : status.notes;
    last = { ...status, notes };
    draw();
  };

  /** @param {string} [text] */
  const stop = (text = last.text) => {
    cancel?.();
    cancel = null;
    last = { ...last, text };
    draw();
  };

  /** @param {string} message */
  const fail = (message) => {
    failure = message;
    stop("Stopped.");
  };

  const start = () => {
    failure = "";
    last = { ...last, text: "Starting." };
    cancel = stream(last.resume, { status: report, end: () => stop(), failure: fail });
    draw();
  };

  toggle.addEventListener("click", () => (cancel ? stop(searching ? "Cancelled." : "Stopped. It continues here when you start it again.") : start()));

  let wasRunning = false;
  addEventListener("pagehide", () => {
    wasRunning = cancel !== null && last.resume !== "";
    stop();
    keep(/** @type {Kept} */ ({ topic: section.dataset.topic, rows: rows.innerHTML, count, status: last, failure, running: wasRunning }));
  });
  addEventListener("pageshow", ({ persisted }) => {
    if (persisted && wasRunning) start();
  });

  /** @type {Kept | null} */
  const kept = restored();
  if (!kept || kept.topic !== section.dataset.topic) {
    start();
    return;
  }
  rows.innerHTML = kept.rows;
  ({ count, status: last, failure } = kept);
  if (kept.running) start();
  else draw();
}

/**
 * Takes the links and buttons out of rows whose offsets now hold other records.
 * @param {Element} rows
 */
function unlink(rows) {
  for (const button of rows.querySelectorAll("[data-open]")) button.remove();
  for (const link of rows.querySelectorAll("a")) link.replaceWith(link.textContent ?? "");
  for (const row of rows.children) row.removeAttribute("id");
}

const section = document.getElementById("follow");
if (section) follow(section);
