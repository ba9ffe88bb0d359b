// Lays out a space-time diagram. Time runs down, one row per event. It is not to scale, because milliseconds and
// seconds matter alike.
import { type Chart, type ChartEvent, decisionOf, formatMs, isMinor, type LaneState } from "./chart.ts";
import {
  collide,
  cornersOf,
  type Label,
  LINE_HEIGHT,
  type Measure,
  type Point,
  type Shape,
  ShapeIndex,
  wrap,
} from "./labels.ts";

/** An event, at the place on its lane where it happens. */
export interface Row extends Point {
  readonly event: ChartEvent;
  /** A message that has not arrived ends before its receiver's lane. */
  readonly arrow: readonly [from: Point, to: Point] | null;
  readonly labels: Label[];
}

export interface Lane {
  readonly node: string;
  readonly x: number;
  /** Each state lasts until the next one, or to the bottom. */
  readonly states: readonly (LaneState & { readonly y: number })[];
  /** The holders of the leases that bind the node, in the same way. */
  readonly leases: readonly { readonly holder: string | null; readonly y: number }[];
}

export interface Layout {
  readonly height: number;
  readonly lanes: readonly Lane[];
  readonly rows: readonly Row[];
}

/** The least distance to the row above, for an event that can be clicked. */
const ROW = 30;
/** The least distance to the row above, for a faint message. */
const FAINT_ROW = 9;
/** If at least this much time passes between two rows, a label between them says how much. */
const LONG_MS = 100;
/** Text is not turned further than this, in radians. */
const MAX_ANGLE = 0.5;
/** The size of the symbol of an event. */
const SYMBOL = 15;
/** Where a label may sit on its arrow, the best place first. */
const LABEL_POSITIONS_ON_ARROW = [0.5, 0.6, 0.4, 0.7, 0.3, 0.78, 0.22, 0.86];

/**
 * Places all events. A row moves down until its labels fit, so no two labels overlap and later events never move a row.
 */
export function layOut({ lanes, events }: Chart, width: number, measure: Measure): Layout {
  const sheet = new Sheet(lanes.map(({ node }) => node), width, measure);
  for (const event of events) sheet.add(event);
  sheet.avoidLines();
  const { rows } = sheet;
  return {
    height: Math.max(0, ...rows.flatMap(({ y, labels }) => [y, ...labels.map((label) => label.y + label.height / 2)])) +
      ROW * 0.75,
    rows,
    lanes: lanes.map((lane) => {
      const own = [{ event: lane, y: 0 }, ...rows.filter(({ event }) => event.node === lane.node)];
      const states = own.flatMap(({ event: { state }, y }) => state === undefined ? [] : [{ ...state, y }]);
      const leases = own.flatMap(({ event: { lease }, y }) => lease === undefined ? [] : [{ holder: lease, y }]);
      return { node: lane.node, x: sheet.xOf(lane.node), states, leases };
    }),
  };
}

/** A label that has been placed, with the other places that it could take. */
interface Placed {
  readonly row: Row;
  readonly at: number;
  readonly places: readonly Label[];
}

class Sheet {
  readonly rows: Row[] = [];
  /** The outlines of all symbols and labels. */
  readonly #taken = new ShapeIndex<Row | Placed>();
  readonly #arrows = new ShapeIndex<Row>();
  readonly #placed: Placed[] = [];
  /** The room for notes beside the outer lanes, and the distance between two lanes. */
  readonly #margin: number;
  readonly #gap: number;

  constructor(readonly nodes: readonly string[], readonly width: number, readonly measure: Measure) {
    this.#margin = Math.min(Math.max(width * (nodes.length > 2 ? 0.165 : 0.22), 73), 150);
    this.#gap = (width - 2 * this.#margin) / Math.max(nodes.length - 1, 1);
  }

  xOf(node: string): number {
    return this.#margin + this.#gap * this.nodes.indexOf(node);
  }

