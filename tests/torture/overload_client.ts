// An open-loop load generator, which sends requests at a fixed rate without waiting for responses:
//
//   overload_client.ts CLUSTER NODES_JSON REQUESTS_PER_SECOND SECONDS
//
// Prints the number of responses of each kind as one line of JSON.
import type { NodeAt } from "../../src/cli/bench/load.ts";
import type { ClientRequest, ClientResponse } from "../../src/protocol/requests.ts";
import { openSocket, receiveAll } from "../../src/system/net/datagram_socket.ts";
import { decodeDatagram, encodeRequests } from "../../src/protocol/wire/datagram.ts";

const TICK_MS = 5;
const VALUE = "v".repeat(200);
const NODE_TIMEOUT_MS = 2000;

const [cluster = "", nodesJson = "[]", rate, seconds] = Deno.args;
const nodes: readonly NodeAt[] = JSON.parse(nodesJson);
const socket = openSocket({ hostname: "127.0.0.1", port: 0 });
const counts: Record<string, number> = {};
let targets = nodes;
/** The latest instance seen. New sessions start here, so that nodes do not treat them as expired. */
let instanceNumber = 0;

function record(response: ClientResponse): void {
  if (response.result === "redirected") targets = nodes.filter(([name]) => name === response.master);
  if (response.result === "proposed") instanceNumber = Math.max(instanceNumber, response.instanceNumber ?? 0);
  const what = response.result !== "proposed"
    ? response.result
    : response.text === null
    ? response.outcome
    : `${response.outcome}: ${response.text.replace(/^node \w+/, "the node").replace(/ \(\d+\)/, "")}`;
  counts[what] = (counts[what] ?? 0) + 1;
}

receiveAll(socket, (bytes) => {
  const decoded = decodeDatagram(new TextDecoder().decode(bytes));
  if (decoded.kind === "responses") decoded.responses.forEach(record);
});

const run = crypto.randomUUID().slice(0, 6);
let count = 0;
const beganMs = performance.now();
for (let turn = 0; performance.now() - beganMs < Number(seconds) * 1000; turn++) {
  const [, to] = targets[turn % targets.length]!;
  const requests: ClientRequest[] = [];
  for (const due = Number(rate) * (performance.now() - beganMs) / 1000; count < due; count++) {
    const update = { value: VALUE, session: [instanceNumber, `${run}${count}`, 1] } as const;
    requests.push({ operation: "propose", requestId: `${run}.${count}`, update, timeoutMs: NODE_TIMEOUT_MS });
  }
  // A failed send counts as packet loss.
  for (const text of encodeRequests(requests, cluster)) {
    await socket.send(new TextEncoder().encode(text), to).catch(() => {});
  }
  await new Promise((resolve) => setTimeout(resolve, TICK_MS));
}
console.log(JSON.stringify({ ...counts, sent: count }));
Deno.exit(0);
