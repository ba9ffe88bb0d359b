import { type Chart, isRewindPoint } from "../../diagram/chart.ts";
import { layOut, type Row } from "../../diagram/layout.ts";
import { drawFocus, drawLayout } from "./diagram_svg.ts";
import { fill, h, s, set } from "../../../../server/ui/dom.ts";

/** The size of the text in layout units. A unit is one pixel if the browser's font size is the default of 16 pixels. */
const FONT_SIZE = 12.5;

/** A space-time diagram. To the keyboard and to screen readers it is a list of events, of which one is selected. */
export class Diagram {
  readonly element: HTMLElement;
  /** The line above the lanes. The view that owns the diagram puts its text and buttons here. */
  readonly heading: HTMLElement = h("figcaption");
  #names = s("svg", { class: "names", "aria-hidden": "true" });
  #svg = s("svg", { role: "none", "font-size": FONT_SIZE });
  #focus = s("g", { class: "focus" });
  #list: HTMLElement;
  #context = h("canvas").getContext("2d")!;
  #chart: Chart | null = null;
  #current: number | null = null;
  #since = -1;
  #rows: readonly Row[] = [];
  /** A key for what is drawn now. Drawing is skipped while it stays the same, as it does for most moments of a run. */
  #drawn = "";

  /** `pick` gets the ID of the event that the user selects, or `null` for the end. */
  constructor(readonly pick: (id: number | null) => void) {
    this.#list = h(
      "div",
      {
        class: "events",
        role: "listbox",
        tabindex: 0,
        "aria-label": "Space-time diagram. The up and down arrow keys move through its events.",
        onclick: (event: MouseEvent) => this.#click(event),
        onkeydown: (event: KeyboardEvent) => this.#press(event),
      },
      this.#names,
      this.#svg,
    );
    this.element = h("figure", { class: "diagram" }, this.heading, this.#list);
    new ResizeObserver(() => this.#draw()).observe(this.#list);
  }

  /**
   * Shows a chart, and shades the events after the ID `current`, unless that is `null`, and those up to the ID `since`.
   */
  show(chart: Chart, current: number | null, since = -1): void {
    const hasMoved = current !== this.#current || since !== this.#since;
    [this.#chart, this.#current, this.#since] = [chart, current, since];
    // An idle master changes the last row all the time, and redrawing during a click would swallow the click.
    if (!hasMoved && chart.events.length === this.#rows.length && this.#list.matches(":active")) return;
    const { scrollTop, clientHeight, scrollHeight } = this.#list;
    if (!this.#draw() && hasMoved) this.#select();
    // The diagram follows new events only while its end is in view.
    if (!hasMoved && scrollTop + clientHeight < scrollHeight - 1) this.#list.scrollTop = scrollTop;
  }

  /** Returns whether anything has changed. */
  #draw(): boolean {
    const { clientWidth, clientHeight } = this.#list;
    const key = JSON.stringify([this.#chart, clientWidth, clientHeight]);
    if (this.#chart === null || clientWidth === 0 || key === this.#drawn) return false;
    this.#drawn = key;
    const { fontSize, fontFamily } = getComputedStyle(document.documentElement);
    const scale = parseFloat(fontSize) / 16;
    const width = clientWidth / scale;
    this.#context.font = `${FONT_SIZE}px ${fontFamily}`;
    const layout = layOut(this.#chart, width, (text) => this.#context.measureText(text).width);
    set(this.#names, { viewBox: `0 0 ${width} 30` });
    fill(this.#names, ...layout.lanes.map(({ node, x }) => s("text", { x, y: 15 }, node)));
    // The lanes reach the bottom even while there are few events.
    const height = Math.max(layout.height, clientHeight / scale - 31);
    set(this.#svg, { viewBox: `0 0 ${width} ${height}` });
    fill(this.#svg, ...drawLayout(layout, width, height), this.#focus);
    this.#rows = layout.rows;
    this.#select();
    return true;
  }

  /** The position of the selected event; -1 if the current moment is before the first one. */
  get #selected(): number {
    return this.#rows.findLastIndex(({ event }) => isRewindPoint(event) && event.id! <= (this.#current ?? Infinity));
  }

  #select(): void {
    const selected = this.#selected;
    const current = this.#current;
    const list = this.#list;
    for (const stop of this.#svg.querySelectorAll(".stop")) stop.ariaSelected = String(stop.id === `event-${selected}`);
    const row = this.#rows[selected] ?? null;
    const earlier = this.#rows.findLastIndex(({ event }) => (event.id ?? Infinity) <= this.#since);
    const { width } = this.#svg.viewBox.baseVal;
    const veiledBefore = current === null && earlier >= 0 ? this.#rows[earlier + 1] ?? null : null;
    const veiledAfter = current === null ? null : row ?? { y: -15 };
    fill(this.#focus, ...drawFocus(veiledBefore, row, veiledAfter, width));
    set(list, { "aria-activedescendant": selected >= 0 && `event-${selected}`, "data-rewound": current !== null });
    // Only the diagram scrolls. `scrollIntoView` would move the page too.
    const scale = this.#svg.clientWidth / width;
    const y = (row?.y ?? 0) * scale;
    const room = list.clientHeight;
    if (current === null) list.scrollTop = list.scrollHeight;
    else if (y < list.scrollTop + room * 0.05 || y > list.scrollTop + room * 0.85) list.scrollTop = y - room / 2;
  }

  #click({ target }: MouseEvent): void {
    const at = (target as Element).closest<SVGElement>("[data-row]")?.dataset.row;
    if (at !== undefined) this.pick(this.#rows[Number(at)]!.event.id);
  }

  #press(event: KeyboardEvent): void {
    const stops = this.#rows.map((row) => row.event).filter(isRewindPoint);
    const at = stops.indexOf(this.#rows[this.#selected]?.event!);
    const to = { ArrowUp: Math.max(at - 1, 0), ArrowDown: at + 1, Home: 0, End: Infinity, Escape: Infinity }[event.key];
    if (to === undefined || event.ctrlKey || event.altKey || event.metaKey) return;
    event.preventDefault();
    this.pick(stops[to]?.id ?? null);
  }
}
