// Correct answers that differ from the usual ones. A stricter grader must still pass them.
import type { PartName } from "../../../src/learn/exercises/parts.ts";
import type { Edit } from "./lazy_answers.ts";
import { keepsWait, pollsEvery, STANDS_AT_ONCE } from "./lazy_lease_answers.ts";

const JITTER = "(1 + this.env.random())";

export const UNUSUAL: readonly (readonly [name: PartName, does: string, ...edits: Edit[]])[] = [
  ["acceptor", "recognizes a vote by its value", [
    "({ acceptedId }) => acceptedId",
    "({ acceptedValue }) => acceptedValue",
  ]],
  ["resolution", "waits before its first prepare", [
    "=== null) this.#prepare();",
    '=== null) this.out.setTimer("retry", 5 + 10 * this.env.random());',
  ]],
  ["resolution", "breaks ties by name", [JITTER, "({ A: 1, B: 2, C: 3 })[this.name]"]],
  ["resolution", "waits whole slots, and none at first", [
    `this.#backoffMs * ${JITTER}`,
    "100 * Math.floor(this.env.random() * this.#backoffMs / BACKOFF_MS)",
  ]],
  ["resolution", "halves its backoff after a decision", [
    "[false, BACKOFF_MS]",
    "[false, Math.max(BACKOFF_MS, this.#backoffMs / 2)]",
  ]],
  ["resolution", "shrinks its backoff by a tenth after a decision", [
    "[false, BACKOFF_MS]",
    "[false, Math.max(BACKOFF_MS, 0.9 * this.#backoffMs)]",
  ]],
  ["resolution", "resets its backoff after a minute without a nack", [
    "[false, BACKOFF_MS]",
    "[false, this.#backoffMs]",
  ], [
    "this.#isRefused = true;",
    `this.#isRefused = true;
    if (this.env.now() > this.refusedMs + 60_000) this.#backoffMs = BACKOFF_MS;
    this.refusedMs = this.env.now();`,
  ]],
  ["skipping", "carries promises only after its own decision", [
    "!leading",
    "!leading || this.decidedId?.node !== this.name",
  ]],
  ["lease", "splits the margin between the master and the others", ["2 * MAX_DRIFT", "MAX_DRIFT"], [
    "+ LEASE_MS",
    "+ LEASE_MS * (1 + MAX_DRIFT)",
  ]],
  ["lease", "lets a timer end its wait", ["this.#proposeFromMs = atMs;", "this.#proposeFromMs = Infinity;"], [
    "this.offerSoon();",
    "{ this.#proposeFromMs = -Infinity; this.offerSoon(); }",
  ]],
  ["lease", "does not wait after a start in instance 0", STANDS_AT_ONCE],
  ["lease", "looks at its clock every 20 ms", ...pollsEvery(20)],
  ["lease", "lets the nodes stand for election in the order of their names", [
    "+ LEASE_MS",
    "+ LEASE_MS + 700 * this.voters.indexOf(this.name)",
  ]],
  ["lease", "gives up a lease that it learns late, and renews it at once", [
    "entry.proposedAtMs + MASTER_MS",
    "this.env.now() - entry.proposedAtMs > 3000 ? -Infinity : entry.proposedAtMs + MASTER_MS",
  ]],
  [
    "lease",
    "waits longer instead of anew for a renewal just after a restart",
    ...keepsWait("restart", "renewal", 300),
    ["+ LEASE_MS", '+ LEASE_MS + (reason === "restart" ? 300 : 0)'],
  ],
  ["counting", "counts its own promise when it prepares", [
    "this.#promisers.clear();",
    "this.#promisers = new Set([proposalId.node]);",
  ]],
  ["counting", "reports a quorum only once", [/>=/g, "==="]],
  [
    "counting",
    "counts only the votes for the highest ID",
    ["type ProposalId,", "type ProposalId, compareProposalIds,"],
    [
      "const key =",
      `if (compareProposalIds(proposalId, this.highest ?? null) < 0) return false;
    this.highest = proposalId;
    const key =`,
    ],
  ],
];
