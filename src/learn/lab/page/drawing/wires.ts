import { button, fill, h, put, s } from "../../../../server/ui/dom.ts";
import { describeCuts, oneWayCut } from "../../model/explanations.ts";
import type { Moment } from "../../model/moment.ts";
import { type Layout, middleOf, type Point } from "./geometry.ts";

type Places = ReadonlyMap<string, Point>;

/** The links between the nodes of a stage. */
export class Wires {
  readonly lines: SVGElement = s("g");
  /** Describes the cuts for a screen reader. */
  readonly cuts: HTMLElement = h("p", { class: "unseen" });
  /** The keyboard's way to the wires. The lines cannot keep the focus, because each moment replaces them. */
  #buttons = new Map<string, HTMLElement>();

  constructor(private readonly layout: Layout, private readonly tap: ((a: string, b: string) => void) | undefined) {}

  /** Returns a new button for each wire between these nodes, if wires can be tapped. */
  createButtons(names: readonly string[]): Iterable<HTMLElement> {
    const { tap } = this;
    const buttonOf = (a: string, b: string) => button(`Wire ${a}–${b}`, () => tap!(a, b), { class: "wire-button" });
    this.#buttons = new Map(tap && pairsOf(names).map(([a, b]) => [`${a}>${b}`, buttonOf(a, b)]));
    return this.#buttons.values();
  }

  draw(moment: Moment, places: Places): void {
    fill(this.lines, ...pairsOf([...places.keys()]).flatMap(([a, b]) => this.#wire(a, b, moment, places)));
    fill(this.cuts, describeCuts(moment.cuts));
  }

  #wire(a: string, b: string, moment: Moment, places: Places): SVGElement[] {
    const isCut = moment.cuts.has(`${a}>${b}`) || moment.cuts.has(`${b}>${a}`);
    // In a row a cut link would run through the node between its ends.
    if (isCut && this.layout === "row") return [];
    const from = places.get(a)!;
    const to = places.get(b)!;
    const ends = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
    const length = Math.hypot(to.x - from.x, to.y - from.y);
    const oneWay = oneWayCut(a, b, moment);
    const [mark, room] = oneWay === null ? ["cut", 44] : [`${oneWay} cut`, 84];
    const gap = isCut ? `${(length - room) / 2} ${room} ${length}` : null;
    const line = s("line", { class: isCut ? "wire cut" : "wire", ...ends, "stroke-dasharray": gap });
    const drawn = isCut ? [line, s("text", { class: "cut-mark", ...middleOf([from, to]) }, mark)] : [line];
    if (this.tap === undefined) return drawn;
    put(this.#buttons.get(`${a}>${b}`)!, middleOf([from, to]));
    return [...drawn, s("line", { class: "wire-hit", ...ends, onclick: () => this.tap!(a, b) })];
  }
}

function pairsOf(names: readonly string[]): (readonly [string, string])[] {
  return names.flatMap((a, index) => names.slice(index + 1).map((b) => [a, b] as const));
}
