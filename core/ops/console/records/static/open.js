// Opens a record below its row. The node sends it as HTML that it has escaped.

import { enhance } from "../frame/page.js";

/**
 * @param {HTMLElement} cell
 * @param {string} address
 */
async function fill(cell, address) {
  cell.textContent = "Loading.";
  cell.ariaBusy = "true";
  try {
    const response = await fetch(address);
    if (response.ok) {
      cell.innerHTML = await response.text();
      enhance(cell);
    } else {
      cell.textContent = response.status === 401 ? "Your session has ended; reload the page to log in." : await response.text();
    }
  } catch {
    cell.textContent = "The node does not answer.";
  }
  cell.ariaBusy = null;
}

/** @param {HTMLElement} button */
function toggle(button) {
  const row = button.closest("tr");
  const opening = button.ariaExpanded !== "true";
  button.ariaExpanded = String(opening);
  if (!opening) {
    row?.nextElementSibling?.remove();
    return;
  }
  const opened = Object.assign(document.createElement("tr"), { className: "opened" });
  row?.after(opened);
  void fill(Object.assign(opened.insertCell(), { colSpan: row?.cells.length }), button.dataset.open ?? "");
}

// A click elsewhere in the row does the same, unless it follows a link or ends a selection.
document.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element) || target.closest("a")) return;
  const button = target.closest("tr")?.querySelector("[data-open]");
  if (button instanceof HTMLElement && (button.contains(target) || getSelection()?.isCollapsed)) toggle(button);
});
