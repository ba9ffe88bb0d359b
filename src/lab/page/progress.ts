/// <reference lib="dom" />
// Stores progress in localStorage. Frames and private windows may deny access, so failures are ignored.

export function recall(key: string): string | null {
  try {
    return localStorage.getItem(`paxos-lab-${key}`);
  } catch {
    return null;
  }
}

export function remember(key: string, text: string): void {
  try {
    localStorage.setItem(`paxos-lab-${key}`, text);
  } catch {
    // The page works without it.
  }
}

/** Returns the numbers of the lessons or puzzles that are finished. */
export function finished(what: string): ReadonlySet<number> {
  return new Set((recall(`${what}s-done`) ?? "").split(" ").map(Number).filter((number) => number > 0));
}

export function finish(what: string, number: number): void {
  remember(`${what}s-done`, [...new Set([...finished(what), number])].sort((a, b) => a - b).join(" "));
}
