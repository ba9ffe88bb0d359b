import type { ClientRequest } from "../../../src/protocol/requests.ts";
import { DEFAULT_SIZES } from "../../../src/node/sizes.ts";
import { assert, assertEquals } from "../../assert.ts";
import type { ClusterOptions } from "../../support/virtual_cluster.ts";
import { MachineCluster, NAMES } from "../machine_cluster.ts";

export const ALL_WELL = "ABC ready, nothing fails: ";

/** A cluster with small pages, whose calls are text, so that they can have a binding. */
export class DeployCluster extends MachineCluster {
  constructor(Machine: MachineCluster["Machine"], options: ClusterOptions = {}) {
    super(Machine, { sizes: { ...DEFAULT_SIZES, pageWrites: 4 }, ...options });
  }

  get data() {
    return this.nodes[0]!.state.dataVersion!;
  }

  /** Restarts these nodes with a build, one at a time. */
  deploy(Machine: MachineCluster["Machine"], names: Iterable<string> = NAMES): void {
    this.Machine = Machine;
    for (const name of names) this.restart([name]);
  }

  /** Returns the stored values of a collection, which no read has converted. */
  stored(collection: string): unknown[] {
    this.run(200);
    const rows = this.nodes[0]!.state.store.rows.list.filter(([key]) => key.startsWith(`_machine/${collection}/`));
    return rows.map(([, value]) => JSON.parse(value));
  }

  /** Writes rows of the machine as they are. */
  putRows(rows: Readonly<Record<string, string>>): void {
    const steps = Object.entries(rows).map(([key, value]) => ({ op: "set", key, value }) as const);
    assertEquals(this.write({ value: null, steps, restores: true }).outcome, "chosen");
  }

  /** Replaces the machine's rows, as a restore does. */
  load(rows: Readonly<Record<string, string>>): void {
    const sets = Object.entries(rows).map(([key, value]) => ({ op: "set", key, value }) as const);
    const steps = [{ op: "delete", key: "_machine/", prefix: true } as const, ...sets];
    assertEquals(this.write({ value: null, steps, restores: true }).outcome, "chosen");
    this.run(3000);
  }

  backUp(): Record<string, string> {
    this.run(200);
    return Object.fromEntries(this.node("A").state.store.rows.list.filter(([key]) => key.startsWith("_machine/")));
  }

  /** Returns the answer of a command, or the code of its refusal. */
  do(value: string, first = "A", idempotencyKey?: string): unknown {
    const session = [this.node(first).instanceNumber, `d${this.trace.length}`, 1] as const;
    const update = { value, session, ...(idempotencyKey && { idempotencyKey }) };
    return this.#follow(first, (requestId) => ({ operation: "propose", update, requestId, timeoutMs: 5000 }));
  }

  /** The same for a query. */
  ask(key: string, first = "A"): unknown {
    return this.#follow(first, (requestId) => ({ operation: "get", key, local: false, requestId, timeoutMs: 5000 }));
  }

  #follow(name: string, requestOf: (requestId: string) => ClientRequest): unknown {
    for (let redirects = 0; redirects < 5; redirects++) {
      const responses = this.request(name, requestOf(`+d${this.trace.length}`));
      assert(this.runUntil(() => responses.length > 0), `node ${name} does not answer`);
      const response = responses[0]!;
      if (response.result === "value") return JSON.parse(response.value ?? "null");
      if (response.result === "proposed" && response.outcome === "chosen") return JSON.parse(response.text ?? "null");
      if (response.result !== "redirected") return Object(response).code ?? response;
      name = response.master;
    }
    throw new Error("the nodes pass the call round in a circle");
  }
}