  add(event: ChartEvent): void {
    const above = this.rows.at(-1);
    const waitedMs = above === undefined ? 0 : event.atMs - above.event.atMs;
    const sentY = event.message === undefined ? -ROW : this.rows[event.message.sentBy]?.y ?? 0;
    const step = isMinor(event) ? FAINT_ROW : above && isMinor(above.event) ? ROW - FAINT_ROW : ROW;
    let y = Math.max((above?.y ?? -8) + step + (waitedMs >= LONG_MS ? ROW : 0), sentY + ROW);
    // Move the row down if its arrow touches another event, which would look as if that node had passed the message on.
    for (let tries = 0; tries < 6 && this.#grazes(event, y, sentY); tries++) y += 5;
    // This loop ends, because far enough down there is nothing to collide with.
    while (!this.#tryRow(event, y, sentY, waitedMs)) y += 5;
  }

  /** Moves each label to its place that the fewest arrows cross. Later arrows are unknown while rows are added. */
  avoidLines(): void {
    for (const placed of this.#placed) {
      const { row, at, places } = placed;
      let least = Infinity;
      places.forEach((place, rank) => {
        if (rank / 20 >= least) return;
        const shape = cornersOf(place);
        const cost = this.#arrows.hitBy(shape).filter((other) => other !== row || place.role !== "message")
          .reduce((sum, { event }) => sum + (event.message!.label === "" ? 0.4 : 1), rank / 20);
        if (cost >= least || !isBelowTop(shape) || this.#taken.hitBy(shape).some((other) => other !== placed)) return;
        [least, row.labels[at]] = [cost, place];
      });
      this.#taken.set(placed, cornersOf(row.labels[at]!));
    }
  }

  #grazes({ message, node }: ChartEvent, y: number, sentY: number): boolean {
    if (!message?.label) return false;
    const fromX = this.xOf(message.from);
    const toX = this.xOf(node);
    return this.rows.slice(message.sentBy + 1).some((row) => {
      const part = ((row.arrow?.[1] ?? row).x - fromX) / (toX - fromX);
      return part > 0 && part < 1 && !isMinor(row.event) && Math.abs(sentY + (y - sentY) * part - row.y) < 11;
    });
  }

  #tryRow(event: ChartEvent, y: number, sentY: number, waitedMs: number): boolean {
    const { message, note, chosen } = event;
    const x = this.xOf(event.node);
    const fromX = message === undefined ? x : this.xOf(message.from);
    const short = message === undefined || message.fate === "arrived" ? 0 : Math.sign(x - fromX) * this.#gap * 0.22;
    const row: Row = { event, x, y, arrow: message ? [{ x: fromX, y: sentY }, { x: x - short, y }] : null, labels: [] };
    const size = isMinor(event) ? 4 : SYMBOL;
    const shapes = [cornersOf({ x: x - short, y, width: size, height: size, angle: 0 })];
    const isFree = (shape: Shape) => this.#taken.hitBy(shape).length === 0;
    if (!isFree(shapes[0]!)) return false;
    // Each label needs a possible place that the row's earlier labels cannot take. Otherwise moving the row down would
    // never help.
    const wishes = [
      note !== "" && this.#beside(note, row),
      chosen !== undefined && this.#across("chosen", decisionOf(event), [y, y + 11, y + 4 * LINE_HEIGHT]),
      waitedMs >= LONG_MS && this.#across("gap", `${formatMs(waitedMs)} later`, [y - ROW, y - 2 * ROW]),
      message?.label && this.#along(message.label, row.arrow!),
    ].filter((places) => Array.isArray(places));
    for (const places of wishes) {
      const place = places.find((place) => {
        const shape = cornersOf(place);
        return isBelowTop(shape) && !shapes.some((own) => collide(shape, own)) && isFree(shape);
      });
      if (place === undefined) return false;
      row.labels.push(place);
      shapes.push(cornersOf(place));
    }
    this.#taken.set(row, shapes[0]!);
    if (row.arrow !== null) this.#arrows.set(row, row.arrow);
    wishes.forEach((places, at) => {
      const placed = { row, at, places };
      this.#placed.push(placed);
      this.#taken.set(placed, shapes[at + 1]!);
    });
    this.rows.push(row);
    return true;
  }

  #label(role: Label["role"], text: string, room: number, maxLines: number): Omit<Label, "x" | "y"> {
    const lines = wrap(text, room, maxLines, this.measure);
    const width = Math.max(...lines.map(this.measure)) + (role === "chosen" ? 16 : 4);
    return { role, lines, width, height: lines.length * LINE_HEIGHT + (role === "chosen" ? 4 : 0), angle: 0 };
  }

  /** Returns the places for a note: outside the outer lanes, and on either side of the others. */
  #beside(text: string, { x, y, event }: Row): Label[] {
    const index = this.nodes.indexOf(event.node);
    const sides = index === 0 ? [-1] : index === this.nodes.length - 1 ? [1] : [1, -1];
    const room = sides.length === 1 ? this.#margin - SYMBOL : Math.max(this.#margin - SYMBOL, this.#gap * 0.7);
    const label = this.#label("note", text, room, 6);
    return (sides.length === 1 ? [0] : [0, -label.height / 2, 7]).flatMap((down) =>
      sides.map((side) => ({ ...label, x: x + side * (label.width / 2 + SYMBOL / 2 + 2), y: y + down }))
    );
  }

  /** Returns the places for the label of a message: on top of a flat arrow, or level across a steep one. */
  #along(text: string, [from, to]: readonly [Point, Point]): Label[] {
    const dx = to.x - from.x;
    const dy = to.y - from.y;
    const slope = Math.atan(dy / dx);
    const label = this.#label("message", text, Math.max(Math.abs(dx) - SYMBOL - 6, 124), 3);
    const isFlat = Math.abs(slope) <= MAX_ANGLE && label.width < Math.hypot(dx, dy) + SYMBOL;
    const angle = isFlat ? slope : 0;
    // A label of one line sits above the arrow. A label of two lines has the arrow between them.
    const lift = isFlat && label.lines.length === 1 ? LINE_HEIGHT / 2 + 1 : 0;
    const height = label.height + (isFlat && lift === 0 ? 3 : 0);
    return LABEL_POSITIONS_ON_ARROW.map((part) => ({
      ...label,
      angle,
      height,
      x: this.#clamp(from.x + dx * part + lift * Math.sin(angle), label.width + 12),
      y: from.y + dy * part - lift * Math.cos(angle),
    }));
  }

  /** Returns the places for a label that belongs to no node. */
  #across(role: Label["role"], text: string, ys: readonly number[]): Label[] {
    const label = this.#label(role, text, this.width * 0.7, 1);
    const between = this.nodes.slice(1).map((node) => this.xOf(node) - this.#gap / 2);
    const xs = role === "gap" ? [0, this.width, ...between] : [...between.toReversed(), this.width, 0];
    return ys.flatMap((y) => xs.map((x) => ({ ...label, x: this.#clamp(x, label.width + 8), y })));
  }

  #clamp(x: number, width: number): number {
    return Math.min(Math.max(x, width / 2), this.width - width / 2);
  }
}

function isBelowTop(shape: Shape): boolean {
  return shape.every(({ y }) => y >= 0);
}
