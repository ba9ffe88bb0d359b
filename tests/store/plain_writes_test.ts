// The direct commit of a command's writes is a shortcut, so it must leave exactly the same state as a transaction.
import { collection, machine } from "../../src/machine/machine.ts";
import { Random } from "../../src/machine/define/random.ts";
import { maintenanceCall, migrationCall } from "../../src/machine/run/maintenance_updates.ts";
import { CommandWriter } from "../../src/machine/run/commands/command_writer.ts";
import { IDEMPOTENCY_PREFIX } from "../../src/machine/run/commands/kept_answers.ts";
import { headerOf, programOf } from "../../src/machine/program.ts";
import { FAILED_PREFIX, TIMER_PREFIX } from "../../src/machine/machine_keys.ts";
import { dueTimer } from "../../src/machine/timers/timer_rows.ts";
import type { Output, Write } from "../../src/store/operations.ts";
import type { ClientUpdate } from "../../src/protocol/requests.ts";
import {
  COMMAND_RESERVE_BYTES,
  DEFAULT_QUOTA_BYTES,
  MAX_CHANGE_BYTES,
  MAX_KEYS,
  MAX_LEASE_BYTES,
} from "../../src/store/limits.ts";
import { revisionAt, type Step } from "../../src/store/steps.ts";
import { Store } from "../../src/store/store.ts";
import { assert, assertEquals } from "../assert.ts";
import { sampledTest } from "../permissions.ts";
import { set } from "./replica.ts";

type Call = readonly [ClientUpdate, Output?];

const Notes = machine({
  name: "notes",
  collections: { notes: collection<string, string>().index("byLength", (text) => [text.length]) },
  commands: {},
});

const COMMAND: ClientUpdate = { value: '["write"]', session: [0, "s", 1] };
const PIECES = ["", "a", '"', "\\", "\u0001", "é", "😀", "\ud800"];
const ITEMS = PIECES.map((piece, index) => `_machine/${index % 3 ? "notes" : "logs"}/k${piece}`);
const TIMERS = ["a", "b"].map((id) => `${TIMER_PREFIX}000000000000001.${id}`);
const KEYS = [...ITEMS, ...TIMERS, `${IDEMPOTENCY_PREFIX}a//key`, `${FAILED_PREFIX}000000000000001.a`];

class CountingStore extends Store {
  transactions = 0;
  directCommits = 0;
  #lastProvisional: unknown;

  override provisional(revision: number) {
    this.transactions++;
    return this.#lastProvisional = super.provisional(revision);
  }

  override commit(revision: number, changes = this.provisional(revision)): void {
    if (changes !== this.#lastProvisional) this.directCommits++;
    super.commit(revision, changes);
  }
}

/** Applies an entry, and returns all that it may have changed. */
function applyEntry(writer: CommandWriter, calls: readonly Call[], instanceNumber: number) {
  const { store, store: { contents }, keyed: { indexes } } = writer;
  const addedTimers: string[] = [];
  contents.onTimerAdded = ([key]) => addedTimers.push(key);
  indexes.finish();
  store.beginEntry();
  const outcomes = calls.map(([update, output], position) =>
    writer.apply(update, { instanceNumber, position, now: 5 }, revisionAt(instanceNumber, position), output)
  );
  store.endEntry(instanceNumber);
  return {
    outcomes,
    addedTimers,
    rows: store.rows.list,
    digest: contents.digest,
    saved: store.save(),
    history: [...store.history.since(instanceNumber)],
    wastedWeight: store.wastedWeight,
    failedTimers: contents.failedTimers,
    marks: indexes.all.flatMap((index) => index.due(Infinity).map(({ key }) => key)),
  };
}

/** Two replicas, of which `reference` uses only transactions. */
class Pair {
  readonly store = new CountingStore();
  readonly reference = new CountingStore();
  readonly limits;
  readonly #writers: CommandWriter[];
  #instanceNumber = 0;

  constructor() {
    this.limits = { quota: DEFAULT_QUOTA_BYTES };
    this.#writers = [this.store, this.reference].map((store) => {
      const header = headerOf({ name: "notes", version: 1 });
      return new CommandWriter(store, this.limits, programOf(new Notes())!, header);
    });
    // A shortage rules the direct commit out. It would also refuse new keys, so it is hidden from that check.
    const writer = this.#writers[1]!;
    const shortage = writer.shortage = { result: "", maxBytes: Infinity, maxLeaseBytes: Infinity };
    const objection = writer.objection.bind(writer);
    writer.objection = (before) => {
      writer.shortage = undefined;
      const refusal = objection(before);
      writer.shortage = shortage;
      return refusal;
    };
    this.write(COMMAND, [["_machine/logs/first", "1"]]);
  }

  apply(calls: readonly Call[]) {
    const instanceNumber = ++this.#instanceNumber;
    const [actual, expected] = this.#writers.map((writer) => applyEntry(writer, calls, instanceNumber));
    // Comparing the texts first is much faster.
    if (JSON.stringify(actual) !== JSON.stringify(expected)) assertEquals(actual, expected, `entry ${instanceNumber}`);
    assertEquals(this.reference.directCommits, 0);
    return actual!;
  }

  write(update: ClientUpdate, writes: Write[], more: Output = {}): "direct" | "transaction" | "refused" {
    const { directCommits } = this.store;
    if (!this.apply([[update, { writes, ...more }]]).outcomes[0]!.applied) return "refused";
    return this.store.directCommits > directCommits ? "direct" : "transaction";
  }

  /** Makes a table count items that it does not hold, because filling it would take seconds. */
  inflate(name: "rows" | "leases", count: number, bytes: number): void {
    for (const table of [this.store[name], this.reference[name]]) {
      const get = () => count + Reflect.get(Object.getPrototypeOf(table), "size", table);
      Object.defineProperty(table, "size", { get });
      table.finishWrites(table.bytes + bytes);
    }
  }
}

