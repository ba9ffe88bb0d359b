import {
  collection,
  collectionsOf,
  each,
  type IndexKey,
  type Key,
  machine,
  migrate,
  type MigrationStep,
  Refusal,
} from "../../src/machine/machine.ts";
import { Random } from "../../src/machine/define/random.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { sampledTest } from "../permissions.ts";
import { keyOf, repair, rowsOf, runPage, takeOver } from "./rows.ts";
import type { AnyMachine } from "./machines.ts";

/** An item is its own index key, followed by a note that is not part of it. The index leaves `null` out. */
type User = { login: IndexKey | null; note?: string };
type Write = [id: Key, login?: IndexKey | null, note?: string];

function directory(unique = true, data?: MigrationStep) {
  const Directory = machine({
    name: "directory",
    collections: { users: collection<Key, User>().index("byLogin", (user) => user.login as [string], { unique }) },
    commands: {
      write({ users }, writes: Write[]) {
        for (const [id, login, note = ""] of writes) {
          if (login === undefined) users.delete(id);
          else users.set(id, { login, note });
        }
      },
      attempt({ users }, id: Key) {
        try {
          users.set(id, { login: ["ann"] });
        } catch {
          users.set(id, { login: ["guest"] });
        }
      },
    },
    versions: data ? { 2: { data, calls: {} } } : {},
  });
  return new Directory();
}

type Directory = ReturnType<typeof directory>;

/** Runs the writes in one command, and returns whether it was accepted. */
function accepts(service: Directory, ...writes: Write[]): boolean {
  try {
    service.do("write", writes);
    return true;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    assertEquals(error.data, { code: "duplicate", collection: "users", index: "byLogin" });
    return false;
  }
}

function withDuplicates(): AnyMachine {
  const old = directory(false);
  assert(accepts(old, [1, ["ann"]], [2, ["ann"]], [3, ["bob"]]));
  return old;
}

Deno.test("a unique index refuses a second item with its key, without revealing either key", () => {
  const service = directory();
  assert(accepts(service, ["first", ["ann"]]));
  const { message } = assertThrows(() => service.do("write", [["second", ["ann"]]]), Refusal);
  assertEquals(message, "another item of users has the same key in the unique index byLogin");
  assert(accepts(service, ["first", ["ann"], "edited"], ["second", ["anna"]]));
});

Deno.test("a unique index sees the earlier writes of the same command, and of the same list of commands", () => {
  const service = directory();
  assert(!accepts(service, [1, ["ann"]], [2, ["ann"]]));
  const list = [["write", [[1, ["ann"]]]], ["write", [[2, ["ann"]]]]];
  assertThrows(() => service.apply({ value: JSON.stringify(list) }, 9), Refusal);
  assertEquals(collectionsOf(service).users.count(), 0);
});

Deno.test("a key is free once its item has been deleted or changed, also in the same command", () => {
  const service = directory();
  assert(accepts(service, [1, ["ann"]]));
  assert(accepts(service, [1], [2, ["ann"]]));
  assert(accepts(service, [2, ["bob"]], [3, ["ann"]]));
  assert(!accepts(service, [2, ["ann"]], [3, ["bob"]]));
});

Deno.test("a command can catch a unique index violation and continue", () => {
  const service = directory();
  for (const id of [1, 2]) service.do("attempt", id);
  assertEquals(collectionsOf(service).users.scan(), [[1, { login: ["ann"] }], [2, { login: ["guest"] }]]);
});

Deno.test("existing duplicates in a unique index can be edited and deleted, but no new one is accepted", () => {
  const service = takeOver(directory(), withDuplicates());
  assert(accepts(service, [1, ["ann"], "edited"], [2, ["ann"], "edited"]));
  assert(!accepts(service, [3, ["ann"]]));
  assert(accepts(service, [2, ["cy"]]));
  assert(!accepts(service, [2, ["ann"]]));
  assert(accepts(service, [1], [2, ["ann"]]));
});

Deno.test("a repair cannot add a duplicate, but can edit an existing one", () => {
  const service = takeOver(directory(), withDuplicates());
  for (const id of [3, 4]) {
    assertThrows(() => repair(service, keyOf("users", id), { login: ["ann"] }), Error, "unique index byLogin");
  }
  repair(service, keyOf("users", 2), { login: ["ann"], note: "edited" });
  repair(service, keyOf("users", 4), { login: ["cy"] });
  assertEquals(collectionsOf(service).users.byLogin.count({ prefix: ["ann"] }), 2);
});

