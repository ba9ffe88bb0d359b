import type { PaxosClient } from "../../../src/client/client.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { sleep } from "../../support/until.ts";

export const ORDERS = 20_000;
const CALL = { timeoutMs: 2000 };
const ODD_KEYS = ["", "nul\0", "\ud800", "\u{1f600}", "\uffff", "it's", "_machine", "a/../b"];

/** Makes every kind of write that a backup treats specially, and ignores the outcomes. */
export class Writers implements AsyncDisposable {
  #isStopped = false;
  readonly #loops: Promise<void>[];

  constructor(private readonly client: PaxosClient, seed: number) {
    this.#loops = Array.from({ length: 6 }, async (_, stream) => {
      const random = new Random(seed, stream);
      for (; !this.#isStopped; await sleep(random.below(20))) await this.#write(random);
    });
  }

  async #write(random: Random): Promise<unknown> {
    const { client, client: { kv } } = this;
    const key = random.chance(0.3) ? random.pick(ODD_KEYS) : `plain/${random.below(50)}`;
    const text = `${random.pick(ODD_KEYS)}${random.below(1000)}`;
    switch (random.below(8)) {
      case 0:
        return await kv.put(key, text, CALL);
      case 1:
        return await kv.txn([{
          op: "set",
          key,
          value: Uint8Array.of(0xff, random.below(256)),
          flags: `${random.below(3)}`,
        }], CALL);
      case 2:
        return await (random.chance(0.1) ? kv.delete("plain/1", { ...CALL, prefix: true }) : kv.delete(key, CALL));
      case 3:
        // A backup has this key only until it gets the lease.
        return await this.#lease(`expiring/${crypto.randomUUID()}`, "delete", random);
      case 4:
        return await this.#lease(`released/${crypto.randomUUID()}`, "release", random);
      default: {
        const edit = () => ({ id: random.below(ORDERS), euros: random.chance(0.3) ? null : random.below(100) });
        return await client.propose(JSON.stringify(["edit", Array.from({ length: 5 }, edit)]), CALL);
      }
    }
  }

  async #lease(key: string, behavior: "delete" | "release", random: Random): Promise<void> {
    const lease = crypto.randomUUID();
    const { kv } = this.client;
    const grant = { op: "grant", lease, behavior, ttlMs: 1000 + random.below(3000) } as const;
    if ((await kv.put(key, "free", CALL)).outcome !== "chosen") return;
    await kv.txn([grant, { op: "set", key, value: "held", lease }], CALL);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }
}
