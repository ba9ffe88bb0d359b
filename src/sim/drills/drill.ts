import type { Update } from "../../state/entry.ts";
import type { ClientRequest, ClientResponse, ProposedResult } from "../../node/requests.ts";
import type { ReplicatedValue } from "../../service/replicated_value.ts";
import type { Step } from "../../state/steps.ts";
import { newestMembers } from "../faults/losses.ts";
import type { Datagram } from "../world/datagram.ts";
import type { WorldEvent } from "../world/events.ts";
import type { World } from "../world/world.ts";

/** How long a request may take in a drill. A restarted node and an election fit in it. */
const TIMEOUT_MS = 5000;
const RETRY_MS = 100;

type Unnamed<Request = ClientRequest> = Request extends unknown ? Omit<Request, "requestId"> : never;

/** The liveness phase, as a drill uses it. */
export interface Driver {
  readonly world: World;
  step(event: WorldEvent): void;
  /** Runs events until the condition holds, but no longer than this. Returns whether it holds. */
  run(condition: () => boolean, limitMs: number): boolean;
}

/**
 * Scripts one ordinary event on a cluster that has recovered from its storm. The network is reliable here, so a drill can demand results
 * and deadlines that random faults would excuse.
 */
export class Drill {
  /** The node whose links are slow, if any. */
  slowNode: string | null = null;
  /** Called after each event, to keep a load going. */
  background: () => void = () => {};
  readonly #responses = new Map<string, ClientResponse>();
  #requests = 0;
  #members = "";

  constructor(private readonly driver: Driver) {}

  get world(): World {
    return this.driver.world;
  }

  /** The names of the members. */
  get names(): string[] {
    return newestMembers(this.world).map(({ name }) => name);
  }

  /** Waits until every member votes. Returns `false` if one does not, as when it has been removed or cannot join. */
  begin(): boolean {
    const isReady = this.until(() => this.names.every((name) => this.node(name)?.voter.hasVote), TIMEOUT_MS);
    this.#members = JSON.stringify(newestMembers(this.world));
    return isReady && this.world.violation === null;
  }

  /** Reports a violation, unless a request from the storm has changed the members under the drill. */
  fail(rule: string, message: string): void {
    if (JSON.stringify(newestMembers(this.world)) === this.#members) {
      this.world.blame({ kind: "liveness", message, rule });
    }
  }

  node(name: string): ReplicatedValue | null {
    return this.world.hosts.get(name)!.node;
  }

  step(event: WorldEvent): void {
    this.driver.step(event);
  }

  until(condition: () => boolean, limitMs: number): boolean {
    return this.driver.run(() => (this.background(), condition()), limitMs);
  }

  wait(ms: number): void {
    this.until(() => false, ms);
  }

  /** Cuts a node off from its peers while `script` runs. */
  isolate(node: string, script: () => void): void {
    const links = this.names.flatMap((peer) => [{ from: peer, to: node }, { from: node, to: peer }]);
    for (const link of links) this.step({ kind: "cut", ...link });
    script();
    for (const link of links) this.step({ kind: "mend", ...link });
  }

  /** Call this for each datagram that is sent. */
  observe({ content }: Datagram): void {
    if (content.kind !== "responses") return;
    for (const response of content.responses) this.#responses.set(response.requestId, response);
  }

  /** Sends a request, and returns a function that looks for its response. */
  send(node: string, request: Unnamed): () => ClientResponse | undefined {
    const requestId = `+drill${++this.#requests}`;
    this.step({ kind: "request", node, request: { ...request, requestId } as ClientRequest });
    return () => this.#responses.get(requestId);
  }

  /** Returns a request for a transaction in a new session. */
  transaction(node: string, steps: readonly Step[]): Unnamed {
    const session: Update["session"] = [this.node(node)?.instanceNumber ?? 0, `drill${this.#requests + 1}`, 1];
    return { operation: "propose", update: { value: null, steps, session }, timeoutMs: TIMEOUT_MS };
  }

  /** Asks a node until it gives a final outcome, and follows redirects. Returns `null` on timeout. */
  decide(first: string, requestFor: (node: string) => Unnamed): ProposedResult | null {
    const endMs = this.world.nowMs + TIMEOUT_MS;
    for (let node = first; this.world.nowMs < endMs && this.world.violation === null;) {
      const responseOf = this.send(node, requestFor(node));
      this.until(() => responseOf() !== undefined, endMs - this.world.nowMs);
      const response = responseOf();
      if (response?.result === "proposed" && response.outcome !== "unknown") return response;
      if (node !== first || response?.result !== "redirected") this.wait(RETRY_MS);
      node = response?.result === "redirected" ? response.master : first;
    }
    return null;
  }

  transact(first: string, ...steps: Step[]): ProposedResult | null {
    return this.decide(first, (node) => this.transaction(node, steps));
  }
}
