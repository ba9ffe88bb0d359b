import type { Overlong, SyncMessage } from "../../protocol/messages.ts";
import { REFUSALS } from "../../state/refusals.ts";
import { setBounded } from "../bounded_map.ts";
import type { NodeView } from "../node_view.ts";
import { fnv1a } from "../peers/checksum.ts";

/** How long an overlong call is refused at first. It may depend on the state, so it gets another try, ever less often. */
const REFUSED_MS = 60_000;
const MAX_REFUSED_MS = 3_600_000;
const MAX_REMEMBERED = 1000;

/**
 * Limits the time of a state machine's calls, and remembers those that exceed it. Otherwise a client's retries would block a node for good.
 *
 * @internal
 */
export class TimeLimit {
  readonly #overlong = new Map<string, Readonly<{ text: string; untilMs: number; forMs: number }>>();

  constructor(private readonly node: NodeView) {}

  /**
   * Returns how long `run` took, in milliseconds; `Infinity` if it was interrupted, in which case no `catch` or `finally` in it has run.
   * It is repeated once if the host was paused, so it must begin by discarding what it has done.
   */
  measure(limitMs: number, run: (elapsedMs: () => number) => void): number {
    const { runWithin } = this.node.options;
    if (runWithin === undefined) {
      run(() => 0);
      return 0;
    }
    return runWithin(limitMs, run) ?? runWithin(limitMs, run) ?? Infinity;
  }

  /** Returns the answer to a query. Throws what that throws, or if it takes too long. */
  query(call: string, read: () => string | null): string | null {
    const { runner } = this.node.state;
    const limitMs = runner.policyOf()?.timeLimitMs;
    if (limitMs === undefined) return read();
    const known = this.knownRefusal("query", call);
    let answer: string | null | undefined;
    if (known === null) this.measure(limitMs, () => answer = read());
    if (answer !== undefined) return answer;
    throw new Error(known ?? this.refuse("query", call));
  }

  /** Returns the reason for the client if this call, with this argument, has exceeded the limit lately. */
  knownRefusal(kind: "command" | "query", call: string): string | null {
    const known = this.#overlong.size === 0 ? undefined : this.#overlong.get(this.#idOf(kind, call));
    return known !== undefined && this.node.env.now() < known.untilMs ? known.text : null;
  }

  /** Returns the reason for a call that was just stopped. Its client may be asking the peers by now, so they are told too. */
  refuse(kind: "command" | "query", call: string): string {
    const limitMs = this.node.state.runner.policyOf()!.timeLimitMs;
    const overlong = {
      id: this.#idOf(kind, call),
      text: REFUSALS.overlong.text(`the ${kind} ${nameOf(call)}`, limitMs),
    };
    // The node's clock has stood still during the call.
    this.remember(overlong, this.node.env.now() + limitMs);
    tellPeers(this.node, { overlong });
    return overlong.text;
  }

  /** Logs an overlong call, and refuses it for a while. */
  remember({ id, text }: Overlong, nowMs: number = this.node.env.now()): void {
    const known = this.#overlong.get(id);
    if (known !== undefined && nowMs < known.untilMs) return;
    const forMs = known === undefined ? REFUSED_MS : Math.min(2 * known.forMs, MAX_REFUSED_MS);
    setBounded(this.#overlong, id, { text, untilMs: nowMs + forMs, forMs }, MAX_REMEMBERED);
    this.node.out.put({ kind: "trouble", text: `${text}. The same call is refused for ${forMs / 1000} s` });
  }

  #idOf(kind: string, call: string): string {
    return `${kind} ${this.node.state.runner.version} ${call.length} ${fnv1a(call)}`;
  }
}

/** With `decidedId`, the message passes between verified members of one cluster only. */
export function tellPeers(node: NodeView, news: Pick<SyncMessage, "execution" | "overlong">): void {
  const message = { type: "sync", instanceNumber: node.instanceNumber, decidedId: null, ...news } as const;
  if (node.state.rules.carriesOutputs) { for (const peer of node.peers) node.out.send(peer, message); }
}

/** Returns the name in a call, or the names in a list of them. */
export function nameOf(call: string): string {
  let names = [call];
  try {
    const json: unknown = JSON.parse(call);
    if (Array.isArray(json)) names = (json.every(Array.isArray) ? json : [json]).map(([name]) => String(name));
  } catch {
    // A call without an argument may be a bare name.
  }
  return [...new Set(names)].join(", ").slice(0, 100).toWellFormed();
}
