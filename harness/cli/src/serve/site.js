"use strict";
// The pages work without this script. It adds a key for the filter, and keeps the part `#live` up to date.

document.addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.target.matches("input")) return;
  event.preventDefault();
  document.querySelector("input[type=search]")?.focus();
});

async function refresh() {
  const live = document.getElementById("live");
  if (!live) return;
  // Nothing is taken away from somebody who works with it.
  const isInUse = () => live.matches(":focus-within, :has(:checked)") || !getSelection().isCollapsed;
  const text = !document.hidden && await fetch(location.href).then((answer) => answer.text()).catch(() => "");
  const fresh = text && new DOMParser().parseFromString(text, "text/html").querySelector("#live, #ended");
  if (fresh && !isInUse() && !fresh.isEqualNode(live)) live.replaceWith(fresh);
  setTimeout(refresh, 1000);
}
setTimeout(refresh, 1000);
