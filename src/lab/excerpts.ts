// The source code that the lessons show. It is read when the page is built or served, so it cannot drift.

/** Lines of a source file. */
export interface Excerpt {
  readonly path: string;
  /** The number of the first line. */
  readonly line: number;
  readonly text: string;
}

/** The excerpts of each lesson, as in `excerpts.json`. */
export type Excerpts = Readonly<Record<string, readonly Excerpt[]>>;

/** A file in src, and the names of methods in it. Without names, the whole file is shown. */
const SOURCES: Readonly<Record<string, readonly [file: string, ...methods: string[]]>> = {
  copies: ["paxos/learner.ts", "receiveAccepted"],
  quorums: ["state/members.ts", "quorumSize"],
  promises: ["paxos/acceptor.ts", "receivePrepare", "receiveAccept"],
  adoption: ["paxos/proposer.ts", "safeValue"],
  crashes: ["chain/effect_loop.ts", "#flush"],
  backoff: ["strategies/resolution.ts", "proposalRefused"],
  round: ["paxos/proposer.ts", "prepare", "receivePromise", "acceptOnce"],
  chain: ["chain/chain.ts", "advance"],
  resolution: ["strategies/resolution.ts", "timerFired", "#sendAgain"],
  synchronization: ["strategies/synchronization.ts", "peerIsAhead", "peerIsBehind"],
  skipping: ["strategies/single_round_trip.ts", "continueFrom"],
  leases: ["node/lease_guard.ts", "allowsVoteFor"],
  starter: ["lab/page/my_strategy.ts"],
};

/** Cuts out all excerpts. `read` returns the text of a path in the project. Throws if a method is gone. */
export function extractExcerpts(read: (path: string) => string): Excerpts {
  return Object.fromEntries(
    Object.entries(SOURCES).map(([lesson, [file, ...methods]]) => {
      const [path, text] = [`src/${file}`, read(`src/${file}`)];
      return [lesson, methods.length === 0 ? [{ path, line: 1, text }] : methods.map((name) => cut(path, text, name))];
    }),
  );
}

/** Returns a method with its comment. In formatted code, it ends at the first brace with the same indentation. */
function cut(path: string, source: string, method: string): Excerpt {
  const comment = String.raw`(?:\1 ?(?:/\*)?\*.*\r?\n)*`;
  const pattern = String.raw`^(?=( +))${comment}\1(?:\w+ )*${method}\(.*\{$[^]*?^\1\}`;
  const found = new RegExp(pattern, "m").exec(source);
  if (found === null) throw new Error(`${path} has no method ${method}: update SOURCES in src/lab/excerpts.ts`);
  const line = source.slice(0, found.index).split("\n").length;
  return { path, line, text: found[0].replace(new RegExp(`^${found[1]}`, "gm"), "") };
}
