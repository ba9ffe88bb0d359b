// The shapes of labels, and whether they collide.

export interface Point {
  readonly x: number;
  readonly y: number;
}

/** Lines of text around a centre, turned clockwise by `angle` radians. */
export interface Label extends Point {
  readonly role: "message" | "note" | "chosen" | "gap";
  readonly lines: readonly string[];
  readonly width: number;
  readonly height: number;
  readonly angle: number;
}

/** Returns the width of a line of text. */
export type Measure = (text: string) => number;

/** The corners of a convex shape, in order. Two make a line. */
export type Shape = readonly Point[];

export const LINE_HEIGHT = 15;

/** Breaks text into at most `maxLines` lines that fit the width. What does not fit is replaced with an ellipsis. */
export function wrap(text: string, width: number, maxLines: number, measure: Measure): string[] {
  const lines: string[] = [];
  for (const word of text.trim().split(/\s+/)) {
    const longer = `${lines.at(-1)} ${word}`;
    if (lines.length === maxLines || (lines.length > 0 && measure(longer) <= width)) lines[lines.length - 1] = longer;
    else lines.push(word);
  }
  return lines.map((line) => {
    if (measure(line) <= width) return line;
    // Start with a rough cut: no character is narrower than two pixels, so no more than this can fit.
    const kept = [...line].slice(0, width / 2);
    while (kept.length > 1 && measure(`${kept.join("")}…`) > width) kept.pop();
    return `${kept.join("").trimEnd()}…`;
  });
}

export function cornersOf({ x, y, width, height, angle }: Omit<Label, "role" | "lines">): Shape {
  const cos = Math.cos(angle);
  const sin = Math.sin(angle);
  return [[-1, -1], [1, -1], [1, 1], [-1, 1]].map(([right, down]) => {
    const dx = right! * width / 2;
    const dy = down! * height / 2;
    return { x: x + dx * cos - dy * sin, y: y + dx * sin + dy * cos };
  });
}

/**
 * Returns whether two convex shapes overlap. They are apart exactly if a line parallel to one of their edges separates
 * them.
 */
export function collide(a: Shape, b: Shape): boolean {
  const isApart = (dx: number, dy: number) => {
    const [minA, maxA] = extent(a, dx, dy);
    const [minB, maxB] = extent(b, dx, dy);
    return maxA < minB || maxB < minA;
  };
  const separates = (shape: Shape) =>
    shape.slice(1, 3).some(({ x, y }, at) => isApart(shape[at]!.y - y, x - shape[at]!.x));
  // Test the vertical direction first, because most shapes are in other rows.
  return !isApart(0, 1) && !separates(a) && !separates(b);
}

/** The height of the bands into which a `ShapeIndex` sorts its shapes. */
const BAND = 64;

/** Indexes shapes by their vertical position, so that a collision check does not take longer as a diagram grows. */
export class ShapeIndex<T> {
  #shapes = new Map<T, Shape>();
  #bands = new Map<number, T[]>();

  /** Adds a thing, or moves it. */
  set(thing: T, shape: Shape): void {
    this.#shapes.set(thing, shape);
    for (const band of bandsOf(shape)) (this.#bands.get(band) ?? this.#bands.set(band, []).get(band)!).push(thing);
  }

  /** Returns the things that collide with the shape. */
  hitBy(shape: Shape): T[] {
    const near = new Set(bandsOf(shape).flatMap((band) => this.#bands.get(band) ?? []));
    return [...near].filter((thing) => collide(shape, this.#shapes.get(thing)!));
  }
}

function bandsOf(shape: Shape): number[] {
  const [first, last] = extent(shape, 0, 1).map((y) => Math.floor(y / BAND));
  return Array.from({ length: last! - first! + 1 }, (_, at) => first! + at);
}

function extent(shape: Shape, dx: number, dy: number): [min: number, max: number] {
  let min = Infinity;
  let max = -Infinity;
  for (const { x, y } of shape) {
    min = Math.min(min, x * dx + y * dy);
    max = Math.max(max, x * dx + y * dy);
  }
  return [min, max];
}
