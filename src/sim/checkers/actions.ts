// Checks C18 from the workers' calls and their answers, and from the names of keys. It shares no code with the nodes'
// actions, and reads neither their records nor their tokens.
import type { ClientRequest } from "../../node/protocol/requests.ts";
import type { Effect } from "../../node/replica/ports.ts";
import type { AttemptEnd, Claim } from "../../node/state/actions.ts";
import { fromJson } from "../../node/state/json.ts";
import type { Row } from "../../node/state/store/steps.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";
import type { TrueChain } from "./true_chain.ts";

export const ACTIONS_RULE = "only the current claim finishes an action, its result takes effect once, and none is lost";

const RECORD = /^_machine\/\.timers_actions\/(.+)/;
const QUEUED = /^_machine\/\.actions\/.*\/(.+)/;
const RESULT = /^_machine\/\.timers(?:_kept)?\/\d+-result-(.+)/;

type Argument = Readonly<{ claims?: string[]; results?: (AttemptEnd & { claim: string })[] }>;
type Answer = Readonly<{ actions?: Claim[]; lost?: string[] }>;

/** A crash can keep an instance from being announced, so this concludes nothing from a call that it has not seen. */
export class ActionChecker implements Checker {
  #lastInstance = -1;
  /** The workers' arguments by session, because an entry may have only their start. */
  readonly #arguments = new Map<string, Argument>();
  readonly #actionOfClaim = new Map<string, string>();
  readonly #currentClaims = new Map<string, string>();
  /** The actions that have succeeded. */
  readonly #results = new Map<string, "waiting" | "done">();

  constructor(private readonly chain: TrueChain) {}

  requested(request: ClientRequest): void {
    if (request.operation !== "propose" || !request.update.value?.startsWith('[".actions.')) return;
    this.#arguments.set(String(request.update.session), fromJson<[string, Argument]>(request.update.value)[1]);
  }

  announced(_witness: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen" || effect.instanceNumber <= this.#lastInstance) return null;
    this.#lastInstance = effect.instanceNumber;
    const [fault] = this.#faultsIn(effect);
    if (fault === undefined) return null;
    return { kind: "exactly-once", message: `in instance ${effect.instanceNumber}, ${fault}`, rule: ACTIONS_RULE };
  }

  *#faultsIn({ instanceNumber, results }: Extract<Effect, { kind: "chosen" }>): Generator<string, void> {
    let mayCancel = false;
    for (const { update, result = "{}" } of results.filter(({ applied, isNew }) => applied && isNew)) {
      const argument = this.#arguments.get(String(update.session));
      if (argument === undefined) mayCancel = true;
      else yield* this.#faultsOfCall(argument, fromJson(result));
      const id = RESULT.exec(update.timer ?? "")?.[1];
      if (id === undefined) continue;
      if (this.#results.get(id) === "done") yield `the action ${id} has a second result`;
      this.#results.set(id, "done");
    }
    const [before, after] = [0, 1].map((offset) => this.chain.before(instanceNumber + offset)?.machine as Row[]);
    if (!before || !after) return;
    for (const id of idsIn(after, RECORD).difference(idsIn(after, QUEUED))) yield `the action ${id} is in no queue`;
    for (const id of idsIn(before, RECORD, RESULT).difference(idsIn(after, RECORD, RESULT))) {
      if (this.#results.get(id) === "waiting") yield `the result of the action ${id} has vanished`;
      if (!this.#results.has(id) && !mayCancel) yield `the action ${id} has vanished`;
    }
  }

  *#faultsOfCall(
    { claims = [], results = [] }: Argument,
    { actions = [], lost = [] }: Answer,
  ): Generator<string, void> {
    for (const { id, claim } of actions) {
      if (this.#results.has(id)) yield `the action ${id} is claimed after it has finished`;
      if (this.#actionOfClaim.has(claim)) yield `two attempts of the action ${id} have the same claim`;
      this.#actionOfClaim.set(claim, id);
      this.#currentClaims.set(id, claim);
    }
    for (const claim of [...claims, ...results.map(({ claim }) => claim)]) {
      const id = this.#actionOfClaim.get(claim);
      if (id === undefined || lost.includes(claim) || this.#currentClaims.get(id) === claim) continue;
      yield `a worker ${claims.length > 0 ? "renews" : "finishes"} the action ${id} with a claim that it has lost`;
    }
    for (const { claim, command, error, release } of results.filter(({ claim }) => !lost.includes(claim))) {
      const id = this.#actionOfClaim.get(claim) ?? claim.split(".")[0]!;
      this.#currentClaims.delete(id);
      if (error === undefined && !release) this.#results.set(id, command === undefined ? "done" : "waiting");
    }
  }
}

function idsIn(rows: readonly Row[], ...patterns: RegExp[]): Set<string> {
  return new Set(patterns.flatMap((pattern) => rows.flatMap(([key]) => pattern.exec(key)?.[1] ?? [])));
}
