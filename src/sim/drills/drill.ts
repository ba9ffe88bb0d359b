import type { Update } from "../../store/operations.ts";
import type { ClientRequest, ClientResponse, ProposedResult } from "../../protocol/requests.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import type { Member } from "../../store/members.ts";
import type { Step } from "../../store/steps.ts";
import { textOf } from "../checkers/true_chain.ts";
import { chainOf } from "../faults/losses.ts";
import type { Bandwidth } from "../world/bandwidth.ts";
import type { Datagram } from "../world/datagram.ts";
import type { WorldEvent } from "../world/events.ts";
import type { Host } from "../world/host.ts";
import type { World } from "../world/world.ts";

/** How long a request may take in a drill. A restarted node and an election fit in it. */
const TIMEOUT_MS = 5000;
const RETRY_MS = 100;
const SLOW_LINK_MS = 15;

type RequestWithoutId<Request = ClientRequest> = Request extends unknown ? Omit<Request, "requestId"> : never;

/** The liveness phase, as a drill uses it. */
export interface Driver {
  readonly world: World;
  /** The members, which have converged. */
  readonly hosts: readonly Host[];
  step(event: WorldEvent): void;
  schedule(event: WorldEvent, delayMs: number): void;
  /** Returns whether the condition came to hold in time. */
  runUntil(condition: () => boolean, limitMs: number): boolean;
  /** Has each client write once more. */
  write(): void;
  /** Asks each client for more writes. Call the result after each event: it issues them, and says if all are done. */
  beginWrites(count: number): () => boolean;
  /** Whether all nodes vote in the same instance. */
  hasConverged(): boolean;
}

/** Ends the drills: a rule is broken, or a request from the storm has changed the members under them. */
export class Interruption extends Error {}

/**
 * Scripts one ordinary event on a cluster that has recovered from its storm. The network is reliable here, so a drill
 * can demand results and deadlines that random faults would excuse.
 */
export class Drill {
  /** The node whose links are slow, if any. */
  slowNode: string | null = null;
  /** The uplinks, if they are limited. */
  links: Bandwidth | null = null;
  /** Called after each event, to keep a load going. */
  background: () => void = () => {};
  /** Called for each datagram that is sent. */
  inspect: (datagram: Datagram) => void = () => {};
  readonly #responses = new Map<string, ClientResponse>();
  #requests = 0;
  #members: readonly Member[] | null = null;

  constructor(readonly driver: Driver) {}

  get world(): World {
    return this.driver.world;
  }

  get names(): string[] {
    return this.#members!.map(({ name }) => name);
  }

  /** Waits until every member votes. */
  begin(): void {
    this.#members ??= chainOf(this.world).latest.snapshot.members.members;
    if (!this.until(() => this.names.every((name) => this.node(name)?.membership.voter.hasVote), TIMEOUT_MS)) {
      throw new Interruption();
    }
  }

  fail(rule: string, message: string): void {
    this.world.blame({ kind: "liveness", message, rule });
  }

  node(name: string): ReplicatedValue | null {
    return this.world.hosts.get(name)!.node;
  }

  step(event: WorldEvent): void {
    this.driver.step(event);
  }

  until(condition: () => boolean, limitMs: number): boolean {
    const holds = this.driver.runUntil(() => (this.background(), condition()), limitMs);
    const { members } = chainOf(this.world).latest.snapshot.members;
    if (this.world.violation !== null || textOf(members) !== textOf(this.#members!)) throw new Interruption();
    return holds;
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
  observe(datagram: Datagram): void {
    const { content } = datagram;
    this.inspect(datagram);
    if (content.kind !== "responses") return;
    for (const response of content.responses) this.#responses.set(response.requestId, response);
  }

  /** Returns the extra delay of a datagram; `null` if it is lost. */
  delayMs(datagram: Datagram): number | null {
    if (this.links !== null) return this.links.delayOf(datagram, this.world.nowMs);
    return datagram.from === this.slowNode || datagram.to === this.slowNode ? SLOW_LINK_MS : 0;
  }

  /** Sends a request, and returns a function that looks for its response. */
  send(node: string, request: RequestWithoutId): () => ClientResponse | undefined {
    const requestId = `+drill${++this.#requests}`;
    this.step({ kind: "request", node, request: { ...request, requestId } as ClientRequest });
    return () => this.#responses.get(requestId);
  }

  /** Returns a request for a transaction in a new session. */
  transaction(node: string, steps: readonly Step[]): RequestWithoutId {
    const session: Update["session"] = [this.node(node)?.instanceNumber ?? 0, `drill${this.#requests + 1}`, 1];
    return { operation: "propose", update: { value: null, steps, session }, timeoutMs: TIMEOUT_MS };
  }

  /** Asks a node until it gives a final outcome, and follows redirects. Returns `null` on timeout. */
  decide(first: string, requestFor: (node: string) => RequestWithoutId): ProposedResult | null {
    const endMs = this.world.nowMs + TIMEOUT_MS;
    for (let node = first; this.world.nowMs < endMs;) {
      const responseOf = this.send(node, requestFor(node));
      // A redirect may name a master that has been removed and exits. A client would then try another node.
      this.until(() => responseOf() !== undefined || this.node(node) === null, endMs - this.world.nowMs);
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
