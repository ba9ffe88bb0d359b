/** Levenshtein distance. */
export function editDistance(typed: string, meant: string): number {
  let row = Array.from({ length: meant.length + 1 }, (_, index) => index);
  for (const [i, character] of [...typed].entries()) {
    const next = [i + 1];
    for (let j = 1; j < row.length; j++) {
      next.push(Math.min(row[j - 1]! + Number(character !== meant[j - 1]), row[j]! + 1, next[j - 1]! + 1));
    }
    row = next;
  }
  return row.at(-1)!;
}
