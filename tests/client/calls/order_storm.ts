// A storm for the order of calls. The real client calls real servers without awaiting anything, while datagrams are
// lost, duplicated and delayed, nodes are cut off or killed, and calls time out.
import type { PaxosClient } from "../../../src/client/client.ts";
import { collection, machine, Refusal } from "../../../src/machine/machine.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import { Site, Violation } from "../../operator/site.ts";

const BURSTS = 14;
const KEYS = ["k/a", "k/b"];

/** Records the numbers of each connection's commands. A long answer cuts a batch short. */
export const Journal = machine({
  name: "journal",
  collections: { lines: collection<string, number[]>() },
  commands: {
    add({ lines }, { line, n, length = 0 }: { line: string; n: number; length?: number; padding?: string }) {
      if (length < 0) throw new Refusal({}, "the length is negative");
      lines.set(line, [...lines.get(line) ?? [], n]);
      return "x".repeat(length);
    },
  },
  queries: { line: ({ lines }, line: string) => lines.get(line) ?? [] },
});

export interface OrderStorm {
  readonly seed: number;
  /** Plants a bug in the client. */
  readonly plant?: (client: PaxosClient) => void;
}

/** Returns how many calls had each outcome. Throws a `Violation` if the stored order or an outcome is wrong. */
export async function runOrderStorm({ seed, plant }: OrderStorm): Promise<Record<string, number>> {
  using site = new Site({ seed, master: seed % 2 === 0, createMachine: () => new Journal() });
  return await site.run(async () => {
    await site.bootstrap();
    // On a busy host, real time would end batches early.
    const runWithin = (_: number, run: (elapsedMs: () => number) => void) => (run(() => 0), 0);
    for (const { server } of site.nodes.values()) Object.assign(server.node.options, { runWithin });
    using judge = await site.client();
    const from = Object(await judge.kv.put("start", "")).revision;
    const endEchoes = echoDatagrams(site);
    using client = await site.client();
    plant?.(client);
    const outcomes = await callUnderFaults(site, client);
    endEchoes();
    // Whatever is still on its way arrives before the check.
    await site.sleep(15_000);

    const journal = judge.connect(Journal, { timeoutMs: 60_000 });
    const applied = new Map<string, number[]>(KEYS.map((key) => [key, []]));
    for (const line of ["0", "1"]) applied.set(line, [...await journal.ask("line", line)]);
    await judge.kv.put("k/end", "", { timeoutMs: 60_000 });
    for await (const { written } of judge.kv.watch("k/", { prefix: true, from })) {
      for (const { key, text } of written) applied.get(key)?.push(parseInt(text!));
      if (written.some(({ key }) => key === "k/end")) break;
    }
    for (const [lane, numbers] of applied) check(lane, numbers, outcomes);
    const counts: Record<string, number> = {};
    for (const { outcome } of outcomes) counts[outcome] = (counts[outcome] ?? 0) + 1;
    return counts;
  });
}

/** What became of the call with the number of its position. */
type Called = Readonly<{ lanes: readonly string[]; outcome: string }>;

function check(lane: string, numbers: readonly number[], outcomes: readonly Called[]): void {
  numbers.forEach((n, at) => {
    if (at > 0 && n <= numbers[at - 1]!) throw new Violation("order", `${lane} has ${n} after ${numbers[at - 1]}`);
  });
  outcomes.forEach(({ lanes, outcome }, n) => {
    if (!lanes.includes(lane) || outcome === "unknown" || numbers.includes(n) === (outcome === "chosen")) return;
    throw new Violation("outcome", `call ${n} of ${lane} is wrongly reported as ${outcome}`);
  });
}

async function callUnderFaults(site: Site, client: PaxosClient): Promise<Called[]> {
  const { random, network } = site;
  const connections = [client.connect(Journal), client.connect(Journal)];
  const call = async (n: number, timeoutMs: number): Promise<Called> => {
    const padding = " ".repeat(random.chance(0.02) ? 70_000 : 0);
    if (random.chance(0.6)) {
      const line = random.below(2);
      const argument = { line: `${line}`, n, padding, length: random.chance(0.06) ? random.pick([-1, 900]) : 0 };
      const options = { timeoutMs, idempotencyKey: random.chance(0.2) ? `key ${n}` : null };
      const outcome = await connections[line]!.do("add", argument, options)
        .then(() => "chosen", ({ kind }) => kind === "unknown" ? kind : "not_chosen");
      return { lanes: [`${line}`], outcome };
    }
    const key = random.pick(KEYS);
    const value = `${n}${padding}`;
    if (random.chance(0.1)) {
      const steps = KEYS.map((key) => ({ op: "set", key, value } as const));
      return { lanes: KEYS, outcome: (await client.kv.txn(steps, { timeoutMs })).outcome };
    }
    const { outcome } = await random.pick([
      () => client.kv.put(key, value, { timeoutMs }),
      () => client.kv.put(key, value, { timeoutMs, ifExists: random.chance(0.8) }),
      () => client.propose(value, { key, timeoutMs }),
    ])();
    return { lanes: [key], outcome };
  };
  const calls: Promise<Called>[] = [];
  network.latencyMs = () => random.between(0.2, random.chance(0.05) ? 400 : 5);
  for (let burst = 0; burst < BURSTS; burst++) {
    const victim = site.node(random.pick(site.names));
    network.loss = random.pick([0, 0, 0.05, 0.2]);
    if (random.chance(0.2)) site.partition(...random.pick([[], [[victim]]]));
    else if (random.chance(0.1)) await site.stop(victim, "kill").then(() => site.start(victim.name));
    const timeoutMs = random.pick([60, 400, 5000, 5000]);
    for (let count = 1 + random.below(30); count > 0; count--) calls.push(call(calls.length, timeoutMs));
    await site.sleep(0, random.pick([5, 1500]));
  }
  network.loss = 0;
  site.partition();
  return await Promise.all(calls);
}

/** Sends some datagrams of the next clients a second time, much later. Returns the function that ends that. */
function echoDatagrams({ random, scheduler }: Site): () => void {
  const { listen } = platform;
  platform.listen = (address) => {
    const socket = listen(address);
    const send = socket.send.bind(socket);
    socket.send = (bytes, to) => {
      // The client hears of a failure, such as an oversized datagram, from its own attempt.
      const echo = () => void send(bytes, to).catch(() => {});
      if (random.chance(0.1)) scheduler.schedule(random.between(0, 3000), echo);
      return send(bytes, to);
    };
    return socket;
  };
  return () => platform.listen = listen;
}
