// A process of runtimes.ts. For each `Load` on standard input, it transfers money through its own node and prints the
// rate.
import process from "node:process";
import { createInterface } from "node:readline";
import type Bank from "../machine/examples/bank.ts";
import { serve } from "../torture/embedded_node.ts";

export interface Load {
  readonly accounts: readonly string[];
  readonly callers: number;
  readonly ms: number;
}

const bank = (await serve()).client.connect<typeof Bank>({ version: 1, timeoutMs: 30_000 });
const below = (limit: number) => Math.floor(Math.random() * limit);

for await (const line of createInterface(process.stdin)) {
  const { accounts, callers, ms }: Load = JSON.parse(line);
  const startMs = performance.now();
  let transfers = 0;
  await Promise.all(Array.from({ length: callers }, async () => {
    for (; performance.now() < startMs + ms; transfers++) {
      const payer = below(accounts.length);
      const from = accounts[payer]!;
      const to = accounts[(payer + 1 + below(accounts.length - 1)) % accounts.length]!;
      await bank.do("transfer", { from, to, amount: 1 + below(100) });
    }
  }));
  console.log(`rate ${1000 * transfers / (performance.now() - startMs)}`);
}
// The benchmark has ended without stopping this process.
process.exit(1);
