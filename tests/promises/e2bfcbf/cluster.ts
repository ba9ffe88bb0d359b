// Three nodes in virtual time, with a hand-written store and network. The programs of this release share it.
import {
  type Announcement,
  type ClientRequest,
  type ClientResponse,
  DEFAULT_SETTINGS,
  EffectLoop,
  type NodeOptions,
  type NodeState,
  type Outside,
  type PeerMessage,
  type Steppable,
  type Store,
} from "@paxos/paxos";

export const NAMES = ["A", "B", "C"] as const;
export type Name = typeof NAMES[number];

/** The wall clock at virtual time 0. */
export const EPOCH_MS = 1_700_000_000_000;

export function check(holds: unknown, what: string): asserts holds {
  if (!holds) throw new Error(`expected that ${what}`);
}

export function checkEqual(actual: unknown, expected: unknown, what: string): void {
  const [is, should] = [actual, expected].map((value) => JSON.stringify(value));
  check(is === should, `${what} is ${should}, but it is ${is}`);
}

export class Cluster<Node extends Steppable & { restore(state: NodeState): void }> {
  readonly nodes = {} as Record<Name, Node>;
  readonly loops = new Map<string, EffectLoop>();
  readonly sent: { from: string; to: string; message: PeerMessage }[] = [];
  readonly announced: { name: string; event: Announcement }[] = [];
  /** Nodes whose messages are lost, in both directions. */
  readonly isolated = new Set<string>();
  nowMs = 0;
  #disks = new Map<string, NodeState>();
  #responses = new Map<string, ClientResponse>();
  #queue: { atMs: number; run: () => void }[] = [];
  #requests = 0;
  #seed = 1;

  /** Starts the nodes, and gives them time to bootstrap and to reach the newest protocol version. */
  constructor(readonly create: (options: NodeOptions) => Node) {
    for (const name of NAMES) this.restart(name);
    this.run(8000);
  }

  /** Starts a node from its last saved state, as after a crash. */
  restart(name: Name): void {
    this.loops.get(name)?.stop();
    const random = () => (this.#seed = this.#seed * 48_271 % 2_147_483_647) / 2_147_483_647;
    const env = { now: () => this.nowMs, wallNow: () => EPOCH_MS + this.nowMs, random };
    const founders = new Map(NAMES.map((name) => [name, `host-${name}`]));
    const node = this.nodes[name] = this.create({ name, founders, env, settings: DEFAULT_SETTINGS, recalls: true });
    const saved = this.#disks.get(name);
    if (saved !== undefined) node.restore(saved);
    const store: Store = {
      save: (state: NodeState, done: (error: Error | null) => void) => {
        this.#disks.set(name, JSON.parse(JSON.stringify(state)));
        this.#after(1, () => done(null));
      },
    };
    const loop = new EffectLoop(node, store, this.#outsideOf(name));
    this.loops.set(name, loop);
    loop.push({ kind: "start" });
  }

  run(ms: number, isDone = () => false): void {
    const endMs = this.nowMs + ms;
    while (this.#queue.length > 0 && this.#queue[0]!.atMs <= endMs) {
      const { atMs, run } = this.#queue.shift()!;
      this.nowMs = atMs;
      run();
      if (isDone()) return;
    }
    this.nowMs = endMs;
  }

  /** Returns the response, after following any redirection. */
  ask(name: string, request: ClientRequest): ClientResponse {
    for (let attempt = 0; attempt < NAMES.length; attempt++) {
      const requestId = `${request.requestId}${++this.#requests}`;
      this.loops.get(name)!.push({ kind: "request", from: "client", request: { ...request, requestId } });
      if (!this.#responses.has(requestId)) this.run(10_000, () => this.#responses.has(requestId));
      const response = this.#responses.get(requestId);
      check(response !== undefined, `node ${name} answers ${request.operation}`);
      if (response.result !== "redirected") return response;
      name = response.master;
    }
    throw new Error("the nodes redirect in a circle");
  }

  write(name: Name, value: string): void {
    const update = { value, session: [0, `session${this.#requests}`, 1] } as const;
    const response = this.ask(name, { operation: "propose", requestId: "w", update, timeoutMs: 9000 });
    check(response.result === "proposed" && response.outcome === "chosen", `${value} is chosen at node ${name}`);
  }

  read(name: Name, local = false): string | null {
    const response = this.ask(name, { operation: "get", requestId: "r", local, timeoutMs: 9000 });
    check(response.result === "value", `node ${name} reads the value`);
    return response.value;
  }

  #outsideOf(from: Name): Outside {
    const timers = new Map<string, () => void>();
    return {
      send: (to: string, message: PeerMessage) => {
        this.sent.push({ from, to, message });
        if (this.isolated.has(from) || this.isolated.has(to)) return;
        this.#after(1, () => this.loops.get(to)?.push({ kind: "message", from, message }));
      },
      respond: (_to: string, response: ClientResponse) => void this.#responses.set(response.requestId, response),
      setTimer: (name: string, delayMs: number, fire: () => void) => {
        timers.set(name, fire);
        this.#after(delayMs, () => timers.get(name) === fire && fire());
      },
      cancelTimer: (name: string) => void timers.delete(name),
      announce: (event: Announcement) => void this.announced.push({ name: from, event }),
      stopped: (error: Error) => {
        throw error;
      },
    };
  }

  #after(delayMs: number, run: () => void): void {
    const atMs = this.nowMs + delayMs;
    this.#queue.splice(this.#queue.findLastIndex((other) => other.atMs <= atMs) + 1, 0, { atMs, run });
  }
}
