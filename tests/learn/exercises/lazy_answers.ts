// Lazy answers, each made by changing the correct one, with a goal that it must miss.
import acceptor from "./answers/1_acceptor.ts" with { type: "text" };
import resolution from "./answers/2_resolution.ts" with { type: "text" };
import synchronization from "./answers/3_synchronization.ts" with { type: "text" };
import skipping from "./answers/4_skipping.ts" with { type: "text" };
import lease from "./answers/5_lease.ts" with { type: "text" };
import counting from "./answers/6_counting.ts" with { type: "text" };

export const CORRECT = { acceptor, resolution, synchronization, skipping, lease, counting };

export type Edit = readonly [text: string | RegExp, replacement: string];
type Lazy = readonly [does: string, goal: string, story: RegExp, ...edits: Edit[]];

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
    ["waits two seconds", "recovers in time", /the limit is 500 ms/, ["[200,", "[2000,"]],
    ["resends every 10 ms", "messages per decision", /decisions took/, ["[200,", "[10,"]],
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
  lease: [
    ["ignores drift", "one master", /2.5 % slow.*both master/, ["(1 - 2 * MAX_DRIFT)", "1"]],
    ["allows for the drift of one clock", "one master", /both master/, ["2 * MAX_DRIFT", "MAX_DRIFT"]],
    ["counts from the decision", "one master", /both master/, [
      "entry.proposedAtMs + MASTER_MS",
      "this.env.now() + MASTER_MS",
    ]],
    ["counts half a lease from the decision", "one master", /arrived \d+ ms after.*both master/, [
      "entry.proposedAtMs + MASTER_MS",
      "this.env.now() + LEASE_MS / 2",
    ]],
    ["does not wait after a restart", "one master", /both master/, [
      /this.#waitOneLease\(\); \/\/.*/,
      "this.offerSoon();",
    ]],
    ["does not wait after a snapshot", "one master", /both master/, [
      "snapshot.instanceNumber > this.instanceNumber",
      "false",
    ]],
    ["waits a little too briefly after a restart", "one master", /both master/, [
      /this.#waitOneLease\(\); \/\/.*/,
      "this.#proposeFrom(this.env.now() + 0.97 * LEASE_MS);",
    ]],
    ["waits a little too briefly after a snapshot", "one master", /both master/, [
      "!this.isMaster) this.#waitOneLease()",
      "!this.isMaster) this.#proposeFrom(this.env.now() + 0.97 * LEASE_MS)",
    ]],
    ["reads the master's clock", "one master", /both master/, [
      "entry.master !== this.name) this.#waitOneLease()",
      "entry.master !== this.name) this.#proposeFrom(entry.proposedAtMs + LEASE_MS)",
    ]],
    ["ends its lease with a timer", "one master", /both master.*timers could not fire/, [
      "this.env.now() < this.#masterUntilMs",
      "this.#masterUntilMs > -Infinity",
    ], [
      "+ MASTER_MS;",
      `+ MASTER_MS;
      if (this.env.now() >= this.#masterUntilMs) this.#masterUntilMs = -Infinity;
      else this.out.setTimer("end", this.#masterUntilMs - this.env.now());`,
    ], ["super.timerFired(name);", 'super.timerFired(name); if (name === "end") this.#masterUntilMs = -Infinity;']],
    ["counts its first lease from the decision", "one master", /both master/, [
      "entry.proposedAtMs + MASTER_MS",
      "(this.#masterUntilMs === -Infinity ? this.env.now() : entry.proposedAtMs) + MASTER_MS",
    ]],
    ["counts from its latest proposal", "one master", /both master/, [
      "proposedAtMs: this.env.now()",
      "proposedAtMs: this.askedMs = this.env.now()",
    ], ["entry.proposedAtMs + MASTER_MS", "this.askedMs + MASTER_MS"]],
    ["extends its lease with each write", "one master", /both master/, [
      "super.learn(entry);",
      `if (typeof entry === "string" && this.isMaster) this.#masterUntilMs = this.env.now() + MASTER_MS;
      super.learn(entry);`,
    ]],
    ["takes a snapshot for its renewal", "one master", /both master/, [
      "super.catchUp(",
      `if (snapshot.instanceNumber > this.instanceNumber && this.isMaster) this.#masterUntilMs = this.env.now() + MASTER_MS;
      super.catchUp(`,
    ]],
    ["does not wait after a restart if it has promised its own ID", "one master", /restarted.*both master/, [
      /this.#waitOneLease\(\); \/\/.*/,
      "if (this.paxos.acceptor.promisedId?.node === this.name) this.offerSoon(); else this.#waitOneLease();",
    ]],
    ["proposes a client's value after its lease", "one master", /still read the old one.*was it master then/, [
      "this.isMaster ? super.nextEntry() : null",
      "super.nextEntry()",
    ]],
    ["is never master", "finishes", /No node was master/, ["this.env.now() < this.#masterUntilMs", "false"]],
    ["ignores snapshots", "finishes", /had still not learned|No node was master/, [
      "super.catchUp(from, snapshot);",
      "",
    ]],
    ["waits two leases", "recovers in time", /next master came/, ["now() + LEASE_MS", "now() + 1.9 * LEASE_MS"]],
    ["renews at the last moment", "stays master", /no longer master/, ["LEASE_MS / 3", "MASTER_MS - 100"]],
    ["lets clients starve the renewal", "stays master", /no longer master/, [
      "if (this.env.now() >= this.#proposeFromMs)",
      "if (this.env.now() >= this.#proposeFromMs && !(this.isMaster && super.nextEntry()))",
    ]],
    ["renews all the time", "quiet when idle", /An idle minute had/, ["LEASE_MS / 3", "200"]],
  ],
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
