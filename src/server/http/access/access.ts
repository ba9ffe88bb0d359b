import { onBehalfOf } from "../../../client/api/options.ts";
import type { Token } from "../../../system/security/token.ts";
import { isCommand, isQuery } from "../../../machine/run/call.ts";
import { MACHINE_PREFIX } from "../../../machine/machine_keys.ts";
import type { Command } from "../../../store/state_machine.ts";
import type { Step } from "../../../store/steps.ts";
import { hasMachine, type Target } from "../node_view.ts";
import type { RequestTarget } from "../request_target.ts";
import { type HttpRequest, type Requester, RequestError } from "../requests.ts";
import { type HttpResponse, TRY_AGAIN } from "../responses.ts";
import { MAX_WAIT_MS, type Release } from "../pool.ts";
import { NotSent } from "./token_limits.ts";
import { OTHERS } from "../shares.ts";
import type { StoreOptions } from "../store.ts";
import { audited, type AuditedStep, type AuditRecord } from "./audit.ts";
import {
  covers,
  describeRights,
  describeTarget,
  EVERY_KEY,
  keyOfCall,
  keysOfCalls,
  type LeaseStep,
  missingLease,
  namesLease,
  type Right,
  STAND_IN,
  withOwner,
} from "./rights.ts";
import type { Gate } from "./gate.ts";
import { type LeaseViewer, mayUse, readLease, viewerFor } from "./leases.ts";
import { pauseOptions } from "./paused_calls.ts";

export type Route = (access: Access, request: HttpRequest, url: RequestTarget) => HttpResponse | Promise<HttpResponse>;

/** What is known of a request when it arrives. */
export interface Caller extends Pick<AuditRecord, "from" | "path"> {
  /** The token as it was sent. */
  readonly secret: string | null;
  /**
   * Whether the request may have been queued while this process was paused. Such a write is refused, as it could
   * overwrite a later one.
   */
  readonly mayBeStale: boolean;
  /** Called for such a refusal. */
  readonly onStale?: () => void;
  readonly requester?: Requester;
}

interface Written {
  readonly outcome: "chosen" | "not_chosen" | "unknown" | "redirected";
  readonly reason?: string | null;
  readonly update?: string;
  readonly revision?: number | undefined;
}

const NO_TARGETS: readonly Target[] = [];

/**
 * The rights of one request. A route gets the store only by saying what it wants there, and each such method throws a
 * `RequestError` unless the caller may do that.
 */
export class Access {
  /** Whether the request's writes use the caller's own session, and so need no session of the node's client. */
  bringsSession = false;
  readonly #gate: Gate;
  readonly #caller: Caller;
  #token: Token | null = null;
  #generation = -1;
  /** The name under which the request began, for the log. */
  #name: string | null = null;
  /**
   * The keys and prefixes that this request has been allowed to read. They are checked again when the tokens change.
   */
  #reads: readonly Target[] = NO_TARGETS;
  /** The steps of the write that has been sent. */
  #sent: readonly Step[] | null = null;
  #endTurn: Release | undefined;
  /**
   * The first refusal of this request. All later checks throw it too, so that nothing is written after the client was
   * refused.
   */
  #refusal: RequestError | null = null;

  constructor(gate: Gate, caller: Caller) {
    this.#gate = gate;
    this.#caller = caller;
  }

