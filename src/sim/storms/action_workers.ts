import { Random } from "../../machine/define/random.ts";
import { type Claim, CLAIM_MS } from "../../machine/actions/worker_protocol.ts";
import type { ClientResponse } from "../../protocol/requests.ts";
import { fnv1a } from "../../common/hash.ts";
import { fromJson } from "../../common/json.ts";
import type { Span } from "../faults/fault_profile.ts";
import { NODE_TIMEOUT_MS } from "../world/client.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Planned } from "../world/events.ts";
import type { World } from "../world/world.ts";
import { type ActionSample, actionsOfAllBuilds } from "./action_samples.ts";
import type { Subject } from "./subject.ts";

const CLAIM_INTERVAL_MS = 700;
/** How long a worker stays silent. After the last, another may have its action. */
const SILENCES_MS = [5, 100, 2000, 1.2 * CLAIM_MS];
const STEPS = ["finish", "finish", "finish", "renew", "renew", "fail", "fail", "release", "crash", "cancel"] as const;
const SEND_DELAYS_MS = [0, 400, 1200];

type Schedule = (atMs: number, item: Planned) => void;

/** A replay finds its own claim by the label. That covers the argument, because a result fits no other. */
type LabelledClaim = Claim & { readonly label: string };

export function isOfWorker({ requestId }: { readonly requestId: string }): boolean {
  return requestId.startsWith("worker");
}

/** Returns `null` unless this is the answer to a worker's command. */
export function claimsIn(response: ClientResponse): LabelledClaim[] | null {
  if (!isOfWorker(response) || response.result !== "proposed" || response.outcome !== "chosen") return null;
  const { actions = [] } = fromJson<{ actions?: Claim[] }>(response.text ?? "{}");
  return actions.map((claim, index) => (
    { ...claim, label: String(fnv1a(JSON.stringify([response.requestId, index, claim.argument]))) }
  ));
}

/** Plays unreliable workers, with a random stream of their own. */
export class ActionWorkers {
  #random = new Random(0);
  #requests = 0;
  /** The requests without an outcome, by ID. */
  readonly #waiting = new Map<string, ActionSample>();

  constructor(readonly world: World, readonly actions: readonly ActionSample[], readonly schedule: Schedule) {}

  static of(world: World, subject: Subject, schedule: Schedule): ActionWorkers | null {
    const actions = actionsOfAllBuilds(subject);
    return actions.length > 0 ? new ActionWorkers(world, actions, schedule) : null;
  }

  plan(seed: number, { fromMs, stormMs }: Span): void {
    const random = this.#random = new Random(seed, 141);
    for (let atMs = fromMs; atMs < stormMs; atMs += random.wait(CLAIM_INTERVAL_MS)) {
      const action = random.pick(this.actions);
      const fields = { version: action.version, limit: 1 + random.below(3) };
      // A fork plans its own claims.
      this.schedule(atMs, () => random === this.#random && this.#send(atMs, action, "claim", fields));
    }
  }

  /** Ignores the datagram's fate, because a worker that misses its claims is like one that crashes. */
  observe({ content }: Datagram): void {
    for (const response of content.kind === "responses" ? content.responses : []) {
      const action = this.#waiting.get(response.requestId);
      const claims = claimsIn(response);
      if (action === undefined || claims === null) continue;
      this.#waiting.delete(response.requestId);
      if (claims.length > 1 && this.#random.chance(0.5)) this.#finishTogether(this.world.nowMs, action, claims);
      else for (const claim of claims) this.#work(this.world.nowMs, action, claim);
    }
  }

  #finishTogether(sinceMs: number, action: ActionSample, claims: readonly LabelledClaim[]): void {
    const atMs = sinceMs + this.#random.pick(SILENCES_MS);
    this.schedule(atMs, () => {
      const results = claims.map(({ claim, argument }) => (
        { claim, command: action.resultOf(() => this.#random.unit(), argument) }
      ));
      this.#send(atMs, action, "finish", { results }, claims.map(({ label }) => label).join());
      this.#work(atMs, action, this.#random.pick(claims));
    });
  }

  #work(sinceMs: number, action: ActionSample, given: LabelledClaim): void {
    const atMs = sinceMs + this.#random.pick(SILENCES_MS);
    this.schedule(atMs, () => {
      const random = this.#random;
      const { claim, id, argument, label } = given;
      const end = (how: object): void => this.#send(atMs, action, "finish", { results: [{ claim, ...how }] }, label);
      const step = random.pick(STEPS);
      if (step === "crash") return;
      if (step === "renew" || step === "cancel") this.#send(atMs, action, "renew", { claims: [claim] }, label);
      if (step === "finish" || step === "cancel") end({ command: action.resultOf(() => random.unit(), argument) });
      // The renewal occupies the node, so that this can share an entry with the report, before the result has run.
      if (step === "cancel") this.#sendCall(atMs, action, [".timers.cancel", { id }], label);
      if (step === "fail") end({ error: "simulated", retry: random.chance(0.9) });
      if (step === "release") end({ release: true });
      // A worker that is unsure of the outcome reports again, in a new session.
      if (step === "renew" || random.chance(0.3)) this.#work(atMs, action, given);
    });
  }

  #send(atMs: number, action: ActionSample, command: string, fields: object, label: string = ""): void {
    this.#sendCall(atMs, action, [`.actions.${command}`, { name: action.name, ...fields }], label);
  }

  #sendCall(atMs: number, action: ActionSample, call: readonly [string, object], label: string): void {
    const hosts = [...this.world.hosts.values()];
    const requestId = `worker${++this.#requests}/${label}`;
    const session = [
      Math.max(...hosts.map(({ node }) => node?.instanceNumber ?? 0)),
      `worker${this.#requests}`,
      1,
    ] as const;
    const update = { value: JSON.stringify(call), session };
    const request = { operation: "propose", requestId, update, timeoutMs: NODE_TIMEOUT_MS } as const;
    this.#waiting.set(requestId, action);
    for (const delayMs of SEND_DELAYS_MS) {
      this.schedule(atMs + delayMs, () => {
        // Calls that are sent together go to the same node.
        const { name } = hosts.find(({ node }) => node?.isMaster) ?? hosts[Math.floor(atMs + delayMs) % hosts.length]!;
        if (this.#waiting.has(requestId)) this.schedule(atMs + delayMs, { kind: "request", node: name, request });
      });
    }
  }
}
