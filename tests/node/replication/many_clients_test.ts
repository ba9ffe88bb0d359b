import { MasterNode, PlainNode } from "../../../src/mod.ts";
import type { ClientUpdate } from "../../../src/protocol/requests.ts";
import { IDLE_TIMEOUT_MS, OVERLOADED_IDLE_TIMEOUT_MS } from "../../../src/node/replication/idle_sessions.ts";
import { jsonBytes, MAX_ACTIVE_SESSIONS, MAX_SESSIONS } from "../../../src/store/limits.ts";
import type { ChainState, Snapshot } from "../../../src/store/chain_state.ts";
import { DEFAULT_SIZES } from "../../../src/node/sizes.ts";
import { MAX_LINE_BYTES } from "../../../src/system/net/connection.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest, repeatedTest } from "../../permissions.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";
import { emptyState } from "../../support/states.ts";
import { entryOf } from "../../support/operations.ts";

function tally(all: readonly Answers[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const answer of all.flat()) {
    const what = answer.result === "proposed" ? answer.outcome : answer.result;
    counts[what] = (counts[what] ?? 0) + 1;
  }
  return counts;
}

/** Writes from this many clients concurrently, with sessions opened at instance 1. */
function write(cluster: VirtualCluster, clients: number, sequence: number): Record<string, number> {
  const [node = "A"] = cluster.masters;
  const told = Array.from(
    { length: clients },
    (_, i) => cluster.propose(node, "x", { session: [1, `c${i}`, sequence] }),
  );
  cluster.run(1000);
  return tally(told);
}

const sizes = ({ nodes }: VirtualCluster) => nodes.map(({ state }) => state.save().sessions.length);

function evictIdleSessions(clients: number): void {
  for (const nodeClass of [PlainNode, MasterNode]) {
    const cluster = new VirtualCluster({ nodeClass });
    cluster.run(3000);
    for (const sequence of [1, 2]) assertEquals(write(cluster, clients, sequence), { chosen: clients });
    cluster.run(IDLE_TIMEOUT_MS - 2000);
    write(cluster, 1, 3);
    assertEquals(sizes(cluster), [clients, clients, clients]);
    cluster.run(2000);
    write(cluster, 1, 4);
    assertEquals(sizes(cluster), [MAX_SESSIONS, MAX_SESSIONS, MAX_SESSIONS]);
    for (const { state } of cluster.nodes) assertEquals(state.save(), cluster.node("A").state.save());
    // Only the first client has written since. The others repeat their last write.
    const { state } = cluster.node("A");
    const rows = structuredClone(state.store.rows.list);
    const retries = write(cluster, clients, 2);
    assertEquals(retries.chosen, MAX_SESSIONS - 1);
    assertEquals(retries.unknown, clients - MAX_SESSIONS + 1);
    assertEquals(state.store.rows.list, rows, "a retry was applied again");
  }
}

longTest("of 1,000 clients, only idle ones are evicted, and no retry is applied again", () => evictIdleSessions(1000));
repeatedTest("of 5,000 clients, only idle ones are evicted, and no retry is applied", () => evictIdleSessions(5000));

longTest("a session with a pending update is never evicted", () => {
  const cluster = new VirtualCluster();
  write(cluster, 2000, 1);
  cluster.run(2 * IDLE_TIMEOUT_MS);
  assertEquals(write(cluster, 2000, 2), { chosen: 2000 });
});

longTest(
  "clients over the session limit are refused without using an instance, and admitted once others are idle",
  () => {
    const cluster = new VirtualCluster();
    const open = (requestId: string) => tally([cluster.request("B", { operation: "open", requestId })]);
    assertEquals(write(cluster, MAX_ACTIVE_SESSIONS + 50, 1), { chosen: MAX_ACTIVE_SESSIONS, not_chosen: 50 });
    assertEquals(open("early"), { refused: 1 });
    assertEquals(tally([cluster.propose("B", "x", { session: [1, "late", 1] })]), { not_chosen: 1 });
    assertEquals(write(cluster, 10, 2), { chosen: 10 });
    cluster.run(OVERLOADED_IDLE_TIMEOUT_MS);
    assertEquals(open("later"), { opened: 1 });
    const told = cluster.propose("B", "x");
    cluster.run(100);
    assertEquals(tally([told]), { chosen: 1 });
  },
);

Deno.test("an update with an early deadline is proposed before those with later ones", () => {
  const cluster = new VirtualCluster({ latencyMs: 10 });
  const large = "x".repeat(20_000);
  const patient = Array.from({ length: 40 }, () => cluster.propose("A", large));
  const urgent = cluster.propose("A", large, {}, 200);
  cluster.run(2000);
  assertEquals(tally([...patient, urgent]), { chosen: 41 });
});

