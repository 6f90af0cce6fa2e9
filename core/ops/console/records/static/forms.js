// Conveniences of the forms. They also work without.

// Empty parameters only lengthen an address that people share.
for (const form of document.querySelectorAll("form")) {
  form.addEventListener("formdata", ({ formData }) => {
    if (!("tidy" in form.dataset)) return;
    for (const [name] of [...formData].filter(([, value]) => value === "")) formData.delete(name);
  });
}

// Typing into a null key or value makes it text, and erasing that text makes it null again. A key becomes null whenever
// it is erased. A format that was chosen by hand stays.
document.addEventListener("input", ({ target }) => {
  const content = target instanceof Element && target.closest("[data-content]");
  const format = content instanceof HTMLElement && content.querySelector("select");
  if (!(content instanceof HTMLElement) || !format) return;
  if (target === format) {
    delete content.dataset.nullIfErased;
  } else if ((target instanceof HTMLInputElement || target instanceof HTMLTextAreaElement) && "text" in target.dataset) {
    if (target.value !== "" && format.value === "null") {
      format.value = "text";
      content.dataset.nullIfErased = "";
    } else if (target.value === "" && "nullIfErased" in content.dataset) {
      format.value = "null";
    }
  }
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
