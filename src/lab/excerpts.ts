// The source code that the lessons show. It is read when the page is built or served, so it cannot drift.

/** Lines of a source file. */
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
  copies: [["chain/chain.ts", "broadcast"], ["paxos/proposer.ts", "leading"]],
  quorums: [["chain/questions.ts", "quorumSize"], ["paxos/learner.ts", "receiveAccepted"]],
  promises: [["paxos/acceptor.ts", "receivePrepare", "receiveAccept"]],
  adoption: [["paxos/acceptor.ts", "receivePrepare"], ["paxos/proposer.ts", "safeValue"]],
  crashes: [["paxos/acceptor.ts", "save", "restore"]],
  backoff: [["paxos/acceptor.ts", "receivePrepare"], ["strategies/resolution.ts", "proposalRefused"]],
  round: [
    ["paxos/proposer.ts", "prepare"],
    ["paxos/acceptor.ts", "receivePrepare"],
    ["paxos/proposer.ts", "receivePromise", "acceptOnce"],
    ["paxos/acceptor.ts", "receiveAccept"],
    ["paxos/learner.ts", "receiveAccepted"],
  ],
  chain: [["chain/chain.ts", "offer", "advance"]],
  resolution: [["strategies/resolution.ts", "timerFired", "#sendAgain", "proposalRefused"]],
  synchronization: [["strategies/synchronization.ts", "peerIsAhead", "peerIsBehind"], ["chain/chain.ts", "catchUp"]],
  skipping: [["chain/chain.ts", "offer"], ["strategies/single_round_trip.ts", "continueFrom"]],
  leases: [["strategies/lease/lease.ts", "holder", "isMaster", "isRenewalDue"]],
  starter: [["lab/page/my_strategy.ts"]],
  // The command line reads its starter files here too: JSR refuses text imports, and rewrites the imports of source files.
  exercises: ["1_acceptor", "2_resolution", "3_synchronization", "4_skipping", "5_lease", "6_counting"]
    .map((name) => [`exercises/starters/${name}.ts`]),
  // What the starter files import, for the learner's editor.
  types: [
    ...["acceptor", "core", "instance", "learner", "messages", "proposal_id", "proposer"].map((name) =>
      `paxos/${name}`
    ),
    ...["chain", "hooks", "invariant", "messages", "outbox", "ports", "questions"].map((name) => `chain/${name}`),
    "strategies/constructor",
  ].map((name) => [`${name}.ts`]),
};

/** Cuts out all excerpts. `read` returns the text of a path in the project. Throws if a method is gone. */
export function extractExcerpts(read: (path: string) => string): Excerpts {
  const excerptsOf = ([file, ...methods]: Source): Excerpt[] => {
    const [path, text] = [`src/${file}`, read(`src/${file}`)];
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
  if (found === null) throw new Error(`${path} has no method ${method}: update SOURCES in src/lab/excerpts.ts`);
  const line = source.slice(0, found.index).split("\n").length;
  return { path, method, line, text: found[0].replace(new RegExp(`^${found[1]}`, "gm"), "") };
}