Deno.test("a repair is checked against a unique index that fails on other items", () => {
  const service = directory();
  assert(accepts(service, [1, ["ann"]]));
  const broken = [2, 3].map((id) => [keyOf("users", id), '{"login":"no list"}', 0]);
  service.restore([...service.save() as unknown[], ...broken]);
  assertThrows(() => repair(service, keyOf("users", 2), { login: ["ann"] }), Error, "unique index byLogin");
  repair(service, keyOf("users", 2), { login: ["bob"] });
  assertThrows(() => repair(service, keyOf("users", 3), { login: ["bob"] }), Error, "unique index byLogin");
});

Deno.test("an index key differs from a longer one that starts with it, and items that are left out never clash", () => {
  const service = directory();
  assert(accepts(service, ["c", ["a", "b"]], [["b", "c"], ["a"]], ["d", ["a", "b", "c"]], [1, null], [2, null]));
  for (const login of [["a"], ["a", "b"], ["a", "b", "c"]]) assert(!accepts(service, ["z", login]));
});

Deno.test("migrate throws if the data has duplicates, or if a step creates them", () => {
  const data = { version: 1, items: { users: [[1, { login: ["ann"] }], [2, { login: ["Ann"] }]] } } as const;
  migrate(directory(), data);
  const lowerCase = each("users", ({ login }: User) => ({ login: [String(login).toLowerCase()] }));
  const example = `${keyOf("users", 1)} and ${keyOf("users", 2)}`;
  assertThrows(() => migrate(directory(true, lowerCase), data), Error, `has duplicates for one key (${example})`);
});

Deno.test("during an each() migration, a unique index checks the keys of the converted items", () => {
  const old = directory();
  old.do("write", Array.from({ length: 20 }, (_, id): Write => [id, [`User${id}`], "x".repeat(20_000)]));
  const lowerCase = each("users", (user: User) => ({ ...user, login: [String(user.login).toLowerCase()] }));
  const service = takeOver(directory(true, lowerCase), old);
  runPage(service, 2);
  assert(new Map(rowsOf(service)).get(keyOf("users", 19))!.includes("User19"), "the step has finished too early");
  assert(!accepts(service, [100, ["user0"]]));
  assert(!accepts(service, [100, ["user19"]]));
  assert(accepts(service, [100, ["User19"]], [19, ["user19"], "edited"]));
});

sampledTest("a unique index refuses exactly the writes that a simple model refuses", (scale) => {
  const IDS: Key[] = ["", "a", "b", "a!", 1, ["a"], ["a", "b"], ["b", 1], [""]];
  const PARTS = ["a", "b", "", "a!", 1, 1.5, "1", true];
  for (let seed = 0; seed < scale(4, 300); seed++) {
    const random = new Random(seed, 1);
    const pick = <T>(list: readonly T[]): T => list[random.below(list.length)]!;
    const parts = [pick(PARTS), pick(PARTS)];
    const write = (): Write => {
      const length = random.below(5);
      return length === 4 ? [pick(IDS)] : [pick(IDS), length === 0 ? null : Array.from({ length }, () => pick(parts))];
    };
    let model = new Map<string, string>();
    let service = directory(false);
    for (let step = 0; step < 60; step++) {
      // The first build lets duplicates in.
      if (step === 10) service = takeOver(directory(), service);
      const writes = Array.from({ length: 1 + random.below(3) }, write);
      const next = new Map(model);
      const isValid = writes.every(([key, login]) => {
        const id = JSON.stringify(key);
        const text = JSON.stringify(login);
        const isTaken = login && next.get(id) !== text && [...next.values()].includes(text);
        if (login === undefined) next.delete(id);
        else next.set(id, text);
        return step < 10 || !isTaken;
      });
      assertEquals(accepts(service, ...writes), isValid, `seed ${seed}, step ${step}: ${JSON.stringify(writes)}`);
      if (isValid) model = next;
    }
    const items = collectionsOf(service).users.scan();
    assertEquals(new Map(items.map(([id, { login }]) => [JSON.stringify(id), JSON.stringify(login)])), model);
  }
});
