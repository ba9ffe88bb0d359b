// Fuzzes the codec and running nodes with random and mutated datagrams. No node may crash, lower its promise or its
// instance, or answer an unauthenticated sender. Exits with code 1 on a violation:
//
//   deno task fault fuzz [CODEC DATAGRAMS] [NODE DATAGRAMS] [SEED]
import { fuzzCodec } from "./codec.ts";
import { fuzzNode } from "./live_node.ts";

const codecCount = Number(Deno.args[0] ?? 10_000_000);
const nodeCount = Number(Deno.args[1] ?? 1_000_000);
const seed = Number(Deno.args[2] ?? Math.floor(Math.random() * 2 ** 31));
console.log(`seed ${seed}: deno task fault fuzz ${codecCount} ${nodeCount} ${seed}`);
const codec = fuzzCodec(seed, codecCount);
console.log(`codec: ${JSON.stringify(codec)}`);
const half = Math.ceil(nodeCount / 2);
const unauthenticated = await fuzzNode(seed, half, true);
console.log(`node with a secret that the sender lacks: ${JSON.stringify(unauthenticated)}`);
const peers = await fuzzNode(seed, half, false);
console.log(`node without a secret: ${JSON.stringify(peers)}`);
const failures = [codec, unauthenticated, peers].flatMap(({ violations }) => violations);
Deno.exit(failures.length === 0 ? 0 : 1);
