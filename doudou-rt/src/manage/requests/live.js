// Refreshes the overview or the list of requests, and copies the curl command of a request.
"use strict";

const list = document.querySelector("[data-refresh]");
const copy = document.getElementById("copy");

async function refresh() {
  // Rows must not move under the pointer, the focus or a selection.
  const isInUse = () => list.matches(":has(:focus-visible, a:hover)") || !getSelection().isCollapsed;
  if (!document.hidden && !isInUse()) {
    const stale = document.getElementById("stale");
    try {
      // `location.href` may hold credentials, which `fetch` refuses.
      const url = location.origin + location.pathname + location.search;
      const response = await fetch(url, { signal: AbortSignal.timeout(10000) });
      const page = new DOMParser().parseFromString(await response.text(), "text/html");
      const fresh = page.getElementById(list.id);
      if (fresh.innerHTML !== list.innerHTML && !isInUse()) list.replaceChildren(...fresh.childNodes);
      stale.hidden = true;
    } catch {
      stale.hidden = false;
    }
  }
  setTimeout(refresh, list.dataset.refresh * 1000);
}

if (list) setTimeout(refresh, list.dataset.refresh * 1000);

if (copy) {
  copy.hidden = false;
  copy.addEventListener("click", async () => {
    const command = document.getElementById("curl");
    getSelection().selectAllChildren(command);
    try {
      await navigator.clipboard.writeText(command.textContent);
      copy.textContent = "Copied";
    } catch {
      // The clipboard needs HTTPS or localhost.
      copy.textContent = "Selected; press Ctrl+C";
    }
  });
}
