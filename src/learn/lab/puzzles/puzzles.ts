// Break Paxos: positions, each with a missing rule. `tests/learn/lab/puzzles_test.ts` searches all their positions.
import type { Limits } from "./graph.ts";

/** A disabled protocol rule, described for the player. */
export interface MissingRule {
  readonly bug: string;
  /** The faulty behaviour. */
  readonly text: string;
  /** The correct behaviour. */
  readonly rule: string;
  readonly hint: string;
  /** Why the attack works. */
  readonly harm: string;
  /** What an attack needs. It explains a dead end. */
  readonly needs: string;
  /** The restart move that the attack needs, if any. */
  readonly restarts?: "B×" | "B∅";
}

export interface Puzzle {
  readonly missing: MissingRule;
  /** The moves that have already happened. */
  readonly before: string;
  /** A shortest attack. */
  readonly attack: string;
}

export const BOARD_TASK =
  "The wire between A and C is cut. Make them learn different drinks. Tap a message to deliver it.";

export const MISSING_RULES = {
  duplicate: {
    bug: "duplicate-counts-twice",
    harm: "The proposer took its own two promises for a majority, so it never heard of the other drink.",
    text: "A proposer that asks again counts its own promise again.",
    rule: "Each node’s promise counts once.",
    hint: "A node that asks again needs nobody else’s promise.",
    needs: "the later proposer must ask again before a promise tells it of the other drink",
  },
  stale: {
    bug: "stale-promise-counts",
    harm: "The old promise said nothing of what B had accepted since.",
    text: "Promises for older numbers count too.",
    rule: "A promise counts for its own number only.",
    hint: "Keep a promise from before B has accepted anything, and use it for a newer number.",
    needs:
      "a promise that does not report the other drink must stay undelivered until its proposer has a higher number",
  },
  forget: {
    bug: "forget-disk",
    harm: "Two majorities shared only B, and B had forgotten what it had told one of them.",
    text: "B forgets everything when it restarts.",
    rule: "What a node has promised and accepted survives a restart.",
    hint: "Look at what B knew before its restart, and who still relies on it.",
    needs: "B must answer one proposer as if it had never answered the other",
    restarts: "B×",
  },
  copy: {
    bug: "starts-from-copy",
    harm: "The copy lacked B’s vote, so the second majority knew nothing of the first.",
    text: "Without its disk, B starts from a copy of A’s.",
    rule: "A node that has lost its disk has no vote until the others admit it again.",
    hint: "A’s disk knows nothing of coffee. So let B lose its disk after coffee is chosen.",
    needs: "B must lose its disk after it has answered C, and before A knows of coffee",
    restarts: "B∅",
  },
  unsaved: {
    bug: "accept-promise-not-saved",
    harm: "Without its promise, B let an older proposal replace a newer one.",
    text: "After accepting, B forgets its promise when it restarts.",
    rule: "A node that has accepted a proposal refuses older ones, also after a restart.",
    needs: "B must accept the newer proposal, restart, and then get the older one with another drink",
    hint: "After B’s restart an older “accept” is as good as a newer one. Keep one until then.",
    restarts: "B×",
  },
  ignored: {
    bug: "promise-ignored",
    harm: "The newer proposer relied on B’s promise that the older one could no longer win.",
    text: "B accepts whatever it is asked to.",
    rule: "A node accepts nothing older than its promise.",
    hint: "Both proposers must get their promises before B has accepted anything.",
    needs: "both proposers must get a promise from B that reports no drink",
  },
  selfish: {
    bug: "own-value-wins",
    harm: "B reported the chosen drink, and the proposer overwrote it anyway.",
    text: "Proposers ignore what promises report.",
    rule: "A proposer that hears of an accepted drink must propose that one.",
    hint: "First let one drink be chosen. Then let the other node ask for promises.",
    needs: "B must accept both proposals, the older one first, and both must hear of it",
  },
  first: {
    bug: "first-accepted-wins",
    harm: "The older report was a failed attempt. The newer one was the chosen drink.",
    text: "A proposer adopts the first report, not the newest.",
    rule: "Of several reports, the one with the highest number counts.",
    hint: "A hears itself first. So A must have accepted tea before B reports coffee.",
    needs: "a proposer must have accepted its own drink alone, and ask again after B has accepted the other",
  },
  alone: {
    bug: "quorum-minus-one",
    harm: "Two quorums of one need not share a node.",
    text: "Nobody waits for a second yes.",
    rule: "A decision needs a majority.",
    hint: "Deliver nothing.",
    needs: "each node must get its drink before it hears of the other",
  },
} as const satisfies Record<string, MissingRule>;

const { duplicate, stale, forget, copy, unsaved, ignored, selfish, first, alone } = MISSING_RULES;

/** One puzzle for each rule. Those that the lessons explain come first. */
export const PUZZLES: readonly Puzzle[] = [
  { missing: alone, before: "", attack: "A1 C1" },
  { missing: ignored, before: "C1 C2 C3", attack: "A1 A2 A! A+ A2 C4 A3 C5 A4 A5" },
  { missing: selfish, before: "A1 C1 C2 A2 C3 A! A+ A2", attack: "C4 A3 C! A4 A5 C+ C2 C3 C4 C5" },
  { missing: forget, before: "C1 C2 B×", attack: "C3 A1 A2 A3 A4 C4 A5 C5" },
  { missing: first, before: "A1 A2 A3", attack: "C1 C2 A4 C3 A! C4 C5 A+ A2 A3 A4 A5" },
  { missing: duplicate, before: "", attack: "A1 C1 A+ A4 A5 C+ C4 C5" },
  { missing: stale, before: "A1 A2 C1 C2 C3 C4 C5", attack: "A+ A2 A! A+ A3 A4 A5" },
  { missing: unsaved, before: "A1 A2", attack: "A3 C1 C2 C3 C4 C5 B× A4 A5" },
  { missing: copy, before: "A1 C1 C2 A2 C3 A! C4 A+ A2", attack: "C5 B∅ A+ A2 A3 A4 A5" },
];

/** Maximum number of retries in a puzzle. */
const REPEATS = 2;

/** Returns how many retries and restarts a puzzle allows. */
export function limitsOf({ restarts }: Pick<MissingRule, "restarts">): Limits {
  return { repeats: REPEATS, restarts: restarts === undefined ? 0 : 1, copies: restarts === "B∅" };
}
