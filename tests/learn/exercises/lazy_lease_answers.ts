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

const NOW = "this.env.now()";
const END = "entry.proposedAtMs + MASTER_MS";
const AGE = `${NOW} - entry.proposedAtMs`;
const HAS_LAPSED = "this.holder === this.name && !this.isMaster";
/** Keeps the holder of the previous lease in `this.holder`. */
const KEEPS_HOLDER: Edit = ["super.learn(entry);", "this.holder = entry.master ?? this.holder; super.learn(entry);"];

/** Skips the wait after a start in instance 0, which is safe. */
export const STANDS_AT_ONCE: Edit = [
  /this.#waitOneLease\(\); \/\/.*/,
  "if (this.instanceNumber === 0) this.offerSoon(); else this.#waitOneLease();",
];

function countsFromDecisionIf(condition: string): Edit {
  return [END, `(${condition} ? ${NOW} : entry.proposedAtMs) + MASTER_MS`];
}

function onTimer(name: string, code: string): Edit {
  return ["super.timerFired(name);", `super.timerFired(name); if (name === "${name}") { ${code} }`];
}

/** Makes an answer look at its clock at intervals, which multiplies the events of every run. */
export function pollsEvery(intervalMs: number): Edit[] {
  const poll = `this.out.setTimer("lease", ${intervalMs});`;
  return [[/this.out.setTimer.*/, poll], onTimer("lease", poll)];
}

/** Mistakes that show only after a particular outage in an election or a renewal. */
const OUTAGE_MISTAKES: readonly (readonly [does: string, ...edits: Edit[]])[] = [
  ["counts a renewal from the decision", countsFromDecisionIf("this.isMaster")],
  [
    "counts a renewal from the decision if that took under 100 ms",
    countsFromDecisionIf(`this.isMaster && ${AGE} < 100`),
  ],
  [
    "counts a renewal from the decision if it was not retransmitted",
    countsFromDecisionIf("this.isMaster && this.retriedIn !== this.instanceNumber"),
    onTimer("retransmit", "this.retriedIn = this.instanceNumber;"),
  ],
  [
    "counts a renewal from the decision if the old lease has lapsed, but the new one has not",
    countsFromDecisionIf(`${HAS_LAPSED} && ${AGE} < MASTER_MS`),
    KEEPS_HOLDER,
  ],
  [
    "polls, and counts a renewal from the decision after a lapse",
    countsFromDecisionIf(`${HAS_LAPSED} && ${AGE} < MASTER_MS`),
    KEEPS_HOLDER,
    ...pollsEvery(50),
  ],
  [
    "counts a renewal from its last retransmission",
    [END, "Math.max(entry.proposedAtMs, this.retriedMs ?? 0) + MASTER_MS"],
    onTimer("retransmit", `if (this.isMaster) this.retriedMs = ${NOW};`),
  ],
  ["takes at least a second from a lease that is still valid", [
    END,
    `${AGE} < MASTER_MS ? Math.max(${END}, ${NOW} + 1000) : -Infinity`,
  ]],
  ["stays master until the next renewal, if its lease is still valid", [
    END,
    `${AGE} < MASTER_MS ? Math.max(${END}, ${NOW} + RENEW_MS) : -Infinity`,
  ]],
  [
    "allows itself a second to renew, however late it begins",
    onTimer("lease", `if (this.isMaster) this.#masterUntilMs = Math.max(this.#masterUntilMs, ${NOW} + 1000);`),
  ],
  [
    "forgets the margin after a lapse",
    [END, `entry.proposedAtMs + (${HAS_LAPSED} ? LEASE_MS : MASTER_MS)`],
    KEEPS_HOLDER,
  ],
  ["counts a lease from before its restart from the decision", countsFromDecisionIf("!this.hasAsked"), [
    `proposedAtMs: ${NOW}`,
    `proposedAtMs: (this.hasAsked = true, ${NOW})`,
  ]],
  ["ignores a renewal that comes after its wait has ended", [
    "name) this.#waitOneLease()",
    `name) (this.holder !== entry.master || ${NOW} < this.#proposeFromMs) && this.#waitOneLease()`,
  ], KEEPS_HOLDER],
  ["waits from the last accept of a peer", [
    "name) this.#waitOneLease()",
    `name) this.#proposeFrom((this.votedMs ?? ${NOW}) + LEASE_MS)`,
  ], ["override timerFired", `peerDrives(isNew) { super.peerDrives(isNew); this.votedMs = ${NOW}; } timerFired`]],
];

