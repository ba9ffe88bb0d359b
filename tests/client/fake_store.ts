// A scripted node with a small store, for client calls that make several requests.
import type { ClientRequest, ClientResult, ClientUpdate } from "../../src/protocol/requests.ts";
import { ALL_VALUES } from "../../src/store/limits.ts";
import { type KeyAttributes, revisionAt, type Row, type SetStep } from "../../src/store/steps.ts";
import { RESPONSES } from "../protocol/samples.ts";
import { type Script, withSessions } from "./virtual.ts";

type Write = Omit<ClientUpdate, "session">;

interface Item {
  readonly value: string;
  readonly instanceNumber: number;
  readonly attributes: KeyAttributes;
}

/** Of a transaction, it applies only the `set` step, with its `ifRevision`. */
export class FakeStore {
  readonly items = new Map<string, Item>();
  readonly answer: Script = withSessions((request) => this.#answer(request));
  /** The write of each instance; `null` if it was rejected. */
  readonly #applied: ({ readonly key: string; readonly value: string | null } | null)[] = [];
  readonly #results = new Map<string, ClientResult>();

  read(key: string): string | null {
    return this.items.get(key)?.value ?? null;
  }

  apply(write: Write): ClientResult {
    const instanceNumber = this.#applied.length;
    const step = write.steps?.find((step): step is SetStep => step.op === "set");
    const { key = "", value } = step ?? write;
    const text = this.#conflictOf(key, write, step?.ifRevision);
    this.#applied.push(text === null ? { key, value } : null);
    if (text !== null) return { result: "proposed", outcome: "not_chosen", instanceNumber, text, cause: "condition" };
    const attributes = { ...(step?.flags && { flags: step.flags }), ...(step?.lease && { lease: step.lease }) };
    if (value === null) this.items.delete(key);
    else this.items.set(key, { value, instanceNumber, attributes });
    return { result: "proposed", outcome: "chosen", instanceNumber, text, revision: revisionAt(instanceNumber) };
  }

  #conflictOf(key: string, { expect, expectInstance }: Write, ifRevision: number | undefined): string | null {
    const decidedBy = this.items.get(key)?.instanceNumber;
    const revision = decidedBy === undefined ? 0 : revisionAt(decidedBy);
    if (expect !== undefined && expect !== this.read(key)) return "the key has another value";
    if (expectInstance !== undefined && expectInstance !== decidedBy) return `instance ${decidedBy} decided the value`;
    return ifRevision !== undefined && ifRevision !== revision ? "the key has another revision" : null;
  }

  #answer(request: ClientRequest): ClientResult | null {
    const next = this.#applied.length;
    const position = { nodeInstanceNumber: next, read: "linearizable" } as const;
    if (request.operation === "status") return RESPONSES.status;
    if (request.operation === "propose") {
      const tag = request.update.session.join();
      if (!this.#results.has(tag)) this.#results.set(tag, this.apply(request.update));
      return this.#results.get(tag)!;
    }
    if (request.operation === "get") {
      if (request.key === ALL_VALUES) return { result: "value", value: "{}", instanceNumber: null, ...position };
      const { value = null, instanceNumber = null } = this.items.get(request.key ?? "") ?? {};
      return { result: "value", value, instanceNumber, ...position };
    }
    if (request.operation === "list") {
      const item = this.items.get(request.key);
      const rows: Row[] = item ? [[request.key, item.value, item.instanceNumber, 0, 1, item.attributes]] : [];
      return { result: "listed", rows, revision: revisionAt(next) - 1, ...position };
    }
    if (request.operation !== "watch") return null;
    const from = request.from ?? next;
    const updates = this.#applied.flatMap((write, number): [number, string | null][] =>
      number >= from && write !== null && write.key === request.key ? [[number, write.value]] : []
    );
    return updates.length === 0 ? null : { result: "updates", from, next, updates };
  }
}
