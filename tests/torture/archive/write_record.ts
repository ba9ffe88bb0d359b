// The clients' own record of when each write began and was acknowledged. They share the nodes' clock.
import type { PaxosClient } from "../../../src/client/client.ts";

export interface RecordedWrite {
  readonly beganMs: number;
  /** `Infinity` unless the client has learned that it was chosen. */
  acknowledgedMs: number;
}

/** Each write creates an item of its own, whose value has the write's number. */
export class WriteRecord {
  readonly writes: RecordedWrite[] = [];

  /** A command needs the machine of `version_1.ts`. */
  async write(client: PaxosClient, kind: "put" | "command", timeoutMs: number): Promise<void> {
    const write = { beganMs: Date.now(), acknowledgedMs: Infinity };
    const id = this.writes.push(write) - 1;
    const { outcome } = kind === "put"
      ? await client.kv.put(`write/${id}`, JSON.stringify({ euros: id }), { timeoutMs })
      : await client.propose(JSON.stringify(["edit", [{ id, euros: id }]]), { timeoutMs });
    if (outcome === "chosen") write.acknowledgedMs = Date.now();
  }

  /**
   * Returns the writes that the values of a store must have at this time and lack, and those that they must not have.
   */
  compare(values: Iterable<string>, time: number): { missing: number[]; early: number[] } {
    const found = new Set(Array.from(values, (value) => Number(/^{"euros":(\d+)}$/.exec(value)?.[1])));
    const ids = [...this.writes.keys()];
    return {
      missing: ids.filter((id) => this.writes[id]!.acknowledgedMs < time && !found.has(id)),
      early: ids.filter((id) => this.writes[id]!.beganMs > time && found.has(id)),
    };
  }
}