const TAKES_OVER = "this.holder !== undefined && this.holder !== this.name";

/** Makes a node wait 3 % too briefly for another's lease, if the condition holds. */
function waitsBrieflyIf(condition: string): Edit {
  return ["name) this.#waitOneLease()", `name) this.#proposeFrom(${NOW} + (${condition} ? 0.97 : 1) * LEASE_MS)`];
}

/** Mistakes that show only when one master succeeds another. */
const TAKEOVER_MISTAKES: readonly (readonly [does: string, edit: Edit])[] = [
  ["waits too briefly when the master changes", waitsBrieflyIf(`${TAKES_OVER} && this.holder !== entry.master`)],
  ["waits too briefly after it is deposed", waitsBrieflyIf("this.holder === this.name")],
  [
    "counts a takeover from the decision if that took under 1 s",
    countsFromDecisionIf(`${TAKES_OVER} && ${AGE} < 1000`),
  ],
  ["forgets the margin in a takeover", [END, `entry.proposedAtMs + (${TAKES_OVER} ? LEASE_MS : MASTER_MS)`]],
  ["halves the margin in a takeover", [END, `${END} + (${TAKES_OVER} ? LEASE_MS * MAX_DRIFT : 0)`]],
];

const COUNTS_FROM_LAST_ACCEPT: readonly Edit[] = [
  [END, "(this.sentMs ?? entry.proposedAtMs) + MASTER_MS"],
  ["override timerFired", `acceptLeaves(accept) { super.acceptLeaves(accept); this.sentMs = ${NOW}; } timerFired`],
];

/** Mistakes that show only if the master proposes a lease again that another node has already learned. */
const RETRY_MISTAKES: readonly (readonly [does: string, ...edits: Edit[]])[] = [
  ["counts from its last accept", ...COUNTS_FROM_LAST_ACCEPT],
  ["stands for election as it starts, and counts from its last accept", STANDS_AT_ONCE, ...COUNTS_FROM_LAST_ACCEPT],
  [
    "counts a renewal from its latest proposal",
    [`proposedAtMs: ${NOW}`, `proposedAtMs: this.askedMs = ${NOW}`],
    [END, "(this.isMaster ? this.askedMs : entry.proposedAtMs) + MASTER_MS"],
  ],
];

/** The mistakes that the enumerated outages must reveal without the help of a storm. */
export const ENUMERATED_MISTAKES: readonly (readonly [does: string, ...edits: Edit[]])[] = [
  ...TAKEOVER_MISTAKES.map(([does, edit]) => [does, edit, KEEPS_HOLDER] as const),
  [
    "polls, and waits too briefly after it is deposed",
    waitsBrieflyIf("this.holder === this.name"),
    KEEPS_HOLDER,
    ...pollsEvery(20),
  ],
  [
    "counts a takeover from its latest proposal",
    ["proposedAtMs: this.env.now()", "proposedAtMs: this.askedMs = this.env.now()"],
    [END, `(${TAKES_OVER} ? Math.max(this.askedMs ?? 0, entry.proposedAtMs) : entry.proposedAtMs) + MASTER_MS`],
    KEEPS_HOLDER,
  ],
  ...RETRY_MISTAKES,
];

export const LAZY_LEASES: readonly Lazy[] = [
  ...KEPT_WAITS,
  ...OUTAGE_MISTAKES.map(([does, ...edits]): Lazy => [does, "one master", /both master/, ...edits]),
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
  ["does not wait after a restart", "one master", /both master.*The master must stop before/, [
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
