import type { Excerpt, Excerpts } from "../excerpts.ts";
import { button, download, h } from "./dom.ts";

let excerpts: Promise<Excerpts> | undefined;

/** Returns a panel that unfolds to the source code behind a lesson. */
export function codePanel(lesson: string): HTMLDetailsElement {
  const panel = h("details", { class: "code" }, h("summary", {}, "The code behind this lesson"));
  excerpts ??= fetch("excerpts.json").then((response) => response.json());
  excerpts.then(
    (all) => panel.append(...all[lesson]!.map(figureOf)),
    () => panel.append("The code could not be loaded. Reload the page."),
  );
  return panel;
}

function figureOf({ path, line, text }: Excerpt): HTMLElement {
  const name = path.split("/").at(-1)!;
  const title = line === 1 ? button(`Download ${name}`, () => download(name, text)) : `${path}:${line}`;
  // Each line is a block, so that it wraps with a hanging indent.
  const lines = text.trimEnd().split("\n").map((code) => {
    const element = h("span", { class: /^\s*[/*]/.test(code) ? "comment" : null }, `${code.trim()}\n`);
    element.style.setProperty("--indent", `${code.search(/\S|$/)}ch`);
    return element;
  });
  return h("figure", {}, h("figcaption", {}, title), h("pre", {}, ...lines));
}
