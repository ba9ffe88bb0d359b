// Limits what each node of a torture run sends to its peers. They share an interface, so group IDs tell their packets
// apart.
import process from "node:process";
import { runOrThrow } from "../network/hosts.ts";
import { DEFAULT_QUEUE_MS, shapingCommands } from "../network/shaping.ts";
import type { Nodes } from "../support/cluster.ts";

/** Not a loopback address, to which nodes would send much larger datagrams. */
export const SHAPED_HOST = "10.77.0.1";
const IS_SHAPED = "PAXOS_SHAPED_UPLINKS";

const groupOf = (name: string) => 60_000 + name.charCodeAt(0);

/** Call this after `enterPrivateNetwork`, and before the nodes start. */
export async function limitUplinks(nodes: Nodes, megabits: number): Promise<void> {
  const names = Object.keys(nodes);
  const ports = `{ ${Object.values(nodes).map(({ port }) => port).join(", ")} }`;
  const commands = [
    `ip address add ${SHAPED_HOST}/32 dev lo`,
    ...shapingCommands("lo", names.length, megabits, DEFAULT_QUEUE_MS),
    ...names.flatMap((name, index) => [
      // The mark extends the limit to the replies that a node gets, and spares those to clients.
      `nft 'add rule ip shaping out meta skgid ${groupOf(name)} th dport ${ports} ct mark set 1'`,
      `nft 'add rule ip shaping out meta skgid ${groupOf(name)} ct mark 1 meta priority set 1:${index + 1}'`,
    ]),
  ];
  await runOrThrow("sh", "-ec", commands.join("\n"));
  Deno.env.set(IS_SHAPED, "1");
}

/** A node calls this before it opens any socket. */
export function joinUplink(name: string): void {
  if (Deno.env.has(IS_SHAPED)) process.setegid!(groupOf(name));
}
