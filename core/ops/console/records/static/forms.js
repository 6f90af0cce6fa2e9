// Conveniences of the forms. They also work without.

// Empty parameters only lengthen an address that people share.
for (const form of document.querySelectorAll("form")) {
  form.addEventListener("formdata", ({ formData }) => {
    if (!("tidy" in form.dataset)) return;
    for (const [name] of [...formData].filter(([, value]) => value === "")) formData.delete(name);
  });
}

// Typing into a null key or value makes it text.
document.addEventListener("input", ({ target }) => {
  if (!(target instanceof Element) || !target.matches("[data-text]")) return;
  const format = target.closest("[data-content]")?.querySelector("select");
  if (format?.value === "null") format.value = "text";
});

const addHeader = document.getElementById("add-header");
const blank = [...document.querySelectorAll(".header")].at(-1)?.outerHTML;
if (addHeader && blank) {
  addHeader.hidden = false;
  addHeader.addEventListener("click", () => {
    addHeader.parentElement?.insertAdjacentHTML("beforebegin", blank);
    addHeader.parentElement?.previousElementSibling?.querySelector("input")?.focus();
  });
}
