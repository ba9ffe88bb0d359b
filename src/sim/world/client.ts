import type { ClientRequest, ClientResponse, ProposedResult } from "../../protocol/requests.ts";
import type { ClientOperation, OperationOutcome, RecordedOperation } from "../checkers/history.ts";

/** The server-side timeout of a simulated request. */
export const NODE_TIMEOUT_MS = 5000;

/** Clients open new sessions often, to force evictions from the session table. */
const UPDATES_PER_SESSION = 3;

interface Pending {
  readonly operation: ClientOperation;
  readonly call: number;
  request: ClientRequest;
}

/**
 * A client that issues one request at a time and records its history. It may retry at any node, because its session
 * deduplicates updates.
 */
export class SimClient {
  #finished: RecordedOperation[] = [];
  #pending: Pending | null = null;
  #session: readonly [openedAt: number, id: string] | null = null;
  #sequence = 0;
  #lastSeen = new Map<string | undefined, string | null>();
  #requests = 0;
  #calls = 0;
  /** Nodes visited through redirects since the last call or retry. */
  #visited = new Set<string>();

  /** `number` identifies the client. */
  constructor(readonly number: number) {}

  /** The client's network address. */
  get address(): string {
    return `client${this.number}`;
  }

  /** All operations so far, including a pending one. */
  get history(): readonly RecordedOperation[] {
    if (this.#pending === null) return this.#finished;
    const { operation, call } = this.#pending;
    return [...this.#finished, { client: this.number, call, return: null, operation, outcome: { type: "unknown" } }];
  }

  /** The number of operations started. */
  get calls(): number {
    return this.#calls;
  }

  /** Whether an operation is pending. */
  get busy(): boolean {
    return this.#pending !== null;
  }

  /** The last value it has seen under this key. */
  lastSeen(key?: string): string | null {
    return this.#lastSeen.get(key) ?? null;
  }

  /** Returns a new request. An update may first need a session. */
  call(operation: ClientOperation, now: number): ClientRequest {
    this.#calls++;
    this.#visited.clear();
    const request: ClientRequest = operation.type === "read"
      ? {
        operation: "get",
        requestId: this.#newRequestId(),
        ...keyOf(operation),
        local: false,
        timeoutMs: NODE_TIMEOUT_MS,
      }
      : this.#session === null
      ? { operation: "open", requestId: this.#newRequestId() }
      : this.#update(operation, this.#session);
    this.#pending = { operation, call: now, request };
    return request;
  }

  /** Returns the current request again. */
  retry(): ClientRequest {
    this.#visited.clear();
    return this.#pending!.request;
  }

  /** Handles a response. Returns the follow-up request and its destination, if any. */
  receive(response: ClientResponse, now: number): { readonly to: string; readonly request: ClientRequest } | null {
    if (response.result === "redirected") return this.#follow(response, response.master);
    const request = this.#next(response, now);
    return request && { to: response.node, request };
  }

  /** Visits no node twice, because two nodes may each name the other as master. */
  #follow(
    { requestId, node }: ClientResponse,
    to: string,
  ): { readonly to: string; readonly request: ClientRequest } | null {
    const pending = this.#pending;
    if (pending === null || pending.request.requestId !== requestId || this.#visited.has(to)) return null;
    this.#visited.add(node).add(to);
    return { to, request: pending.request };
  }

  #next(response: ClientResponse, now: number): ClientRequest | null {
    const pending = this.#pending;
    if (pending === null || response.requestId !== pending.request.requestId) return null;
    const { operation } = pending;
    switch (response.result) {
      case "opened":
        if (operation.type === "read") return null;
        this.#session = response.session;
        this.#sequence = 0;
        return pending.request = this.#update(operation, response.session);
      case "proposed":
        this.#proposed(operation, response, now);
        return null;
      case "value":
        this.#lastSeen.set(operation.key, response.value);
        this.#finish({ type: "ok", value: response.value, instanceNumber: response.instanceNumber }, now);
        return null;
      default:
        return null;
    }
  }

  /** Gives up. The outcome remains unknown. */
  giveUp(): void {
    if (this.#pending !== null) this.#finish({ type: "unknown" }, null);
  }

  #update(
    operation: Exclude<ClientOperation, { type: "read" }>,
    [openedAt, id]: readonly [number, string],
  ): ClientRequest {
    const condition = operation.type === "compareAndSet" ? { expect: operation.expected } : {};
    const session = [openedAt, id, ++this.#sequence] as const;
    const update = { value: operation.value, session, ...keyOf(operation), ...condition };
    return { operation: "propose", requestId: this.#newRequestId(), update, timeoutMs: NODE_TIMEOUT_MS };
  }

  #proposed(operation: ClientOperation, response: ProposedResult, now: number): void {
    const { outcome, instanceNumber, code } = response;
    // In a history, "not chosen" means that a condition failed. `OutcomeChecker` judges the refusals of a full table or
    // disk, and of an unavailable state machine.
    if (outcome === "unknown" || code === "sessions_full" || code === "shortage" || code === "unavailable") {
      this.#session = null;
      return this.#finish({ type: "unknown" }, null);
    }
    if (outcome === "chosen" && operation.type !== "read") this.#lastSeen.set(operation.key, operation.value);
    if (this.#sequence >= UPDATES_PER_SESSION) this.#session = null;
    this.#finish(outcome === "chosen" ? { type: "chosen", instanceNumber } : { type: "not_chosen" }, now);
  }

  #finish(outcome: OperationOutcome, end: number | null): void {
    const { operation, call } = this.#pending!;
    this.#finished.push({ client: this.number, call, return: end, operation, outcome });
    this.#pending = null;
  }

  #newRequestId(): string {
    return `${this.number}.${++this.#requests}`;
  }
}

function keyOf({ key }: ClientOperation): { readonly key?: string } {
  return key === undefined ? {} : { key };
}
