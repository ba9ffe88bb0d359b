// The challenges. One rule is off, and the student must make two nodes disagree.
import type { Start } from "../model/start.ts";

/** The available tools, besides delivering messages. */
export type Tool = "tell" | "power" | "again" | "wires";

export interface Challenge {
  readonly title: string;
  /** The problem, as a story. */
  readonly story: string;
  /** The disabled rule, as a sentence. */
  readonly rule: string;
  readonly start: Partial<Start> & { readonly rule: string };
  readonly tools: readonly Tool[];
  /** Three hints. The last one is the complete solution. */
  readonly hints: readonly [string, string, string];
  /** A solution, as commands for `perform`. */
  readonly solution: readonly string[];
}

const TEA = ["tell A tea", "A>B prepare", "B>A promise", "A>B accept", "B>A accepted"];
const COFFEE = ["tell C coffee", "C>B prepare", "B>C promise", "C>B accept", "B>C accepted"];

export const CHALLENGES: readonly Challenge[] = [
  {
    title: "One is enough",
    story: "Nobody waits for a second yes.",
    rule: "A decision needs a majority.",
    start: { rule: "quorum-minus-one" },
    tools: ["tell"],
    hints: ["Nobody asks anybody.", "Two people can order.", "Tell A tea, and C coffee."],
    solution: ["tell A tea", "tell C coffee"],
  },
  {
    title: "My drink or none",
    story: "C hears “tea” and shrugs.",
    rule: "A machine that hears of an accepted drink must propose that one.",
    start: { rule: "own-value-wins" },
    tools: ["tell"],
    hints: ["Finish tea first.", "Use only A and B for tea.", "Then tell C coffee, and use only C and B."],
    solution: [...TEA, ...COFFEE],
  },
  {
    title: "A clean start",
    story: "B wakes up new every day.",
    rule: "What a machine has promised and accepted survives a crash.",
    start: { rule: "forget-disk" },
    tools: ["tell", "power"],
    hints: [
      "Which machine is in both majorities?",
      "Choose tea with A and B. Then switch B off and on.",
      "Now tell C coffee, and use only C and B.",
    ],
    solution: [...TEA, "off B", "on B", ...COFFEE],
  },
  {
    title: "Quick to answer",
    story: "B says yes while it is still writing.",
    rule: "A machine saves first, then answers.",
    start: { rule: "speak-before-save", slowDisks: true },
    tools: ["tell", "power"],
    hints: [
      "Look between the answer and the disk.",
      "Choose tea with A and B. Cut B’s power while it writes.",
      "Switch B on. Then tell C coffee, and use only C and B.",
    ],
    solution: [...TEA, "off B", "on B", ...COFFEE],
  },
  {
    title: "Two masters",
    story: "Nobody can tell B that its time is up.",
    rule: "A master’s time ends by itself.",
    start: { rule: "lease-outlives-master", master: true, byHand: false },
    tools: ["wires"],
    hints: ["Who could tell B?", "Cut both wires of B.", "Cut both wires of B, and wait."],
    solution: ["cut B"],
  },
  {
    title: "The echo",
    story: "C counts its own yes twice.",
    rule: "Each machine has one vote.",
    start: { rule: "duplicate-counts-twice" },
    tools: ["tell", "again"],
    hints: [
      "First choose tea with A and B.",
      "Tell C coffee, but deliver nothing.",
      "Let C ask again. Then deliver its “accept” to B, and B’s answer.",
    ],
    solution: [...TEA, "tell C coffee", "again C", "C>B accept", "B>C accepted"],
  },
  {
    title: "An old yes",
    story: "Yesterday’s promise arrives today.",
    rule: "A promise counts for its own number only.",
    start: { rule: "stale-promise-counts" },
    tools: ["tell", "again"],
    hints: [
      "Tell A tea, and ask B. Keep B’s promise waiting.",
      "Choose coffee with C and B.",
      "Let A ask again, be refused, and retry. Then deliver the old promise, the “accept” and its answer.",
    ],
    solution: [
      ...["tell A tea", "A>B prepare", ...COFFEE, "again A", "A>B prepare", "B>A nack", "again A"],
      ...["B>A promise", "A>B accept", "B>A accepted"],
    ],
  },
  {
    title: "First heard, first believed",
    story: "A trusts the first report that it hears.",
    rule: "Of several reports, the one with the highest number counts.",
    start: { rule: "first-accepted-wins" },
    tools: ["tell", "again"],
    hints: [
      "Let A alone accept tea: stop before its “accept” arrives.",
      "Choose coffee with C and B.",
      "Deliver A’s old “accept”. B refuses. Let A try again with B.",
    ],
    solution: [
      ...["tell A tea", "A>B prepare", "B>A promise", ...COFFEE, "A>B accept", "B>A nack", "again A"],
      ...["A>B prepare", "B>A promise", "A>B accept", "B>A accepted"],
    ],
  },
];
