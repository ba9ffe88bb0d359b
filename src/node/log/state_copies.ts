// Where a state file keeps its copies, and which of them counts. The real file and the simulated disk both follow these
// rules.
//
// A file has four copies in two pairs. Each save overwrites the older pair, so the last durable state always has two
// copies that nobody touches. A crash can tear both copies of the other pair, and one more copy can be damaged: the
// last durable state is still there.

export const COPIES = 4;

/** Returns the two copies that this save overwrites. Saves are counted from 0, and the first one writes all copies. */
export function pairOf(save: number): readonly [number, number] {
  return save % 2 === 0 ? [0, 1] : [2, 3];
}

/**
 * Returns the number of the newest save; `null` if no copy is readable, or if too few are current. `saves` has the
 * numbers of the readable copies.
 *
 * One copy may be far behind, because the disk has lost a write. If that is true for half of them, the newest save may
 * be lost too.
 */
export function newestSave(saves: readonly number[]): number | null {
  const newest = Math.max(...saves);
  const behind = saves.filter((save) => save < newest - 1);
  return 2 * behind.length < saves.length ? newest : null;
}
