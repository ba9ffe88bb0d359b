// The producers and workers of run.ts, as a program of the temporary project:
//
//   clients.ts CONFIGURATION JOBS NODE...
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { CallError, type Connection, PaxosClient } from "@paxos/paxos/client";
import { Ledger, type Outcome, type Totals } from "./ledger.ts";
import { Neighbours } from "./neighbours.ts";
import { FAULTS_WHILE_EMPTYING, FAULTS_WHILE_FILLING, Schedule } from "./schedule.ts";
import type { correct } from "./versions.ts";

type Queue = Connection<typeof correct>;

const CLIENTS = 8;
/** Half of the clients retry through an outage. */
const PATIENT = { timeoutMs: 120_000 };
/** The other half give up, and are left with unknown outcomes. */
const IMPATIENT = { timeoutMs: 1500 };
const VISIBILITY_MS = 3000;
const ABANDONED_SHARE = 0.02;
/** One job in this many is abandoned every time, and so must fail. */
const POISON_INTERVAL = 1000;
const STALL_MS = 600_000;

const file = process.argv[2]!;
const jobs = Number(process.argv[3]);
const nodes = process.argv.slice(4);
const clients = await Promise.all(Array.from({ length: CLIENTS }, () => PaxosClient.fromConfig(file)));
// Version 2 changes no call, so the clients stay on version 1.
const queues = clients.map((client, i) =>
  client.connect<typeof correct>({ version: 1, ...i % 2 === 0 ? PATIENT : IMPATIENT })
);
const client = clients[0]!;
const observer = queues[0]!;
const neighbours = new Neighbours(client, clients[1]!);
const ledger = new Ledger();
const { confirmed } = ledger;

function successful<Read extends { outcome: string }>(read: Read): Extract<Read, { outcome: "value" }> {
  if (read.outcome !== "value") throw new Error(`a read has failed: ${JSON.stringify(read)}`);
  return read as Extract<Read, { outcome: "value" }>;
}

/** All commands are valid, so a node may refuse one only because it is busy. */
async function unrefused<Answer>(command: Promise<Answer>): Promise<Outcome<Answer>> {
  try {
    return { outcome: "chosen", answer: await command };
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    const failure = error.cause!;
    if (failure.outcome === "not_chosen") {
      assert.equal(failure.cause, "busy", `a command was refused: ${failure.reason}`);
    }
    await sleep(100);
    return { outcome: error.kind === "unknown" ? "unknown" : "not_chosen" };
  }
}

const totals = (): Promise<Totals> => observer.ask("totals");

async function produce(queue: Queue, schedule: Schedule): Promise<void> {
  while (confirmed.added < jobs || !schedule.isOver) {
    const tasks = ledger.newTasks(await schedule.nextBatch());
    ledger.recordAdd(tasks, await unrefused(queue.do("add", tasks)));
  }
}

async function work(queue: Queue, schedule: Schedule): Promise<void> {
  const stragglers: Promise<void>[] = [];
  while (true) {
    const count = await schedule.nextBatch();
    const taken = await unrefused(queue.do("take", { count, timeoutMs: VISIBILITY_MS }));
    ledger.recordTake(count, taken);
    if (taken.outcome !== "chosen") continue;
    if (taken.answer.length === 0) {
      const { added, finished, failed } = await totals();
      if (finished + failed >= added) break;
      await sleep(100);
      continue;
    }
    const finish = async (some: typeof taken.answer) =>
      ledger.recordFinish(some, await unrefused(queue.do("finish", some.map(({ receipt }) => receipt))));
    const possible = taken.answer.filter(({ id }) => id % POISON_INTERVAL !== 0);
    await finish(possible.filter(() => Math.random() >= ABANDONED_SHARE));
    // Most of these receipts are used up by then. The others race with the next delivery.
    if (Math.random() < 0.1) stragglers.push(sleep(2 * VISIBILITY_MS * Math.random()).then(() => finish(possible)));
  }
  assert(schedule.isOver, "the queue was empty before the last fault had ended: use more jobs");
  await Promise.all(stragglers);
}

async function runPhase(role: typeof work, schedule: Schedule): Promise<void> {
  let last = schedule.progress();
  const watchdog = setInterval(() => {
    assert(schedule.progress() > last, `the queue has stalled at ${JSON.stringify(confirmed)}`);
    last = schedule.progress();
  }, STALL_MS);
  const faults = schedule.run(async () => {
    await neighbours.makeProgress();
    console.log(`  recovered, with ${confirmed.added} jobs added and ${confirmed.finished} finished`);
  });
  await Promise.all([faults, ...queues.map((queue) => role(queue, schedule))]);
  clearInterval(watchdog);
}

/** Reads a node's own copy of the machine's keys, without relying on the checksums that nodes exchange. */
async function replicaOf(node: string): Promise<{ queued: number; hash: string }> {
  // A linearizable read makes it catch up.
  successful(await client.kv.get("absent", { ...PATIENT, node }));
  const hash = createHash("sha256");
  let queued = 0;
  for await (const page of client.kv.pages("_machine/", { ...PATIENT, node, local: true })) {
    const { entries, node: answering } = successful(page);
    assert.equal(answering, node);
    hash.update(entries.map(({ key, text, revision }) => JSON.stringify([key, text, revision])).join(""));
    queued += entries.filter(({ key }) => key.startsWith("_machine/jobs/")).length;
  }
  return { queued, hash: hash.digest("hex") };
}

/** Returns the number of jobs in the queue. */
async function compareReplicas(): Promise<number> {
  const before = await totals();
  const replicas = await Promise.all(nodes.map(replicaOf));
  // An add that ended as unknown may be chosen later.
  if ((await totals()).added !== before.added) return await compareReplicas();
  for (const replica of replicas) {
    assert.deepEqual(replica, replicas[0], `replicas differ: ${JSON.stringify(replicas)}`);
  }
  console.log(`the replicas agree, and hold ${replicas[0]!.queued} jobs`);
  return replicas[0]!.queued;
}

async function recordFailedJobs(): Promise<void> {
  let page = await observer.ask("failed");
  for (; page.length > 0; page = await observer.ask("failed", page.at(-1)![0])) {
    for (const [id, task] of page) ledger.recordFailed(id, task);
  }
}

await runPhase(produce, new Schedule(FAULTS_WHILE_FILLING, () => confirmed.added / jobs));
assert(await compareReplicas() >= confirmed.added, "jobs are missing from the full queue");
await runPhase(work, new Schedule(FAULTS_WHILE_EMPTYING, () => confirmed.finished / jobs));
assert.equal(await compareReplicas(), 0, "jobs remain although the totals say that all have ended");
assert.equal(await observer.ask("migrations"), 1, "the migration has not run exactly once");
await recordFailedJobs();

const { counts, violations } = ledger.audit(await totals());
console.log(`jobs: ${JSON.stringify(counts)}`);
console.log(`commands with an unknown outcome: ${JSON.stringify(ledger.unknown)}`);
console.log(`beside the queue: ${JSON.stringify(await neighbours.end())}`);
for (const violation of violations) console.log(`violation: ${violation}`);
process.exit(violations.length === 0 ? 0 : 1);
