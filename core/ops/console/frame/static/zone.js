// Makes the times that are typed into fields with data-position local, as the pages show them.

/**
 * Adds the browser's zone to a time that has none. The node would assume UTC.
 * @param {string} typed
 */
function withZone(typed) {
  const match = /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?))?$/i.exec(typed.trim());
  if (!match) return typed;
  const clock = match[2] ?? "00:00";
  const east = -new Date(`${match[1]}T${clock}`).getTimezoneOffset();
  if (!east) return typed;
  const zone = new Date(Math.abs(east) * 60_000).toISOString().slice(11, 16);
  return `${match[1]} ${clock}${east < 0 ? "-" : "+"}${zone}`;
}

for (const input of document.querySelectorAll("input")) {
  input.form?.addEventListener("formdata", ({ formData }) => {
    if ("position" in input.dataset && input.value) formData.set(input.name, withZone(input.value));
  });
}
