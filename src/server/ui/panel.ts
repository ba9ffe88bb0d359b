// A part of the page that refreshes itself, and the elements that the parts share.
import { type Child, h } from "./dom.ts";
import { ApiError, encodeQuery, type Query } from "./api.ts";
import { fragmentWith } from "./places.ts";

export class Panel {
  readonly #problem: HTMLElement = h("p", { class: "problem", role: "status" });
  readonly #content: HTMLElement = h("div", { class: "stack" }, note("Loading…"));
  readonly element: HTMLElement;

  constructor(id: string, ...heading: Child[]) {
    this.element = h("section", { id, class: "stack" }, ...heading, this.#problem, this.#content);
  }

  show(...children: Child[]): void {
    this.#problem.textContent = "";
    patchDom(this.#content, h("div", {}, ...children));
  }

  /** Repeats `refresh` with pauses until the signal aborts. After a failure, the old content is shown as stale. */
  async repeat(signal: AbortSignal, pauseMs: number, refresh: () => Promise<void>): Promise<void> {
    while (!signal.aborted) {
      try {
        await refresh();
      } catch (error) {
        if (signal.aborted) return;
        // Stop after a refusal. Retrying would fill the audit log, and new rights replace all panels.
        const isFinal = error instanceof ApiError && [400, 403].includes(error.status);
        if (isFinal || this.#content.textContent === "Loading…") this.show();
        this.#problem.textContent = (error as Error).message;
        if (isFinal) return;
      }
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }
}

/** Keeps the elements whose attributes are unchanged, and so their focus, selection, scroll position and listeners. */
function patchDom(shown: Node, wanted: Node): void {
  const children = Array.from(wanted.childNodes);
  for (const [index, child] of children.entries()) {
    const old = shown.childNodes[index];
    if (old instanceof Element && child instanceof Element) old.ariaCurrent = child.ariaCurrent;
    if (old instanceof HTMLDetailsElement && child instanceof HTMLDetailsElement) child.open = old.open;
    if (old === undefined) shown.appendChild(child);
    else if (old.cloneNode().isEqualNode(child.cloneNode())) patchDom(old, child);
    else old.replaceWith(child);
  }
  while (shown.childNodes.length > children.length) shown.lastChild!.remove();
}

export function note(...children: Child[]): HTMLElement {
  return h("p", { class: "note" }, ...children);
}

export function state(text: string, isGood: boolean): HTMLElement {
  return h("span", { class: isGood ? "good" : "bad" }, text);
}

/** Every panel that reads with `local` begins with this. */
export function ownCopyWarning(local: "" | null): Child {
  return local !== null && state("Without a quorum, this is the node's own copy. It may be out of date.", false);
}

export function table(names: readonly string[], rows: readonly Child[][]): Child {
  const rowOf = (cells: Child[]) => h("tr", {}, ...cells.map((cell, at) => h("td", { "data-name": names[at]! }, cell)));
  const head = h("tr", {}, ...names.map((name) => h("th", {}, name)));
  return rows.length > 0 && h("table", {}, h("thead", {}, head), h("tbody", {}, ...rows.map(rowOf)));
}

/** Links to a view of one panel. The fragment never reaches a server. */
export function link(text: string, place: Query, isCurrent = false): HTMLElement {
  // The other panels' parts are added on a click, because they may change while the link is shown.
  const onclick = (event: MouseEvent) => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return;
    event.preventDefault();
    location.hash = fragmentWith(place);
  };
  return Object.values(place).every((value) => `${value}`.isWellFormed())
    ? h("a", { href: `#${encodeQuery(place)}`, onclick, "aria-current": isCurrent && "true" }, text)
    : h("span", {}, `${text} (no URL can name this key: use paxos kv list)`);
}

/** Quotes a name that is empty, or has characters that are invisible or reorder text. */
export function visible(name: string): string {
  if (!/^$|^["\s]|\s$|\p{C}/u.test(name)) return name;
  return JSON.stringify(name).replace(/\p{C}/gu, (character) => `\\u{${character.codePointAt(0)!.toString(16)}}`);
}

export function count(number: number): string {
  return number.toLocaleString("en");
}

/** Cuts text for a cell, without splitting a character. */
export function shortened(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length).replace(/[\ud800-\udbff]$/, "")}…` : text;
}

/** Shows a command line, with a button where the browser lets a page copy it. */
export function commandToCopy(line: string): HTMLElement {
  const copy = ({ target }: Event) =>
    navigator.clipboard.writeText(line).then(() => (target as HTMLElement).textContent = "Copied");
  return h(
    "p",
    { class: "row command", "data-line": line },
    h("code", {}, line),
    "clipboard" in navigator && h("button", { type: "button", onclick: copy }, "Copy"),
  );
}

export function duration(ms: number): string {
  const units = [["days", 86_400_000], ["h", 3_600_000], ["min", 60_000]] as const;
  const [unit, size] = units.find(([, size]) => ms >= 2 * size) ?? ["s", 1000];
  return `${Math.round(ms / size)} ${unit}`;
}
