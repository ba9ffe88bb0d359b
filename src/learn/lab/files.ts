/** The files of the page with their types. `loadPage` knows where each one comes from. */
export const PAGE_FILES: ReadonlyMap<string, string> = new Map([
  ["index.html", "text/html; charset=utf-8"],
  ["lab.js", "text/javascript; charset=utf-8"],
  ["excerpts.json", "application/json"],
  ["styles/page.css", "text/css; charset=utf-8"],
  ["styles/stage.css", "text/css; charset=utf-8"],
  ["styles/diagram.css", "text/css; charset=utf-8"],
  ["styles/code.css", "text/css; charset=utf-8"],
  ["styles/home.css", "text/css; charset=utf-8"],
  ["styles/play.css", "text/css; charset=utf-8"],
  ["styles/small.css", "text/css; charset=utf-8"],
  ["icon.svg", "image/svg+xml"],
  ["preview.png", "image/png"],
  // The attached nodes. There are none unless `paxos lab --attach` serves the page.
  ["live", "application/json"],
]);
