// The lazy answers to exercise 5.
import type { Edit, Lazy } from "./lazy_answers.ts";

/** Makes a follower keep a wait that began for the reason `first`, if `second` follows within `withinMs`. */
export function keepsWait(first: string, second: string, withinMs: number): Edit[] {
  return [
    ["this.#waitOneLease(); //", 'this.#waitOneLease("restart"); //'],
    ["name) this.#waitOneLease()", 'name) this.#waitOneLease("renewal")'],
    ["isMaster) this.#waitOneLease()", 'isMaster) this.#waitOneLease("snapshot")'],
    // A lease of its own ends the wait, so there is none left to keep.
    ["+ MASTER_MS;", "+ MASTER_MS; this.reason = null;"],
    [
      "#waitOneLease(): void {",
      `#waitOneLease(reason): void {
      if (this.reason === "${first}" && reason === "${second}" && this.env.now() < this.sinceMs + ${withinMs}) return;
      [this.reason, this.sinceMs] = [reason, this.env.now()];`,
    ],
  ];
}

const KEPT_WAITS: readonly Lazy[] = ["restart", "renewal", "snapshot"].flatMap((first) =>
  ([["renewal", 50], ["snapshot", 100]] as const).map(([second, withinMs]): Lazy => [
    `does not wait anew for a ${second} within ${withinMs} ms of a ${first}`,
    "one master",
    first === "restart" ? /restarted at \d+ ms, and .*both master/ : /at \d+ ms, and .*both master/,
    ...keepsWait(first, second, withinMs),
  ])
);

export const LAZY_LEASES: readonly Lazy[] = [
  ...KEPT_WAITS,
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
  [
    "waits too briefly for the master, but sets its timer late",
    "one master",
    /both master/,
    ["2 * MAX_DRIFT", "MAX_DRIFT"],
    ["+ 1 + 50 *", "+ 200 + 200 *"],
  ],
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
];
