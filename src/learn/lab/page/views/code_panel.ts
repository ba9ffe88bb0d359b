import { lineRunAt } from "../../code_lines.ts";
import type { Excerpt, Excerpts } from "../../excerpts.ts";
import { tokensOf } from "../../highlight.ts";
import type { Moment } from "../../model/moment.ts";
import { type Start, strategiesOf } from "../../model/start.ts";
import { labelOf, type Visibility } from "../../model/visibility.ts";
import { button, download, h } from "../../../../server/ui/dom.ts";
import type { Stage } from "../drawing/stage.ts";

/** The panel searches at most this many earlier moments for an event that has run one of its lines. */
const MAX_LOOKBACK_MOMENTS = 100;

let loaded: Promise<Excerpts> | undefined;
/** Whether the panel is unfolded. All lessons share this, so that it stays open in the next one. */
let isOpen = false;

/** Returns a panel that unfolds to the code behind a lesson, and marks the line that the stage has run last. */
export function codePanel(lesson: string, stage: Stage, startOf: () => Start): HTMLDetailsElement {
  const status = h("p", { class: "status" });
  const listing = h("div", { class: "listing", tabindex: 0, role: "group", "aria-label": "Source code" });
  const summary = h("summary", {}, "The code behind this lesson");
  const panel = h("details", { class: "code", open: isOpen }, summary, status, listing);
  let excerpts: readonly Excerpt[] = [];

  const mark = () => {
    const { visible, visibility, covers } = stage;
    if (!panel.open || visible?.history === undefined) return;
    const start = startOf();
    const strategies = strategiesOf(start) ?? [];
    const recent = visible.history.slice(Math.max(visible.index - MAX_LOOKBACK_MOMENTS, 0), visible.index + 1);
    const lineAt = (moment: Moment) => lineRunAt(moment, excerpts, strategies);
    const moment = stage.element.hidden ? undefined : recent.findLast((moment) => {
      const line = lineAt(moment);
      return line !== null && !covers.includes(line.node);
    });
    const marked = moment && lineAt(moment);
    const isMethod = Boolean(excerpts[0]?.method);
    status.textContent = [
      marked
        ? `${marked.node} ran line ${marked.excerpt.line + marked.offset} ${causeOf(moment, visibility!)}.`
        : isMethod && "When a node runs this code, the line is marked.",
      start.rule !== null && isMethod &&
      "This is the correct code. In this run, the nodes break a rule.",
    ].filter(Boolean).join(" ");
    const old = listing.querySelector("[aria-current]");
    const line = marked &&
      listing.children[excerpts.indexOf(marked.excerpt)]!.querySelectorAll<HTMLElement>(".line")[marked.offset];
    if (line === old) return;
    old?.removeAttribute("aria-current");
    if (!line) return;
    line.ariaCurrent = "step";
    const top = line.offsetTop - listing.scrollTop;
    if (top < 0 || top + line.offsetHeight > listing.clientHeight) {
      listing.scrollTop = line.offsetTop - listing.clientHeight * 0.6;
    }
  };

  stage.watch(mark);
  panel.addEventListener("toggle", () => {
    isOpen = panel.open;
    mark();
  });
  loaded ??= fetch("excerpts.json").then((response) => response.json());
  loaded.then((all) => {
    excerpts = all[lesson]!;
    listing.append(...excerpts.map(figureOf));
    mark();
  }, () => listing.append("The code could not be loaded. Reload the page."));
  return panel;
}

function causeOf({ flight, event }: Moment, visibility: Visibility): string {
  if (flight !== null) {
    return `on “${labelOf(flight, { ...visibility, numbers: true }).join(" ").trim()}” from ${flight.from}`;
  }
  const causes: Record<string, string> = {
    call: "on a client’s request",
    timer: "when its timer fired",
    restart: "when it restarted",
    resume: "when it resumed",
  };
  return causes[event!.act.kind] ?? "last";
}

function figureOf({ path, method, line, text }: Excerpt): HTMLElement {
  const name = path.split("/").at(-1)!;
  const title = method === null ? button(`Download ${name}`, () => download(name, text)) : path;
  // Each line is a block, so that it wraps with a hanging indent.
  const lines = text.trimEnd().split("\n").map((code, offset) => {
    const tokens = tokensOf(code.trim()).map(({ kind, text }) =>
      kind === null ? text : h("span", { class: kind }, text)
    );
    const element = h("span", { class: "line", "data-number": line + offset }, ...tokens, "\n");
    element.style.setProperty("--indent", `${code.search(/\S|$/)}ch`);
    element.normalize();
    return element;
  });
  return h("figure", {}, h("figcaption", {}, title), h("pre", {}, ...lines));
}