function randomCall(random: Random): Call {
  const text = () => `"${random.pick(PIECES).repeat(random.pick([1, 1, 30, 510]))}"`;
  const keys = new Set(Array.from({ length: random.below(5) }, () => random.pick(KEYS)));
  const writes = [...keys].map((key): Write => [key, random.chance(0.3) ? null : `[${text()}]`]);
  const command = { ...COMMAND, ...random.pick([{}, { token: "a" }, { token: "b" }]) };
  const timer = dueTimer(random.pick(TIMERS), '["write"]');
  const lease = random.pick(["k", "l"]);
  const steps = random.pick<Step[]>([
    [set(random.pick(ITEMS), "AA==", { flags: "9", binary: random.chance(0.5) })],
    [
      { op: "grant", lease, behavior: "release", endsWhenEmpty: random.chance(0.7) },
      set(random.pick(ITEMS), text(), { lease, acquire: random.chance(0.7) }),
    ],
    [{ op: "revoke", lease }],
  ]);
  return random.pick<Call>([
    [command, { writes }],
    [command, { writes, result: "1".repeat(random.pick([1, 2000])) }],
    [{ ...command, idempotencyKey: "key" }, { writes, ...random.pick([{ result: "1" }, { refusal: "no" }]) }],
    [timer, random.pick([{ writes }, { refusal: text() }, { refusal: "full", lacksRoom: true }])],
    [random.pick([migrationCall(1), maintenanceCall(".idempotency.expire", null)]), { writes }],
    [{ ...COMMAND, value: null, restores: true, steps }],
  ]);
}

sampledTest("random commands have the same effects with direct commits as with transactions", (scale) => {
  for (let seed = 1; seed <= scale(1, 12); seed++) {
    const random = new Random(seed);
    const pair = new Pair();
    const { store, limits } = pair;
    let marks = 0;
    for (let entry = 0; entry < 200; entry++) {
      const room = random.pick([-COMMAND_RESERVE_BYTES, 0, 500, 3000, 1e6, 1e6]);
      limits.quota = Math.max(store.bytes + room, 1000);
      marks += pair.apply(Array.from({ length: 1 + random.below(3) }, () => randomCall(random))).marks.length;
      assertEquals(store.contents.failedTimers.count, [...store.keys(FAILED_PREFIX)].length);
    }
    assert(store.directCommits > 50, `seed ${seed}: ${store.directCommits} direct commits`);
    assert(store.transactions > 100, `seed ${seed}: ${store.transactions} transactions`);
    assert(marks > 50, `seed ${seed}: ${marks} marks`);
  }
});

function assertReachesLimit(paths: readonly string[]): void {
  assertEquals([...new Set(paths)], ["direct", "transaction", "refused"]);
}

for (const [kind, update, share] of [["command", COMMAND, 1], ["page", migrationCall(1), 0.95]] as const) {
  Deno.test(`a ${kind} is refused at the same size of the store as in a transaction`, () => {
    const pair = new Pair();
    pair.limits.quota = 4000;
    // These characters take the most room in JSON.
    const paths = Array.from({ length: 70 }, (_, step) => {
      pair.write(COMMAND, [[ITEMS[0]!, null]]);
      return pair.write(update, [[ITEMS[0]!, "\u0001".repeat(550 + 2 * step)]]);
    });
    assertReachesLimit(paths);
  });

  Deno.test(`a ${kind} is refused at the same number of keys as in a transaction`, () => {
    const pairWith = (count: number) => {
      const pair = new Pair();
      pair.inflate("rows", count - pair.store.rows.size, 10 * count);
      return pair;
    };
    const writes: Write[] = [[ITEMS[0]!, "1"], [ITEMS[1]!, "1"]];
    assertEquals(pairWith(0.95 * MAX_KEYS - 2).write(update, writes), "direct");
    assertEquals(pairWith(share * MAX_KEYS - 2).write(update, [...writes, [ITEMS[2]!, null]]), "transaction");
    assertEquals(pairWith(share * MAX_KEYS - 1).write(update, writes), "refused");
  });
}

Deno.test("a command is refused at the same size of its changes as in a transaction", () => {
  const write = (fewer: number) =>
    new Pair().write(COMMAND, [[ITEMS[0]!, "\u0001".repeat(MAX_CHANGE_BYTES / 6 - fewer)]]);
  assertReachesLimit([40, 10, 0].map(write));
});

Deno.test("a long result is refused when the leases are full, although its writes would fit", () => {
  const pair = new Pair();
  pair.inflate("leases", 1, 0.75 * MAX_LEASE_BYTES - 3000);
  const write = (length: number) => pair.write(COMMAND, [[ITEMS[0]!, "1"]], { result: "1".repeat(length) });
  assertReachesLimit([1, 2000, 4000].map(write));
});
