// The source code that the lessons show. It is read when the page is built or served, so it cannot drift.

export interface Excerpt {
  readonly path: string;
  /** The name of the method; `null` for a whole file. */
  readonly method: string | null;
  /** The number of the first line. */
  readonly line: number;
  readonly text: string;
}

/** The excerpts of each lesson, as in `excerpts.json`. */
export type Excerpts = Readonly<Record<string, readonly Excerpt[]>>;

/** A file in src, and the names of methods in it. Without names, the whole file is shown. */
type Source = readonly [file: string, ...methods: string[]];

const SOURCES: Readonly<Record<string, readonly Source[]>> = {
  copies: [["paxos/chain/chain.ts", "broadcast"], ["paxos/instance/proposer.ts", "leading"]],
  quorums: [["paxos/chain/questions.ts", "quorumSize"], ["paxos/instance/learner.ts", "receiveAccepted"]],
  promises: [["paxos/instance/acceptor.ts", "receivePrepare", "receiveAccept"]],
  adoption: [["paxos/instance/acceptor.ts", "receivePrepare"], ["paxos/instance/proposer.ts", "safeValue"]],
  crashes: [["paxos/instance/acceptor.ts", "save", "restore"]],
  backoff: [["paxos/instance/acceptor.ts", "receivePrepare"], ["paxos/strategies/resolution.ts", "proposalRefused"]],
  round: [
    ["paxos/instance/proposer.ts", "prepare"],
    ["paxos/instance/acceptor.ts", "receivePrepare"],
    ["paxos/instance/proposer.ts", "receivePromise", "acceptOnce"],
    ["paxos/instance/acceptor.ts", "receiveAccept"],
    ["paxos/instance/learner.ts", "receiveAccepted"],
  ],
  chain: [["paxos/chain/chain.ts", "offer", "advance"]],
  resolution: [["paxos/strategies/resolution.ts", "timerFired", "#sendAgain", "proposalRefused"]],
  synchronization: [
    ["paxos/strategies/synchronization.ts", "peerIsAhead", "peerIsBehind"],
    ["paxos/chain/chain.ts", "catchUp"],
  ],
  skipping: [["paxos/chain/chain.ts", "offer"], ["paxos/strategies/single_round_trip.ts", "continueFrom"]],
  leases: [["node/strategies/lease/lease.ts", "holder", "isMaster", "isRenewalDue"]],
  starter: [["learn/lab/page/my_strategy.ts"]],
  // The command line reads its starter files here too: JSR refuses text imports, and rewrites the imports of source
  // files.
  exercises: ["1_acceptor", "2_resolution", "3_synchronization", "4_skipping", "5_lease", "6_counting"]
    .map((name) => [`learn/exercises/starters/${name}.ts`]),
  // What the starter files import, for the learner's editor.
  types: [
    "paxos/core",
    ...["acceptor", "instance", "learner", "messages", "proposal_id", "proposer"].map((name) =>
      `paxos/instance/${name}`
    ),
    ...["chain", "hooks", "invariant", "messages", "outbox", "ports", "questions"].map((name) => `paxos/chain/${name}`),
    "paxos/strategies/constructor",
  ].map((name) => [`${name}.ts`]),
};

/** Cuts out all excerpts. `read` returns the text of a path in the project. Throws if a method is gone. */
export function extractExcerpts(read: (path: string) => string): Excerpts {
  const excerptsOf = ([file, ...methods]: Source): Excerpt[] => {
    const path = `src/${file}`;
    const text = read(`src/${file}`);
    return methods.length === 0
      ? [{ path, method: null, line: 1, text }]
      : methods.map((name) => cut(path, text, name));
  };
  return Object.fromEntries(Object.entries(SOURCES).map(([lesson, sources]) => [lesson, sources.flatMap(excerptsOf)]));
}

/** Returns a method with its comment. In formatted code, it ends at the first brace with the same indentation. */
function cut(path: string, source: string, method: string): Excerpt {
  const comment = String.raw`(?:\1 ?(?:/\*)?\*.*\r?\n)*`;
  const pattern = String.raw`^(?=( +))${comment}\1(?:\w+ )*${method}\(.*\{$[^]*?^\1\}`;
  const found = new RegExp(pattern, "m").exec(source);
  if (found === null) throw new Error(`${path} has no method ${method}: update SOURCES in src/learn/lab/excerpts.ts`);
  const line = source.slice(0, found.index).split("\n").length;
  return { path, method, line, text: found[0].replace(new RegExp(`^${found[1]}`, "gm"), "") };
}
