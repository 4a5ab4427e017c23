// Shortcuts beyond Tab and Enter: "/" for the search field, and arrows between the rows of a table.

export function installShortcuts() {
  addEventListener("keydown", (event) => {
    const { target, key } = event;
    if (!(target instanceof Element) || target.closest("input, select, dialog")) return;
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    const next = destination(target, key);
    if (next instanceof HTMLElement) {
      event.preventDefault();
      next.focus();
    }
  });
}

/**
 * @param {Element} from
 * @param {string} key
 */
function destination(from, key) {
  const row = from.closest("tbody tr");
  switch (key) {
    case "/":
      return document.querySelector("input[type=search]");
    case "ArrowDown":
      return row?.nextElementSibling?.querySelector("a, button");
    case "ArrowUp":
      return row?.previousElementSibling?.querySelector("a, button");
    default:
      return null;
  }
}
