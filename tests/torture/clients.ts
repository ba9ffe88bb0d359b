// The clients of the torture test: the library, and HTTP. Each has one operation at a time, and picks a node for each.
import type { PaxosClient } from "../../src/client/client.ts";
import type { Random } from "../../src/machine/define/random.ts";
import type { ClientOperation, RecordedOperation } from "../../src/sim/checkers/history.ts";
import { BEARER } from "../support/tokens.ts";
import { type HttpApi, outcomeOfRead, outcomeOfWrite, type Version } from "./http_apis.ts";
import { HttpConnection, type HttpRequest } from "./http_connection.ts";

/** Short enough that some outcomes are unknown. */
const TIMEOUT_MS = 700;
/** Some HTTP requests outwait the service's own timeout, so that the answers it then gives are checked too. */
export const PATIENT_MS = 6000;

/** Values above this size get the patient timeout, or none would be chosen on a slow link. */
export const LARGE_BYTES = 1000;

type Performed = Pick<RecordedOperation, "operation" | "outcome">;

/** Replaces a client's random choices for one operation. */
export interface Target {
  /** The library asks any node if it does not know this one. */
  readonly node: string;
  readonly timeoutMs: number;
}

export interface TortureClient {
  /** The interface that it uses, for the report. */
  readonly kind: string;
  /** A compare-and-set expects the last value that this client has seen. A read ignores `value`. */
  perform(type: ClientOperation["type"], key: string, value: string, target?: Target): Promise<Performed>;
  close(): void;
}

function updateOf(type: "write" | "compareAndSet", key: string, value: string, expected: string | null) {
  return type === "write" ? { type, key, value } : { type, key, value, expected };
}

export function libraryClient(client: PaxosClient, random: Random, kind = "library"): TortureClient {
  const seen = new Map<string, string | null>();
  return {
    kind,
    async perform(type, key, value, target) {
      const node = target?.node ?? random.pick(client.nodes);
      const isPinned = target === undefined ? random.chance(0.5) : client.nodes.includes(node);
      const timeoutMs = target?.timeoutMs ?? (value.length > LARGE_BYTES ? PATIENT_MS : TIMEOUT_MS);
      const options = { key, timeoutMs, ...isPinned && { node } };
      if (type === "read") {
        const operation = { type, key };
        const result = await client.get(options);
        if (result.outcome !== "value") return { operation, outcome: { type: "unknown" } };
        seen.set(key, result.value);
        return { operation, outcome: { type: "ok", value: result.value, instanceNumber: result.instanceNumber } };
      }
      const expect = seen.get(key) ?? null;
      const operation = updateOf(type, key, value, expect);
      const result = await client.propose(value, { ...options, ...type === "compareAndSet" && { expect } });
      if (result.outcome !== "chosen") return { operation, outcome: { type: result.outcome } };
      seen.set(key, value);
      return { operation, outcome: { type: "chosen", instanceNumber: result.instanceNumber } };
    },
    close: () => client.close(),
  };
}

/** A cluster without a secret ignores the token. */
function withToken(request: HttpRequest): HttpRequest {
  return { ...request, headers: { ...request.headers, ...BEARER } };
}

/** HTTP compares ETags or indexes. That is the same as comparing values, because no value is written twice. */
export function httpClient(api: HttpApi, ports: ReadonlyMap<string, number>, random: Random): TortureClient {
  const connections = new Map([...ports].map(([node, port]) => [node, new HttpConnection(port)]));
  const seen = new Map<string, Version | null>();
  return {
    kind: api.name,
    async perform(type, key, value, target) {
      const connection = connections.get(target?.node ?? random.pick([...ports.keys()]))!;
      const timeoutMs = target?.timeoutMs ??
        (value.length > LARGE_BYTES || random.chance(0.2) ? PATIENT_MS : TIMEOUT_MS);
      // Each compare-and-set needs a new read, or nearly all of them would fail.
      if (type === "read" || (type === "compareAndSet" && !seen.has(key))) {
        const operation = { type: "read", key } as const;
        const found = outcomeOfRead(api, await connection.ask(withToken(api.get(key)), timeoutMs));
        if (found === "unknown") return { operation, outcome: { type: found } };
        seen.set(key, found);
        const instanceNumber = found?.instanceNumber ?? null;
        return { operation, outcome: { type: "ok", value: found?.value ?? null, instanceNumber } };
      }
      const version = seen.get(key) ?? null;
      seen.delete(key);
      const request = api.put(key, value, type === "write" ? undefined : version);
      const outcome = outcomeOfWrite(api, await connection.ask(withToken(request), timeoutMs));
      if (outcome === "conflict" && type === "write") throw new Error(`${api.name}: a plain write failed a condition`);
      return {
        // The checker would conclude from a compare-and-set that is not chosen that its condition was false.
        operation: updateOf(outcome === "refused" ? "write" : type, key, value, version?.value ?? null),
        outcome: { type: outcome === "conflict" || outcome === "refused" ? "not_chosen" : outcome },
      };
    },
    close: () => connections.forEach((connection) => connection.close()),
  };
}
