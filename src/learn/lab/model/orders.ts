// Follows each value that the student has told a node, until it is chosen or can no longer be.
import type { Input } from "../../../node/ports.ts";
import type { Entry, EntryDraft } from "../../../store/entry.ts";
import { itemsOf } from "../../../store/entry_text.ts";
import type { SessionTag } from "../../../store/operations.ts";
import type { TrueChain } from "../../../sim/checkers/true_chain.ts";
import type { SimClient } from "../../../sim/world/client.ts";
import { Host } from "../../../sim/world/host.ts";
import type { World } from "../../../sim/world/world.ts";
import type { Flight, Order } from "./moment.ts";

/** What has been observed of an order. */
interface Trail {
  readonly value: string;
  readonly told: string;
  readonly client: SimClient;
  /** The position in the client's history. */
  readonly call: number;
  /** The node at which the client's request has arrived last. */
  at: string;
  /** The hosts that have the request or a forwarded copy, but have not read it yet. */
  inboxes: Host[];
  /** Identifies the update in queues and entries, where values may repeat. */
  session?: SessionTag;
  /** Whether a running node has had the request. */
  isReceived?: boolean;
  /** The latest instance in which an accept has carried the value. Its votes outlive the request. */
  sentIn?: number;
  chosenIn?: number;
  /** Why the request is gone. */
  cause?: string;
}

type Fate = Pick<Order, "outcome" | "reason">;

export class Orders {
  /** The orders, the oldest first. Moments share the list, so a change replaces it. */
  all: readonly Order[] = [];
  /** The orders that are not chosen, by their position in `all`. */
  #trails = new Map<number, Trail>();

  constructor(readonly chain: TrueChain) {}

  /** Returns a class of hosts that report each request, because a redirect to the master is no event of a run. */
  observing(Base: typeof Host = Host): typeof Host {
    const arrived = (host: Host, input: Input) => this.#arrived(host, input);
    return class extends Base {
      override push(...inputs: Input[]): void {
        for (const input of inputs) arrived(this, input);
        super.push(...inputs);
      }
    };
  }

  /** Call this just before the client sends the value to the node `told`. */
  add(value: string, told: string, client: SimClient): void {
    this.#trails.set(this.all.length, { value, told, client, call: client.calls, at: told, inboxes: [] });
    this.all = [...this.all, { value, told, outcome: "waiting", reason: "" }];
  }

  decided(instanceNumber: number, entry: Entry): void {
    for (const trail of this.#trails.values()) if (carries(entry, trail)) trail.chosenIn = instanceNumber;
  }

  /** Call this after each event. */
  update(world: World, flights: readonly Flight[]): void {
    for (const [index, trail] of this.#trails) {
      const { outcome, reason } = chosenFate(trail) ?? this.#otherFate(trail, world, flights);
      if (outcome === "chosen") this.#trails.delete(index);
      const old = this.all[index]!;
      if (outcome !== old.outcome || reason !== old.reason) {
        this.all = this.all.with(index, { ...old, outcome, reason });
      }
    }
  }

  #arrived(host: Host, input: Input): void {
    const trails = [...this.#trails.values()];
    if (input.kind === "message" && input.message.type === "forward") {
      for (const trail of trails) if (carries(input.message, trail)) trail.inboxes.push(host);
    }
    if (input.kind !== "request") return;
    const trail = trails.findLast(({ client }) => client.address === input.from);
    if (trail === undefined) return;
    trail.at = host.name;
    trail.isReceived = host.up;
    trail.inboxes.push(host);
    if (input.request.operation === "propose") trail.session = input.request.update.session!;
  }

  #otherFate(trail: Trail, { hosts }: World, flights: readonly Flight[]): Fate {
    const { at, session } = trail;
    const host = hosts.get(at)!;
    const nodes = [...hosts.values()].flatMap(({ node }) => node ?? []);
    const proposers = nodes.filter(({ paxos }) => carries(paxos.proposer.proposedValue, trail));
    for (const { paxos, instanceNumber } of nodes) {
      if (carries(paxos.proposer.accept?.value, trail)) trail.sentIn = Math.max(trail.sentIn ?? 0, instanceNumber);
    }
    const openIn = Math.max(trail.sentIn ?? -1, ...proposers.map(({ instanceNumber }) => instanceNumber));
    const isOpen = openIn >= 0 && !this.chain.decisions.has(openIn);
    const holders = nodes.filter(({ replication }) => session && replication.proposals.has({ session }));
    trail.inboxes = trail.inboxes.filter(({ up, paused, isWriting }) => up && (paused || isWriting));
    const isForwarded = flights.some(({ message }) => message?.type === "forward" && carries(message, trail));
    if (trail.inboxes.length > 0 || isForwarded || holders.length > 0) {
      const where = isOpen ? `for a majority in @${openIn}` : `at ${at}${delayAt(host)}`;
      return { outcome: "waiting", reason: `${where}.${redirectOf(trail)}` };
    }
    const cause = trail.cause ??= causeOfLoss(trail, host);
    if (isOpen) return { outcome: "unknown", reason: `${cause} It may still be chosen in @${openIn}.` };
    return { outcome: "not chosen", reason: openIn < 0 ? cause : `${cause} @${openIn} chose something else.` };
  }
}

function carries(entry: EntryDraft | null | undefined, { session }: Trail): boolean {
  return itemsOf(entry ?? {}).some((item) => session && "session" in item && String(item.session) === String(session));
}

function chosenFate(trail: Trail): Fate | null {
  const { outcome } = trail.client.history[trail.call]!;
  // If a rule is missing, a client may get an answer that the true chain does not have.
  const instanceNumber = trail.chosenIn ?? (outcome.type === "chosen" ? outcome.instanceNumber : null);
  return instanceNumber === null ? null : { outcome: "chosen", reason: `in @${instanceNumber}.${redirectOf(trail)}` };
}

function delayAt({ paused, node }: Host): string {
  if (paused) return ", which is paused";
  return node?.membership.voter.hasVote === false ? ", which has no vote yet" : " for its turn";
}

function redirectOf({ told, at }: Trail): string {
  return told === at ? "" : ` ${told} has sent the client on to the master, ${at}.`;
}

function causeOfLoss(trail: Trail, { name, up }: Host): string {
  const cause = !trail.isReceived
    ? `${name} was off, so it never got the request.`
    : up
    ? `${name} got no majority for it in time.`
    : `${name} went off, and forgot the request.`;
  return `${redirectOf(trail)} ${cause}`.trim();
}
