// A process of the benchmark, on Node.js. Its arguments are those of `paxos serve` for an embedded node, or else
// `remote CONFIG`, `postgres LOGIN` or `web PORT`. Each line of input is a call of `Callers`, and a failure ends it.
import process from "node:process";
import { createInterface } from "node:readline";
import { PaxosClient } from "@paxos/paxos/client";
import { serve } from "../../torture/embedded_node.ts";
import { Callers, type Connection } from "./callers.ts";
import { toPaxos, toPostgres, toWebServer } from "./connections.ts";

async function connect(role: string, argument: string): Promise<Connection> {
  if (role === "serve") return toPaxos((await serve()).client);
  if (role === "remote") return toPaxos(await PaxosClient.fromConfig(argument));
  return role === "postgres" ? await toPostgres(JSON.parse(argument)) : toWebServer(Number(argument));
}

const callers = new Callers(await connect(process.argv[2]!, process.argv[3]!));
for await (const line of createInterface(process.stdin)) {
  const [method, ...args]: [keyof Callers, ...unknown[]] = JSON.parse(line);
  console.log(`result ${JSON.stringify(await Reflect.apply(callers[method], callers, args) ?? null)}`);
}
// The benchmark has ended without stopping this process.
process.exit(1);
