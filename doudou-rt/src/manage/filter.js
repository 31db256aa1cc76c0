"use strict";

// Shows the rows that contain all words of the filter, or all rows if the page has no filter.
function sift() {
  const filter = document.getElementById("filter");
  const words = (filter?.value ?? "").toLowerCase().split(/\s+/);
  const rows = [...document.querySelectorAll("tbody tr")];
  for (const row of rows) {
    const text = [...row.cells].map((cell) => cell.textContent).join(" ").toLowerCase();
    row.hidden = !words.every((word) => text.includes(word));
  }
  if (!filter) return;
  filter.hidden = false;
  document.getElementById("no-match").hidden = rows.some((row) => !row.hidden);
}

document.addEventListener("input", sift);
// The browser restores the field's text when the user navigates back.
addEventListener("pageshow", () => setTimeout(sift));
sift();
