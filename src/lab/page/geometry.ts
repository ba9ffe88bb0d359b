// Positions on the stage.

/** A position, in pixels. */
export interface Point {
  readonly x: number;
  readonly y: number;
}

/** A size, in pixels. */
export interface Size {
  readonly width: number;
  readonly height: number;
}

/** A rectangle around its centre. */
export interface Box extends Point, Size {}

/** How the nodes are arranged: clockwise from the left, in a row, or as a ring that becomes a column on a phone. */
export type Layout = "ring" | "row" | "line";

/** Returns the centres of the nodes. Two are side by side. */
export function placeNodes(count: number, stage: Size, card: Size, layout: Layout = "ring"): Point[] {
  const [left, top] = [card.width / 2 + 8, card.height / 2 + 10];
  const [right, bottom] = [stage.width - left, stage.height - top];
  const part = (index: number, from: number, to: number) => from + (index / (count - 1)) * (to - from);
  const indexes = Array.from({ length: count }, (_, index) => index);
  if (count === 2) return [left, right].map((x) => ({ x, y: stage.height / 2 }));
  if (layout === "row") return indexes.map((index) => ({ x: part(index, left, right), y: stage.height / 2 }));
  if (layout === "line" && isTall(stage)) {
    return indexes.map((index) => ({ x: stage.width / 2, y: part(index, top, bottom) }));
  }
  const places = indexes.map((index) => {
    const angle = ((index - 1) / count) * 2 * Math.PI - Math.PI / 2;
    return { x: Math.cos(angle), y: Math.sin(angle) };
  });
  const stretch = (values: readonly number[], from: number, to: number) => {
    const [min, max] = [Math.min(...values), Math.max(...values)];
    return values.map((value) => from + (value - min) / (max - min) * (to - from));
  };
  const xs = stretch(places.map(({ x }) => x), left, right);
  const ys = stretch(places.map(({ y }) => y), top, bottom);
  return xs.map((x, index) => ({ x, y: ys[index]! }));
}

/** Returns whether the nodes of a line stand below each other. */
export function isTall({ width, height }: Size): boolean {
  return height > width;
}

export function middleOf(points: readonly Point[]): Point {
  const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length;
  return { x: mean(points.map(({ x }) => x)), y: mean(points.map(({ y }) => y)) };
}

/** Positions a band's label beside the band, away from the other nodes. */
export function besideBand(ends: readonly Point[], all: readonly Point[], band: number, text: Size): Point {
  const [middle, centre] = [middleOf(ends), middleOf(all)];
  const along = { x: ends.at(-1)!.x - ends[0]!.x, y: ends.at(-1)!.y - ends[0]!.y };
  const length = Math.hypot(along.x, along.y) || 1;
  let aside = { x: -along.y / length, y: along.x / length };
  const outward = (middle.x - centre.x) * aside.x + (middle.y - centre.y) * aside.y;
  // In a line there is no other side: below, or on the right.
  if (outward < -1 || (Math.abs(outward) <= 1 && aside.x + aside.y < 0)) aside = { x: -aside.x, y: -aside.y };
  const far = band / 2 + Math.abs(aside.x) * text.width / 2 + Math.abs(aside.y) * text.height / 2 + GAP / 2;
  return { x: middle.x + aside.x * far, y: middle.y + aside.y * far };
}

/** Returns the distance from the centre of a box to its border in this direction. */
function reach({ width, height }: Size, { x, y }: Point): number {
  return Math.min(width / 2 / Math.max(Math.abs(x), 1e-6), height / 2 / Math.max(Math.abs(y), 1e-6));
}

/** The path of a message. Each direction uses its own side of the link. */
export interface Lane {
  readonly start: Point;
  readonly end: Point;
}

/** Returns the path from one node to another. */
export function laneOf(from: Point, to: Point, card: Size, message: Size): Lane {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const along = { x: (to.x - from.x) / length, y: (to.y - from.y) / length };
  const aside = { x: -along.y, y: along.x };
  const side = reach(message, aside) + GAP / 2;
  const begin = clear(card, message, along, { x: aside.x * side, y: aside.y * side });
  const end = length - clear(card, message, { x: -along.x, y: -along.y }, { x: aside.x * side, y: aside.y * side });
  const at = (far: number) => ({
    x: from.x + along.x * far + aside.x * side,
    y: from.y + along.y * far + aside.y * side,
  });
  return { start: at(begin), end: at(Math.max(end, begin) + message.height / 2) };
}

export function overlap(a: Box, b: Box): boolean {
  return 2 * Math.abs(a.x - b.x) < a.width + b.width + GAP && 2 * Math.abs(a.y - b.y) < a.height + b.height + GAP;
}

/** Returns the closest place on the stage at which the box touches no other; `null` if the stage is full. */
export function nearestFree(wanted: Box, taken: readonly Box[], stage: Size): Box | null {
  const [left, top] = [wanted.width / 2, wanted.height / 2];
  // A box fits where it is wanted, at an edge of the stage, or flush with another box.
  const beside = (at: number, size: number, half: number) => [-1, 1].map((to) => at + to * (size / 2 + half + GAP));
  const xs = [wanted.x, left, stage.width - left, ...taken.flatMap(({ x, width }) => beside(x, width, left))];
  const ys = [wanted.y, top, stage.height - top, ...taken.flatMap(({ y, height }) => beside(y, height, top))];
  const distance = ({ x, y }: Point) => (x - wanted.x) ** 2 + (y - wanted.y) ** 2;
  let best: Box | null = null;
  for (const x of xs.filter((x) => x >= left && x <= stage.width - left)) {
    for (const y of ys.filter((y) => y >= top && y <= stage.height - top)) {
      const box = { ...wanted, x, y };
      if ((!best || distance(box) < distance(best)) && !taken.some((other) => overlap(box, other))) best = box;
    }
  }
  return best;
}

/** The gap between two things, in pixels. */
const GAP = 8;

/** Returns the distance from a card at which a message does not touch it. */
function clear(card: Size, message: Size, along: Point, aside: Point): number {
  const far = (half: number, part: number, shift: number) =>
    Math.abs(part) < 1e-6 ? Infinity : (half + GAP - shift * Math.sign(part)) / Math.abs(part);
  return Math.min(
    far((card.width + message.width) / 2, along.x, aside.x),
    far((card.height + message.height) / 2, along.y, aside.y),
  );
}
