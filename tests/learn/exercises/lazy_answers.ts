// Lazy answers, each made by changing the correct one, with a goal that it must miss.
import acceptor from "./answers/1_acceptor.ts" with { type: "text" };
import resolution from "./answers/2_resolution.ts" with { type: "text" };
import synchronization from "./answers/3_synchronization.ts" with { type: "text" };
import skipping from "./answers/4_skipping.ts" with { type: "text" };
import lease from "./answers/5_lease.ts" with { type: "text" };
import counting from "./answers/6_counting.ts" with { type: "text" };
import { LAZY_LEASES } from "./lazy_lease_answers.ts";

export const CORRECT = { acceptor, resolution, synchronization, skipping, lease, counting };

export type Edit = readonly [text: string | RegExp, replacement: string];
export type Lazy = readonly [does: string, goal: string, story: RegExp, ...edits: Edit[]];

const REPREPARE: Edit = ["proposalId === null || this.#isRefused", "true"];
const FIXED_BACKOFF: Edit = ["this.#backoffMs * (1 + this.env.random())", "RESEND_MS"];

export const LAZY: Readonly<Record<keyof typeof CORRECT, readonly Lazy[]>> = {
  acceptor: [
    ["promises a lower ID", "safe", /never lowers the promise/, ["if (isTooLow)", "if (false)"]],
    ["accepts below its promise", "safe", /accepted \S+ after it had promised.*chose two values/, [
      "if (isForbidden)",
      "if (false)",
    ]],
    ["does not count a vote as a promise", "safe", /after it had promised or accepted the higher/, [
      "memory.promisedId = memory.acceptedId =",
      "memory.acceptedId =",
    ]],
    ["hides its vote", "safe", /reported no vote, but the truth was.*chose two values/, [
      "acceptedId: memory.acceptedId, acceptedValue: memory.acceptedValue",
      "acceptedId: null, acceptedValue: null",
    ]],
    ["prefers its own value", "safe", /although a promise had reported.*chose two values/, [
      "votes[0]?.acceptedValue ?? ownValue",
      "ownValue ?? votes[0]?.acceptedValue ?? null",
    ]],
    ["takes the first reported value", "safe", /although a promise had reported/, [/votes\.sort.*/, ""]],
    ["takes the last reported value", "safe", /although a promise had reported/, [/votes\.sort.*/, "votes.reverse();"]],
    ["takes the first of two votes with one number", "safe", /although a promise had reported/, [
      "compareProposalIds(b.acceptedId, a.acceptedId)",
      "b.acceptedId.number - a.acceptedId.number",
    ]],
    ["takes the last of two votes with one number", "safe", /although a promise had reported/, [
      /votes\.sort.*/,
      "votes.reverse().sort((a, b) => b.acceptedId.number - a.acceptedId.number);",
    ]],
    ["compares votes as text", "safe", /although a promise had reported \w+ under 1\d\./, [
      "compareProposalIds(b.acceptedId, a.acceptedId)",
      "JSON.stringify(b.acceptedId) < JSON.stringify(a.acceptedId) ? -1 : 1",
    ]],
    ["takes the most common value", "safe", /5 nodes.*although a promise had reported.*chose two values/, [
      "votes.sort((a, b) => ",
      `const count = (vote) => votes.filter((other) => other.acceptedValue === vote.acceptedValue).length;
      votes.sort((a, b) => count(b) - count(a) || `,
    ]],
    ["compares only two promises", "safe", /5 nodes.*although a promise had reported/, [
      "promises.filter",
      "promises.slice(0, 2).filter",
    ]],
    ["compares each vote only with the first", "safe", /5 nodes.*chose two values/, [
      /votes\.sort.*/,
      "votes[0] = votes.findLast((vote) => compareProposalIds(vote.acceptedId, votes[0].acceptedId) >= 0);",
    ]],
    ["compares each vote only with the one before", "safe", /5 nodes.*chose two values/, [
      /votes\.sort.*/,
      "votes[0] = votes.findLast((vote, i) => compareProposalIds(vote.acceptedId, votes[i - 1]?.acceptedId ?? null) > 0);",
    ]],
    ["overlooks an empty value", "safe", /a promise had reported "" under.*chose two values/, [
      "({ acceptedId }) => acceptedId !== null",
      "({ acceptedValue }) => acceptedValue",
    ]],
    ["ignores the node in an ID", "safe", /never lowers|after it had promised/, [
      /compareProposalIds\(proposalId, memory.promisedId\) < 0/g,
      "proposalId.number < (memory.promisedId?.number ?? 0)",
    ]],
    ["refuses a repeated prepare", "answers twice", /"promise 1.A @0" from B to A was lost.*is safe/, [
      "isTooLow = compareProposalIds(proposalId, memory.promisedId) < 0",
      "isTooLow = compareProposalIds(proposalId, memory.promisedId) <= 0",
    ]],
    ["refuses every accept", "finishes", /still waited/, ["if (isForbidden)", "if (true)"]],
    ["names no ID in a nack", "recovers in time", /C's client (still )?waited/, [
      "proposalId, promisedId }",
      "proposalId, promisedId: null }",
    ]],
  ],
  resolution: [
    ["never retries", "finishes", /The message.*Paxos sent nothing after/, ['name !== "retry"', "true"]],
    ["retries only on the chain's timer", "recovers in time", /"prepare 1.A @0" from A to B was lost/, [
      'name !== "retry"',
      'name !== "sync"',
    ]],
    ["prepares again on a fixed timer", "survives a duel", /Each message takes/, REPREPARE, FIXED_BACKOFF],
    ["prepares again on a short random timer", "survives a duel", /Each message takes/, REPREPARE, [
      /"retry", (RESEND_MS|this.#backoffMs.*)\);/g,
      '"retry", 100 * (1 + this.env.random()));',
    ]],
    ["backs off for a fixed time", "survives a duel", /nack/, FIXED_BACKOFF],
    ["prepares at once after a nack", "survives a duel", /nack/, [
      "this.#isRefused = true;",
      "return this.#prepare();",
    ]],
    ["backs off without randomness", "varies its backoff", /A tried again after 75 ms/, ["this.env.random()", "0.5"]],
    [
      "is random only when it resends",
      "varies its backoff",
      /A tried again after 75 ms/,
      ["this.env.random()", "0.5"],
      [
        /RESEND_MS\)/g,
        "RESEND_MS + 50 * this.env.random())",
      ],
    ],
    ["never resets its backoff", "resets its backoff", /After the first nack/, [
      "[false, BACKOFF_MS]",
      "[false, this.#backoffMs]",
    ]],
    ["prepares while idle", "silent when idle", /an idle minute had/, [" || !this.isDecisionNeeded", ""]],
    ["waits two seconds", "recovers in time", /the limit is 500 ms/, ["RESEND_MS = 200", "RESEND_MS = 2000"]],
    ["resends every 10 ms", "messages per decision", /decisions took/, ["RESEND_MS = 200", "RESEND_MS = 10"]],
    ["never takes over", "takes over", /had still not learned/, [/this.#watch\(\); \/\/ The peer.*/, ""]],
    ["forgets to take over after a restart", "takes over", /had still not learned/, [
      /this.#watch\(\); \/\/ A vote.*/,
      "",
    ]],
    ["sets no timer for an accept", "allows skipping", /"accept 1.A coffee @1" from A to B was lost/, [
      "if (!this.#isRefused) this.out",
      "if (false) this.out",
    ]],
    ["prepares for every value", "allows skipping", /while its accept was under way/, [
      "if (this.paxos.proposer.proposalId === null) this.#prepare();",
      "this.#prepare();",
    ]],
    ["skips the promises", "safe", /no quorum had promised/, [
      "this.broadcast(prepare);",
      'if (this.nextEntry()) this.broadcast({ ...prepare, type: "accept", value: this.nextEntry() });',
    ]],
  ],
  synchronization: [
    ["sends no snapshot", "finishes", /had still not learned|still waited/, ["this.sendSnapshot(name)", ""]],
    ["does not ask at startup", "recovers in time", /C had still not learned/, [
      "const name of this.peers",
      "const name of []",
    ]],
    ["asks only one peer at startup", "recovers in time", /C had still not learned/, [
      "const name of this.peers",
      "const name of this.peers.slice(1)",
    ]],
    ["never compares when idle", "heals when idle", /C had still not learned/, [
      "const peer of this.peers",
      "const peer of []",
    ]],
    ["compares only with its last peer", "heals when idle", /B had still not learned/, [
      "peer of this.peers",
      "peer of this.peers.slice(1)",
    ]],
    ["ignores a peer that is ahead", "helps a proposer", /A's client waited/, ["this.#isDue(`sync ${name}`)", "false"]],
    ["sends snapshots periodically", "quiet when idle", /snapshot/, [
      "this.#sendPosition(peer)",
      "this.sendSnapshot(peer)",
    ]],
    ["answers every sign", "few snapshots", /sent it \d+ messages/, ["PAUSE_MS = 100", "PAUSE_MS = 0"]],
    ["moves on without the state", "safe", /moved past instance/, [
      "super.peerIsAhead(name);",
      "this.advance(this.instanceNumber + 1);",
    ]],
  ],
  skipping: [
    ["invents the promises", "safe", /no quorum had promised/, [" || !leading", ""], [
      "promises.keys()",
      "this.voters",
    ]],
    ["carries the reported votes", "finishes", /Nobody cast that vote.*belongs to the instance/, [
      /\{ type: "promise".*\}/,
      "promises.get(name)",
    ]],
    ["takes two promises for a quorum", "safe", /5 nodes.*no quorum had promised/, ["!leading", "promises.size < 2"], [
      "promises.keys()",
      "this.voters",
    ]],
    ["takes a decision under its older ID for a quorum", "safe", /no quorum had promised/, [
      "!leading",
      "this.decidedId?.node !== this.name",
    ], ["promises.keys()", "this.voters"]],
    [
      "continues under the deciding ID after a restart",
      "safe",
      /an ID from before its restart/,
      ["const { proposalId,", "let { proposalId,"],
      ["proposalId === null || !leading", "(proposalId = this.decidedId)?.node !== this.name"],
      ["promises.keys()", "this.voters"],
    ],
    ["carries nothing", "one round trip", /coffee took 2 round trips/, ["!leading", "true"]],
    ["keeps a beaten ID", "hands over", /knew to be beaten/, [" || this.#isBeaten(proposalId)", ""]],
    ["does not tell the chain", "passes on decisions", /was lost.*needed a snapshot/, [
      "this.#carriedId !== null",
      "false",
    ]],
  ],
  lease: LAZY_LEASES,
  counting: [
    ["counts a promise twice", "safe", /arrived twice.*promises for 1.A.*only A and B/, [
      "promisers.add(from)",
      "promisers.add({})",
    ]],
    ["ignores a promise only if it repeats the last one", "safe", /arrived twice.*promises for 1.A.*only A, B and C/, [
      "this.#promisers.add(from);",
      "if ([...this.#promisers].at(-1)?.from !== from) this.#promisers.add({ from });",
    ]],
    ["counts a vote twice", "safe", /arrived twice.*votes for 1.A.*only A and B/, [
      "voters.add(from)",
      "voters.add({})",
    ]],
    ["counts a stale promise", "safe", /promises for 2.A.*only A had/, [/if \(!same.*/, ""]],
    ["keeps the promises for an earlier ID", "safe", /quorum of promises/, ["this.#promisers.clear();", ""]],
    ["adds up the votes for all IDs", "safe", /quorum of votes/, [
      "formatProposalId(proposalId)",
      "String(proposalId)",
    ]],
    ["adds up the votes for one number", "safe", /quorum of votes/, [
      "formatProposalId(proposalId)",
      "proposalId.number",
    ]],
    [
      "adds up the votes for all older IDs",
      "safe",
      /straight to A's counter.*quorum of votes/,
      ["type ProposalId,", "type ProposalId, compareProposalIds,"],
      [
        "const key = formatProposalId(proposalId);",
        `const isOlder = compareProposalIds(proposalId, this.highest ?? null) < 0;
        if (!isOlder) this.highest = proposalId;
        const key = isOlder ? "older" : formatProposalId(proposalId);`,
      ],
    ],
    ["assumes the proposer's vote", "safe", /quorum of votes/, [
      "voters.add(from)",
      "voters.add(from).add(proposalId.node)",
    ]],
    ["compares IDs by identity", "finishes", /still waited/, ["formatProposalId(proposalId)", "proposalId"]],
    ["waits for one more vote", "needs only a quorum", /still waited/, ["voters.size >=", "voters.size >"]],
    ["starts over at a vote for another ID", "keeps its count", /waited/, [
      "this.#voters.set(key, voters)",
      "this.#voters = new Map([[key, voters]])",
    ]],
  ],
};

export function edited(source: string, edits: readonly Edit[]): string {
  return edits.reduce((text, [pattern, replacement]) => {
    const next = text.replace(pattern, () => replacement);
    if (next === text) throw new Error(`the correct answer does not contain ${pattern}`);
    return next;
  }, source);
}
