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

/**
 * Suggests the words that `typed` most likely misspells or abbreviates, if any. Ignores case and leading dashes. Each
 * is shown after `prefix`.
 */
export function didYouMean(typed: string, words: readonly string[], prefix = ""): string | undefined {
  const [text = "", ...known] = [typed, ...words].map((word) => word.replace(/^-+/, "").toLowerCase());
  // An abbreviation ranks between the word itself and a slip.
  const distances = known.map((word) =>
    text && text !== word && word.startsWith(text) ? 0.5 : slipsBetween(text, word)
  );
  // The shorter the text, the fewer slips it takes to match anything.
  const least = Math.min(...distances, text.length > 4 ? 2 : text.length > 1 ? 1 : 0.5);
  const meant = words.filter((_, index) => distances[index] === least);
  return meant.length === 0 ? undefined : `did you mean ${meant.map((word) => prefix + word).join(" or ")}?`;
}

/** Like `editDistance`, but letters in the wrong order count as one slip. */
export function slipsBetween(typed: string, meant: string): number {
  const sorted = (text: string): string => [...text].sort().join("");
  return typed !== meant && sorted(typed) === sorted(meant) ? 1 : editDistance(typed, meant);
}
