// What a commit and a catch-up cost one node as the store grows, with the size limit lifted. It uses a real disk, but no network.
import { PlainNode } from "../../src/mod.ts";
import { DEFAULT_SETTINGS } from "../../src/node/ports.ts";
import { NEWEST_VERSION, rulesOf } from "../../src/state/rules.ts";
import { bootstrappedStates } from "../../src/sim/world/bootstrap.ts";
import { StateStore } from "../../src/storage/state_store.ts";
import { decodeDatagram, encodePeerMessage } from "../../src/wire/datagram.ts";
import type { Table } from "./table.ts";

const COMMITS = 3000;
const OWNER = { name: "A", cluster: "bench" };
const ROW_BYTES = 120;

function createNode(rows: number): PlainNode {
  const env = { now: () => 0, random: Math.random };
  const node = new PlainNode({ name: "A", founders: new Map([["A", "A"]]), env, settings: DEFAULT_SETTINGS });
  const state = bootstrappedStates(["A"], undefined, NEWEST_VERSION).get("A")!;
  const machine = Array.from({ length: rows }, (_, row) => [`key/${100_000 + row}`, "x".repeat(100), 0]);
  node.restore({ ...state, snapshot: { ...state.snapshot, machine } });
  return node;
}

function meanMs(count: number, run: (index: number) => void): number {
  const startMs = performance.now();
  for (let index = 0; index < count; index++) run(index);
  return (performance.now() - startMs) / count;
}

function measure(store: StateStore, bytes: number): number[] {
  const node = createNode(bytes / ROW_BYTES);
  store.saveState(node.save(), OWNER);
  const commit = meanMs(COMMITS, (index) => {
    node.learn({ updates: [{ key: "hot", value: String(index).padEnd(100), session: [0, "bench", index + 1] }] });
    node.out.take();
    store.saveState(node.save(), OWNER);
  });
  if (Number(node.state.read("hot")) !== COMMITS - 1) throw new Error("the writes were not applied");
  const fileBytes = Deno.statSync(store.path).size;
  const verify = meanMs(5, () => store.verify());

  const empty = createNode(0);
  store.saveState(empty.save(), OWNER);
  const catchUp = meanMs(1, () => {
    const { instanceNumber, snapshot } = node.save();
    const message = { type: "snapshot", instanceNumber, snapshot, lease: "none", answers: null } as const;
    const datagram = decodeDatagram(encodePeerMessage(message, { cluster: "bench", from: "B", leaseWindowMs: 0 }));
    if (datagram.kind !== "peer" || datagram.message.type !== "snapshot") throw new Error("the snapshot was refused");
    empty.catchUp("B", datagram.message);
    store.saveState(empty.save(), OWNER);
  });
  return [bytes / 1000, commit, catchUp, verify, fileBytes / 1000];
}

/** Lifts the size limit in this process, and returns one row per size. */
export function measureLargeStates(): Table {
  Object.assign(rulesOf(NEWEST_VERSION), { maxStateBytes: Infinity });
  const directory = Deno.makeTempDirSync();
  const store = StateStore.open(`${directory}/A.json`);
  try {
    // The first row is a warm-up.
    const [, ...rows] = [0, 0, 250_000, 3_000_000].map((bytes) => measure(store, bytes));
    return [["Stored, kB", "Commit, ms", "Catch-up, ms", "File check, ms", "File, kB"], ...rows];
  } finally {
    store.close();
    Deno.removeSync(directory, { recursive: true });
  }
}
