// Positions on the stage.
import { collide, cornersOf, type Point } from "../../diagram/labels.ts";

export type { Point };

/** A size, in pixels. */
export interface Size {
  readonly width: number;
  readonly height: number;
}

/** A rectangle around its centre. */
export interface Box extends Point, Size {}

/** How the nodes are arranged: clockwise from the left, or in a row. */
export type Layout = "ring" | "row";

/** A link, from the centre of one node to the centre of another. */
export type Wire = readonly [from: Point, to: Point];

/** The gap between two things, in pixels. */
const GAP = 6;

/** Returns the centres of the nodes. Two stand in opposite corners, which gives them the longest wire. */
export function placeNodes(count: number, stage: Size, card: Size, layout: Layout = "ring"): Point[] {
  const left = card.width / 2 + 4;
  const top = card.height / 2 + 4;
  const right = stage.width - left;
  const bottom = stage.height - top;
  const part = (index: number, from: number, to: number) => from + (index / (count - 1)) * (to - from);
  const indexes = Array.from({ length: count }, (_, index) => index);
  if (count === 2) return [{ x: left, y: top }, { x: right, y: bottom }];
  if (layout === "row") return indexes.map((index) => ({ x: part(index, left, right), y: stage.height / 2 }));
  const places = indexes.map((index) => {
    const angle = ((index - 1) / count) * 2 * Math.PI - Math.PI / 2;
    return { x: Math.cos(angle), y: Math.sin(angle) };
  });
  const stretch = (values: readonly number[], from: number, to: number) => {
    const min = Math.min(...values);
    const max = Math.max(...values);
    return values.map((value) => from + (value - min) / (max - min) * (to - from));
  };
  const xs = stretch(places.map(({ x }) => x), left, right);
  const ys = stretch(places.map(({ y }) => y), top, bottom);
  return xs.map((x, index) => ({ x, y: ys[index]! }));
}

export function middleOf(points: readonly Point[]): Point {
  const mean = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length;
  return { x: mean(points.map(({ x }) => x)), y: mean(points.map(({ y }) => y)) };
}

/** Positions a band's label beside the band, away from the other nodes. */
export function placeBandLabel(ends: readonly Point[], all: readonly Point[], band: number, text: Size): Point {
  const middle = middleOf(ends);
  const centre = middleOf(all);
  const along = { x: ends.at(-1)!.x - ends[0]!.x, y: ends.at(-1)!.y - ends[0]!.y };
  const length = Math.hypot(along.x, along.y) || 1;
  let aside = { x: -along.y / length, y: along.x / length };
  const outward = (middle.x - centre.x) * aside.x + (middle.y - centre.y) * aside.y;
  // If the nodes stand in a line, neither side faces away from them, so put the label below or on the right.
  if (outward < -1 || (Math.abs(outward) <= 1 && aside.x + aside.y < 0)) aside = { x: -aside.x, y: -aside.y };
  const far = band / 2 + Math.abs(aside.x) * text.width / 2 + Math.abs(aside.y) * text.height / 2 + GAP / 2;
  return { x: middle.x + aside.x * far, y: middle.y + aside.y * far };
}

/** Returns a place for each message, or `null` if the stage is full. The ends of the wires are among the `cards`. */
export function placeMessages(
  messages: readonly { readonly wire: Wire; readonly size: Size }[],
  cards: readonly Box[],
  stage: Size,
): (Box | null)[] {
  const taken = [...cards];
  const isLevel = ({ wire: [from, to] }: typeof messages[number]) => Math.abs(from.y - to.y) < 1;
  const boxes = new Map<unknown, Box | null>();
  // Place the messages of the horizontal wire first, because it is the shortest. They are stacked on top of each other.
  for (const message of [...messages.filter(isLevel), ...messages.filter((message) => !isLevel(message))]) {
    const { wire, size } = message;
    const stack = isLevel(message)
      ? messages.filter((other) => other.wire.every((end) => wire.includes(end)))
      : [message];
    const down = (Math.min(stack.length - 1, 1.5) / 2 - stack.indexOf(message)) * (size.height + GAP);
    const [from, to] = wire.map(({ x, y }) => ({ x, y: y + down }));
    // Avoid the other wires only if there are three nodes. With more, the wires lie too close together.
    const third = cards.length === 3 ? cards.find((card) => !wire.includes(card)) : undefined;
    const others = third === undefined ? [] : wire.map((end): Wire => [end, third]);
    const box = onWire([from!, to!], size, others, taken, stage) ??
      nearestFree({ ...middleOf(wire), ...size }, taken, stage);
    if (box !== null) taken.push(box);
    boxes.set(message, box);
  }
  return messages.map((message) => boxes.get(message)!);
}

/**
 * Returns a free place for a message; `null` if there is none near its wire. It prefers to lie on its wire close to the
 * sender, moves sideways if the wire is full, and keeps off the `others`.
 */
function onWire(
  [from, to]: Wire,
  size: Size,
  others: readonly Wire[],
  taken: readonly Box[],
  stage: Size,
): Box | null {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const along = { x: (to.x - from.x) / length, y: (to.y - from.y) / length };
  // Moved sideways by this much, the message still touches its wire.
  const reach = (Math.abs(along.y) * size.width + Math.abs(along.x) * size.height) / 2;
  let best: { readonly box: Box; readonly cost: number } | null = null;
  // The start is offset so that the middle of the wire is a candidate, because a short wire has room only there.
  for (let far = length / 2 % 4; far < length; far += 4) {
    for (let step = -24; step <= 24; step++) {
      const aside = step * reach / 5;
      // A message that lies off its wire should be near the wire's middle, because only there is it clear which wire it
      // belongs to.
      const cost = Math.abs(aside) * 3 + (Math.abs(step) > 4 ? 1000 + 3 * Math.abs(far - length / 2) : far);
      if (best !== null && cost >= best.cost) continue;
      const box = { ...size, x: from.x + along.x * far - along.y * aside, y: from.y + along.y * far + along.x * aside };
      const isInside = 2 * Math.min(box.x, stage.width - box.x) >= size.width &&
        2 * Math.min(box.y, stage.height - box.y) >= size.height;
      if (!isInside || taken.some((other) => overlap(box, other))) continue;
      const outline = cornersOf({ ...box, width: size.width + GAP, angle: 0 });
      const total = cost + (others.some((wire) => collide(outline, wire)) ? 2000 : 0);
      if (best === null || total < best.cost) best = { box, cost: total };
    }
  }
  return best?.box ?? null;
}

export function overlap(a: Box, b: Box): boolean {
  return 2 * Math.abs(a.x - b.x) < a.width + b.width + GAP && 2 * Math.abs(a.y - b.y) < a.height + b.height + GAP;
}

/** Returns the closest place on the stage at which the box touches no other; `null` if the stage is full. */
export function nearestFree(wanted: Box, taken: readonly Box[], stage: Size): Box | null {
  const left = wanted.width / 2;
  const top = wanted.height / 2;
  // The candidate coordinates are the wanted one, the edges of the stage, and those next to another box.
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
