// Colours always represent values.
const COLOURS = new Map([["tea", 0], ["coffee", 1], ["juice", 2]]);
const COUNT = 8;

/** Returns the colour number of a value. New values get the next number. */
export function colourOfValue(value: string): number {
  let colour = COLOURS.get(value);
  if (colour === undefined) COLOURS.set(value, colour = COLOURS.size % COUNT);
  return colour;
}
