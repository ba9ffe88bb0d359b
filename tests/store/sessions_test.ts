import type { ClientUpdate } from "../../src/protocol/requests.ts";
import { MAX_SESSION_BYTES, MAX_SESSIONS, utf8Bytes } from "../../src/store/limits.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { copy } from "../paxos/instance/ids.ts";
import type { ChainState } from "../../src/store/chain_state.ts";
import { emptyState } from "../support/states.ts";
import { entryOf } from "../support/operations.ts";

function update(value: string, sequence: number, openedAt = 0, id = "s"): ClientUpdate {
  return { value, session: [openedAt, id, sequence] };
}

/**
 * Applies an update and returns `applied N`, `rejected N` or `expired`, where N is the instance that first processed
 * it.
 */
function apply(state: ChainState, instanceNumber: number, update: ClientUpdate): string {
  const result = state.apply(entryOf(update), instanceNumber)[0]!;
  if (result.kind === "unknown") return "expired";
  return `${result.kind === "applied" ? "applied" : "rejected"} ${result.instanceNumber}`;
}

Deno.test("an update chosen in several instances is applied once (C1)", () => {
  const state = emptyState();
  assertEquals(apply(state, 1, update("x", 1)), "applied 1");
  assertEquals(apply(state, 2, update("y", 1, 0, "other")), "applied 2");
  assertEquals(apply(state, 3, update("x", 1)), "applied 1", "the cached result");
  assertEquals(state.store.read(""), "y");
});

Deno.test("a retry of a failed conditional update fails even if the condition now holds (C2)", () => {
  const state = emptyState();
  const conditional = { ...update("x", 1), expect: "right" };
  assertEquals(apply(state, 1, conditional), "rejected 1");
  apply(state, 2, update("right", 1, 0, "other"));
  assertEquals(apply(state, 3, conditional), "rejected 1");
});

Deno.test("an update with an outdated sequence number is reported as expired", () => {
  const state = emptyState();
  apply(state, 1, update("x", 5));
  assertEquals(apply(state, 2, update("late", 4)), "expired");
  assertEquals(apply(state, 2, update("y", 9)), "applied 2", "a sequence may have gaps");
});

Deno.test("an unknown session is admitted only if it was opened after the watermark and not in the future", () => {
  for (const [openedAt, result] of [[3, "expired"], [4, "applied 6"], [6, "applied 6"], [7, "expired"]] as const) {
    const state = emptyState();
    state.restore({ ...state.save(), watermark: 3 });
    assertEquals(apply(state, 6, update("x", 1, openedAt)), result, `opened at ${openedAt}`);
  }
});

Deno.test("the least recently used session is evicted, and the watermark blocks its retries", () => {
  const state = emptyState({ maxSessions: 2 });
  apply(state, 1, update("a", 1, 0, "a"));
  apply(state, 2, update("b", 1, 0, "b"));
  apply(state, 3, update("a", 2, 0, "a"));
  apply(state, 4, update("c", 1, 4, "c"));
  assertEquals(state.save().watermark, 2);
  assertEquals(apply(state, 5, update("b", 1, 0, "b")), "expired");
  assertEquals(apply(state, 5, update("a", 3, 0, "a")), "applied 5");
});

Deno.test("the session table keeps 512 idle sessions", () => {
  const state = emptyState();
  for (let i = 0; i < 600; i++) apply(state, 10_000 + i, update("x", 1, 10_000 + i, `1a2b3c4d${i}`));
  state.apply({ idleUpTo: 10_600 }, 10_600);
  assertEquals(state.save().sessions.length, 512);
});

Deno.test("idle sessions stay within their byte limit with escaped or multibyte IDs", () => {
  for (const character of ["s", "\u0001", "\u20ac"]) {
    const state = emptyState();
    for (let i = 0; i < MAX_SESSIONS + 100; i++) {
      apply(state, 2 ** 51 + i, update("", 2 ** 52, 2 ** 51 + i, `${character.repeat(12)}${i}`));
    }
    state.sessions.forget(2 ** 52);
    const text = JSON.stringify(state.sessions.saveTable().sessions);
    assert(new TextEncoder().encode(text).length <= MAX_SESSION_BYTES, character);
  }
});