  /**
   * Returns the caller's token with its current rights, or throws. Routes that only monitor the node need no other
   * check.
   */
  authenticate(): Token {
    if (this.#refusal !== null) throw this.#refusal;
    if (this.#generation !== this.#gate.generation) {
      this.#token = this.#gate.identify(this.#caller.secret);
      this.#generation = this.#gate.generation;
      this.#name ??= this.#token?.name ?? null;
    }
    return this.#token ?? this.#refuse(this.#gate.refusalOf(this.#caller.secret));
  }

  /** The user whose share of the node's resources this request counts towards. */
  get user(): string {
    return this.authenticate().name ?? OTHERS;
  }

  /** The options for a command or query, which the client repeats while it awaits a deploy. */
  get callOptions(): object {
    const pauses = pauseOptions(() => this.#requireAgain(), this.#caller.requester, this.#endTurn);
    return { ...onBehalfOf(this.chargedToken), ...pauses };
  }

  /** The token to which the nodes should charge the time of a command or query. */
  get chargedToken(): string | undefined {
    const { node } = this.#gate.store;
    return this.#name !== null && hasMachine(node) ? this.#name : undefined;
  }

  /** Grants access to facts about the cluster, and to leases that `viewer` filters. */
  cluster(): StoreOptions {
    const { closedBecause, store } = this.#gate;
    if (closedBecause !== null) this.#refuse(new RequestError(closedBecause, 403));
    this.authenticate();
    return store;
  }

  /**
   * Returns whether the caller has the right, without refusing the request. Use it to leave out what the caller may not
   * read.
   */
  may(right: Right, target: Target): boolean {
    const token = this.authenticate();
    if (this.#gate.closedBecause !== null) return false;
    return covers(token, right, target);
  }

  /** Whether the caller lacks the token that the cluster requires. It refuses nobody, because the metrics need none. */
  get isAnonymous(): boolean {
    return this.#gate.identify(this.#caller.secret) === null;
  }

  /** Returns a filter for the names of calls. */
  get visibleCalls(): (kind: "commands" | "queries", name: string) => boolean {
    if (this.#gate.rules.tokens === undefined) return () => true;
    if (this.isAnonymous) return () => false;
    return (kind, name) => this.may("read", { key: keyOfCall(kind, name) ?? MACHINE_PREFIX });
  }

  /**
   * Returns a filter for leases. It is fixed to the caller's present rights, because other requests may share its
   * result.
   */
  viewer(): LeaseViewer {
    const token = this.authenticate();
    if (this.may("read", EVERY_KEY)) return { id: "", shown: (leases) => leases };
    return viewerFor(token, this.#gate.store);
  }

  read(...targets: readonly Target[]): StoreOptions {
    const store = this.cluster();
    for (const target of targets) this.#require("read", target);
    this.#reads = this.#reads.length === 0 ? targets : [...this.#reads, ...targets];
    return store;
  }

  /** Like `read`, for the protocol's `get`, whose key may be a query. */
  get(key: string): StoreOptions {
    const keys = isQuery(key) && hasMachine(this.cluster().node) ? keysOfCalls("queries", key) : [key];
    return this.read(...keys.map((key) => ({ key })));
  }

  /** Like `write`, for an update without steps, which may be a command. */
  propose<T extends Written>({ key = "", value }: Command, send: (store: StoreOptions) => Promise<T>): Promise<T> {
    if (value === null) return this.write([{ op: "delete", key }], send);
    const isCall = isCommand({ key }) && hasMachine(this.cluster().node);
    const steps = (isCall ? keysOfCalls("commands", value) : [key]).map((key): Step => ({ op: "set", key, value }));
    return this.write(steps, send, isCall);
  }

  /** Refuses a write early, before its body is read. */
  expectWrite(...targets: readonly Target[]): void {
    this.cluster();
    const { write } = this.authenticate();
    for (const target of targets) this.#require("write", target);
    if (write.length === 0) this.forbid("write", describeRights(this.authenticate()), { op: "write" });
    if (this.#caller.mayBeStale) {
      this.#caller.onStale?.();
      throw new RequestError(
        "this node was paused, so the request may be stale: send it again",
        503,
        TRY_AGAIN,
      );
    }
  }

  /**
   * Checks and logs a write. `send` must write only the steps passed to it, in which each grant of a lease names the
   * caller's token.
   */
  async write<T extends Written>(
    steps: readonly Step[],
    send: (store: StoreOptions, steps: readonly Step[]) => Promise<T>,
    isCall = false,
  ): Promise<T> {
    const describe = isCall ? (step: Step): AuditedStep => ({ ...audited(step), op: "command" }) : audited;
    this.#requireKeys(steps);
    let missing: LeaseStep | null = null;
    if (!this.may("write", EVERY_KEY) && steps.some(namesLease)) {
      missing = await this.#requireLeases(steps);
      this.#requireKeys(steps);
    }
    const { name } = this.authenticate();
    // Another token could grant a missing lease before the step is applied. With an ID that nobody knows, the step is
    // sure to fail. It is still sent, because a repeated update must get the outcome of its first copy.
    const checked = steps.map((step) => step === missing ? { ...step, lease: missingLease() } : withOwner(name, step));
    const turn = this.bringsSession ? undefined : this.#gate.store.shares.writes.wait(this.user, null, 1, MAX_WAIT_MS);
    const signal = turn instanceof Promise ? this.#caller.requester?.signal : undefined;
    const endTurn = turn instanceof Promise ? await turn : turn;
    if (endTurn === null) throw new NotSent("too many writes wait at this node: try again later", 503, TRY_AGAIN);
    let written: T;
    let release: Release | null | undefined;
    try {
      if (turn instanceof Promise) this.#requireKeys(steps);
      // The client may have retried elsewhere, and this copy could overwrite a later write.
      if (signal?.aborted) throw new NotSent("the client disconnected", 503);
      // Token limits cannot be checked for a command, because its writes are unknown until it runs.
      if (!isCall) release = this.#gate.rules.limits?.admit(this.authenticate(), checked);
      this.#sent = steps;
      this.#endTurn = endTurn;
      written = await send(this.#gate.store, checked);
    } catch (error) {
      if (error instanceof NotSent) this.#log("not_chosen", steps.map(describe));
      throw error;
    } finally {
      release?.();
      endTurn?.();
    }
    if (this.#gate.rules.audit) this.#log(written.outcome, steps.map(describe), written.revision, written.update);
    return missing && written.reason
      ? { ...written, reason: written.reason.replace(STAND_IN, missing.lease) }
      : written;
  }

  /** Calls `end` if the token is removed, or loses a right that this request has used. Returns how to stop watching. */
  onRevoked(end: (refusal: RequestError) => void): () => void {
    const { reviews } = this.#gate;
    const id = {};
    const review = (): void => {
      try {
        // Do not end a request whose write has been sent: a refusal would tell the client that the write had no effect.
        if (this.#sent === null) this.#requireAgain();
      } catch (error) {
        // Looking up a token can reload the file, and so run this review within itself.
        if (reviews.delete(id)) end(error as RequestError);
      }
    };
    reviews.set(id, review);
    return () => void reviews.delete(id);
  }

  /** Refuses the request: the token "may not `what`". */
  forbid(what: string, why: string, step: AuditedStep): never {
    const who = this.#name === null ? "an HTTP client" : `token ${this.#name}`;
    // Consul's clients recognize this error by the words "Permission denied".
    return this.#refuse(new RequestError(`Permission denied: ${who} may not ${what}; ${why}`, 403), [step]);
  }

  #require(right: Right, { key, prefix }: Target): void {
    const target = prefix ? { key, prefix } : { key };
    if (this.may(right, target)) return;
    const why = describeRights(this.authenticate());
    const advice = key === "" ? `, so name such a ${prefix ? "prefix" : "key"}` : "";
    this.forbid(`${right} ${describeTarget(target)}`, why + advice, { op: right, ...target });
  }

  #requireAgain(): void {
    this.authenticate();
    for (const target of this.#reads) this.#require("read", target);
    if (this.#sent !== null) this.#requireKeys(this.#sent);
  }

  #requireKeys(steps: readonly Step[]): void {
    this.cluster();
    for (const step of steps) {
      // A check without conditions is only a placeholder.
      if (!("key" in step) || (step.op === "check" && step.key === "" && Object.keys(step).length === 2)) continue;
      if (step.op === "check") this.#require("read", step);
      else this.expectWrite(step);
    }
    this.expectWrite();
  }

  /**
   * Checks that the caller may use each step's lease. Stops at the first step whose lease does not exist, and returns
   * that step.
   */
  async #requireLeases(steps: readonly Step[]): Promise<LeaseStep | null> {
    const { store } = this.#gate;
    const granted = new Set<string>();
    for (const step of steps.filter(namesLease)) {
      // A lease that this transaction grants needs no check: if its ID is taken, the transaction fails at the grant.
      if (step.op === "grant") granted.add(step.lease);
      if (granted.has(step.lease)) continue;
      const lease = store.node.state.store.lease(step.lease) ?? await readLease(store, step.lease);
      if (lease === undefined) return step;
      const use = step.op === "set" ? "attach keys to" : step.op === "renew" ? "renew" : "end";
      if (mayUse(this.authenticate(), use, lease, store)) continue;
      this.forbid(`${use} lease ${lease.id}`, "it has not granted that lease", audited(step));
    }
    return null;
  }

  #refuse(refusal: RequestError, steps: readonly AuditedStep[] = []): never {
    this.#log(refusal.status === 401 ? "unauthorized" : "forbidden", steps);
    throw this.#refusal = refusal;
  }

  #log(
    outcome: AuditRecord["outcome"],
    steps: readonly AuditedStep[],
    revision: number | null = null,
    update?: string,
  ): void {
    const { from, path } = this.#caller;
    this.#gate.rules.audit?.({ token: this.#name, from, outcome, revision, path, steps, ...(update && { update }) });
  }
}
