// The difference between two texts. Unlike a patch of their JSON, it also preserves the order of keys, which a state
// machine can observe.

/** The pieces of the new text: literal ones, and ranges of the old text. */
export type TextPatch = readonly (string | readonly [start: number, end: number])[];

/** The length of the text by which the end of a change is recognized. */
const ANCHOR = 24;
/** Each search may scan the whole text, so after this many, the rest of the patch is literal text. */
const MAX_SEARCHES = 48;

export function applyPatch(old: string, patch: TextPatch): string {
  return patch.map((piece) => typeof piece === "string" ? piece : old.slice(...piece)).join("");
}

/**
 * Returns a patch that turns `old` into `text`. It is short if they differ in a few places, and never much longer than
 * `text`.
 */
export function patchBetween(old: string, text: string): TextPatch {
  const patch: TextPatch[number][] = [];
  // `text` is covered up to `done`, and is compared from `at` with `old` from `from`.
  let done = 0;
  let at = 0;
  let from = 0;
  let searches = 0;
  while (from >= 0) {
    const length = commonLength(old, from, text, at);
    if (length >= ANCHOR) {
      if (at > done) patch.push(text.slice(done, at));
      patch.push([from, from + length]);
      done = at + length;
    }
    const start = from + length;
    from = -1;
    for (let gap = 0; from < 0 && done + gap + ANCHOR <= text.length && searches++ < MAX_SEARCHES; gap = 2 * gap + 8) {
      at = done + gap;
      from = old.indexOf(text.slice(at, at + ANCHOR), start);
    }
  }
  return done < text.length ? [...patch, text.slice(done)] : patch;
}

/** Comparing slices is far faster than a loop over characters. */
function commonLength(one: string, from: number, other: string, at: number): number {
  const max = Math.min(one.length - from, other.length - at);
  let length = 0;
  for (let step = 4096; step > 0; step >>= 3) {
    const isEqual = () =>
      one.slice(from + length, from + length + step) === other.slice(at + length, at + length + step);
    while (length + step <= max && isEqual()) length += step;
  }
  return length;
}