longTest("an overloaded node shortens its queue so that some updates meet their deadline", () => {
  const cluster = new VirtualCluster({ latencyMs: 25, hasFlowControl: () => true });
  // The values are large enough to overload the node even after its entries have grown.
  const offer = (ticks: number) =>
    tally(
      Array.from({ length: ticks }, () => {
        cluster.run(100);
        return Array.from({ length: 500 }, () => cluster.propose("A", "x".repeat(2400), {}, 1500));
      }).flat(),
    );
  offer(35);
  assert(offer(20).chosen! > 500);
  cluster.run(2000);
  assertEquals(offer(4).unknown, undefined, "a burst finds room again");
});

Deno.test("a snapshot with a full session table and a slice fits the message size limit in base64", () => {
  const state = emptyState();
  for (const [result, sequence] of [["", 1], ["\u0001".repeat(1000), 2 ** 52]] as const) {
    for (let id = 0; id < MAX_ACTIVE_SESSIONS; id++) {
      const update: ClientUpdate = { value: "", session: [0, `${id}`, sequence] };
      if (state.sessions.screen(update, 1) === null) {
        state.sessions.record(update.session, 1, { kind: "applied", result });
      }
    }
  }
  assert(state.sessions.fullness >= 1);
  assert((jsonBytes(state.summary()) + DEFAULT_SIZES.slice + 60_000) * 4 / 3 < MAX_LINE_BYTES);
});

/** Returns a state that keeps one idle session, and admits no more than five sessions or 130 bytes. */
function withTinyTable(): ChainState {
  const state = emptyState();
  const fullness = () => {
    const { sessions } = state.sessions.saveTable();
    return Math.max(sessions.length / 5, jsonBytes(sessions) / 130);
  };
  Object.defineProperties(state.sessions, { maxSessions: { value: 1 }, fullness: { get: fullness } });
  return state;
}

/**
 * Sends copies of updates through a tiny table that drops sessions at any time. Returns which rules were broken, and
 * what was seen.
 */
function storms(restored: (state: Snapshot) => Snapshot): string[] {
  const seen = new Set<string>();
  for (let seed = 0; seed < 200; seed++) {
    const random = new Random(seed);
    const steady = withTinyTable();
    let restarted = withTinyTable();
    const sent: ClientUpdate[] = [];
    const outcomes = new Map<ClientUpdate, boolean>();
    for (let instance = 0; instance < 60; instance++) {
      const [openedAt, id] = instance > 0 && random.chance(0.5) ? random.pick(sent).session : [instance, `${instance}`];
      const session = [openedAt, id, 1 + sent.filter((update) => update.session[1] === id).length] as const;
      const renewal = { value: null, steps: [] };
      sent.push({ session, ...random.pick([{ value: "x" }, { value: "x" }, { value: "x", expect: "y" }, renewal]) });
      const updates = [random.pick(sent.slice(-8)), sent.at(-1)!];
      const idleUpTo = instance - random.pick([1, 5, 9, 99, 99, 99]);
      const entry = { ...entryOf(...updates), idleUpTo };
      steady.apply(entry, instance);
      for (const [index, { kind, isNew }] of restarted.apply(entry, instance).entries()) {
        const update = updates[index]!;
        const applied = kind === "applied";
        const expired = kind === "unknown";
        seen.add(expired ? "unknown" : applied ? "chosen" : "not chosen");
        if (applied && isNew && outcomes.get(update) === true) seen.add("applied twice");
        if (!expired && outcomes.get(update) === !applied) seen.add("outcome changed");
        if (!expired) outcomes.set(update, applied);
      }
      // A node that stays at this instance answers from its table, however late the request comes.
      for (const update of sent.slice(-8)) {
        const { kind = "unknown" } = steady.sessions.resultOf(update, instance + 1) ?? {};
        if (kind === "unknown") continue;
        if (outcomes.get(update) === (kind === "refused")) seen.add("outcome changed");
        outcomes.set(update, kind === "applied");
      }
      const text = JSON.stringify(restarted.save());
      if (text !== JSON.stringify(steady.save())) seen.add("nodes differ");
      restarted = withTinyTable();
      restarted.restore(restored(JSON.parse(text)));
    }
  }
  return [...seen].sort();
}

longTest("an update refused by a full session table is never applied after later evictions", () => {
  assertEquals(storms((state) => state), ["chosen", "not chosen", "unknown"]);
  assert(storms((state) => ({ ...state, closedUpTo: -1 })).includes("outcome changed"));
  assert(storms((state) => ({ ...state, watermark: -1 })).includes("applied twice"));
});