Deno.test("an update that exceeds the quota is rolled back", () => {
  const state = emptyState({ quota: 30_000 });
  const large = "x".repeat(15_000);
  apply(state, 1, { ...update(large, 1), key: "a" });
  const before = copy(state.save());
  const restored = emptyState();
  restored.restore(before);
  for (const node of [state, restored]) {
    const [result] = node.apply(entryOf({ ...update(large, 2), key: "b" }), 2);
    assert(result?.kind === "refused");
    assertEquals(node.save().machine, before.machine);
    assertStringIncludes(result.text, "is the limit");
  }
  assertEquals(apply(state, 3, { ...update("short", 3), key: "b" }), "applied 3");
});

Deno.test("only the updates in a batch that exceed the quota are rejected", () => {
  const state = emptyState({ quota: 30_000 });
  const large = "x".repeat(15_000);
  const updates = ["a", "b", "c"].map((key, i) => ({ ...update(i === 2 ? "short" : large, 1, 0, key), key }));
  const results = state.apply(entryOf(...updates, updates[1]!), 1);
  assertEquals(results.map(({ kind, isNew }) => [kind === "applied", isNew]), [
    [true, true],
    [false, true],
    [true, true],
    [false, false],
  ]);
  assertEquals(["a", "b", "c"].map((key) => state.store.read(key)), [large, null, "short"]);
  assertEquals(state.save().sessions.map(([, id, , , applied]) => [id, applied]), [
    ["a", true],
    ["b", false],
    ["c", true],
  ]);
});

Deno.test("on a session ID collision, the newer session replaces the older, whose updates expire", () => {
  const state = emptyState();
  assertEquals(apply(state, 3, update("x", 1, 1)), "applied 3");
  assertEquals(apply(state, 4, update("y", 1, 2)), "applied 4");
  assertEquals(apply(state, 5, update("x", 1, 1)), "expired");
});

Deno.test("sessions restored from a snapshot apply and evict exactly like the originals", () => {
  const before = emptyState({ maxSessions: 3 });
  const after = emptyState({ maxSessions: 3 });
  for (let i = 0; i < 5; i++) apply(before, i, update(`v${i}`, 1, i, `s${i}`));
  after.restore(copy(before.save()));
  for (const state of [before, after]) apply(state, 5, update("more", 2, 2, "s2"));
  for (const state of [before, after]) apply(state, 6, update("new", 1, 6, "s6"));
  assertEquals(after.save(), before.save());
});

Deno.test("saved sessions and their last use stay correct through updates, evictions and restores", () => {
  const state = emptyState();
  Object.defineProperty(state.sessions, "maxSessions", { value: 3 });
  const lastUses = new Map<string, number>();
  const saves: [saved: unknown, copied: unknown][] = [];
  for (let instance = 1; instance <= 200; instance++) {
    const id = `s${instance * instance % 17}`;
    assertEquals(apply(state, instance, update("x", 1, instance, id)), `applied ${instance}`);
    lastUses.set(id, instance);
    if (instance % 23 === 0) state.restore(copy(state.save()));
    if (instance % 13 === 0) {
      const [idle, lastUse] = [...lastUses].sort((a, b) => a[1] - b[1])[0]!;
      state.apply({ idleUpTo: lastUse }, instance);
      lastUses.delete(idle);
    }
    const saved = state.save().sessions;
    saves.push([saved, copy(saved)]);
    assertEquals(saved.map(([, id, , lastUse]) => [id, lastUse]), [...lastUses]);
    const oldest = Math.min(...lastUses.values());
    assertEquals([state.sessions.canForget(oldest - 1), state.sessions.canForget(oldest)], [false, lastUses.size > 3]);
  }
  for (const [saved, copied] of saves) assertEquals(saved, copied, "a later update changed a saved state");
});

Deno.test("a session caches 1,000 bytes of a refusal, while the first response has all of it", () => {
  for (const character of ["x", "\u20ac", "\u{1f600}"]) {
    const state = emptyState();
    const refusal = { code: "machine", text: character.repeat(4000) } as const;
    const entry = { operations: [{ kind: "rejection", session: [0, "s", 1], refusal }] } as const;
    const [first, cached] = [1, 2].flatMap((at) => state.apply(entry, at)).map((result) => Object(result).text);
    assertEquals(first, refusal.text);
    const bytes = utf8Bytes(cached);
    assert(bytes <= 1000 && bytes > 990, `${bytes} bytes`);
    assert(cached.endsWith("..."));
  }
});
