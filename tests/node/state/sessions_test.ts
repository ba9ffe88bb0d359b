import type { Update } from "../../../src/node/state/entry.ts";
import { MAX_SESSION_BYTES, MAX_SESSIONS } from "../../../src/node/state/limits.ts";
import { Values } from "../../../src/node/state/values.ts";
import { rulesOf } from "../../../src/node/state/rules.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { copy } from "../../paxos/instance/ids.ts";
import { ChainState } from "../../../src/node/apply/chain_state.ts";
import { Members } from "../../../src/node/state/members.ts";

function update(value: string, sequence: number, openedAt = 0, id = "s"): Update {
  return { value, session: [openedAt, id, sequence] };
}

/**
 * Applies an update and returns `applied N`, `rejected N` or `expired`, where N is the instance that first processed
 * it.
 */
function apply(state: ChainState, instanceNumber: number, update: Update): string {
  const result = state.applyUpdates([update], instanceNumber)[0]!;
  if (result.expired) return "expired";
  return `${result.applied ? "applied" : "rejected"} ${result.instanceNumber}`;
}

Deno.test("an update chosen in several instances is applied once (C1)", () => {
  const state = new ChainState(new Members([]));
  assertEquals(apply(state, 1, update("x", 1)), "applied 1");
  assertEquals(apply(state, 2, update("y", 1, 0, "other")), "applied 2");
  assertEquals(apply(state, 3, update("x", 1)), "applied 1", "the cached result");
  assertEquals(state.machine.read(""), "y");
});

Deno.test("a retry of a failed conditional update fails even if the condition now holds (C2)", () => {
  const state = new ChainState(new Members([]));
  const conditional = { ...update("x", 1), expect: "right" };
  assertEquals(apply(state, 1, conditional), "rejected 1");
  apply(state, 2, update("right", 1, 0, "other"));
  assertEquals(apply(state, 3, conditional), "rejected 1");
});

Deno.test("an update with an outdated sequence number is reported as expired", () => {
  const state = new ChainState(new Members([]));
  apply(state, 1, update("x", 5));
  assertEquals(apply(state, 2, update("late", 4)), "expired");
  assertEquals(apply(state, 2, update("y", 9)), "applied 2", "a sequence may have gaps");
});

Deno.test("an unknown session is admitted only if it was opened after the watermark and not in the future", () => {
  for (const [openedAt, result] of [[3, "expired"], [4, "applied 6"], [6, "applied 6"], [7, "expired"]] as const) {
    const state = new ChainState(new Members([]));
    state.restoreContent({ sessions: [], watermark: 3, machine: [] });
    assertEquals(apply(state, 6, update("x", 1, openedAt)), result, `opened at ${openedAt}`);
  }
});

Deno.test("the least recently used session is evicted, and the watermark blocks its retries", () => {
  const state = new ChainState(new Members([]), new Values(), 2);
  apply(state, 1, update("a", 1, 0, "a"));
  apply(state, 2, update("b", 1, 0, "b"));
  apply(state, 3, update("a", 2, 0, "a"));
  apply(state, 4, update("c", 1, 4, "c"));
  assertEquals(state.saveContent().watermark, 2);
  assertEquals(apply(state, 5, update("b", 1, 0, "b")), "expired");
  assertEquals(apply(state, 5, update("a", 3, 0, "a")), "applied 5");
});

Deno.test("the session table holds 512 sessions in protocol version 1", () => {
  const state = new ChainState(new Members([]));
  for (let i = 0; i < 600; i++) apply(state, 10_000 + i, update("x", 1, 10_000 + i, `1a2b3c4d${i}`));
  assertEquals(state.saveContent().sessions.length, 512);
});

Deno.test("the session table stays within its byte limit with escaped or multibyte IDs", () => {
  for (const character of ["s", "\u0001", "\u20ac"]) {
    const state = new ChainState(new Members([]));
    for (let i = 0; i < MAX_SESSIONS + 100; i++) {
      apply(state, 2 ** 51 + i, update("", 2 ** 52, 2 ** 51 + i, `${character.repeat(12)}${i}`));
    }
    const text = JSON.stringify(state.saveContent().sessions);
    assert(new TextEncoder().encode(text).length <= MAX_SESSION_BYTES, character);
  }
});

Deno.test("an update that exceeds the state size limit is rolled back", () => {
  const state = new ChainState(new Members([]));
  const large = "x".repeat(state.rules.maxStateBytes / 2);
  apply(state, 1, { ...update(large, 1), key: "a" });
  const before = copy(state.saveContent());
  const restored = new ChainState(new Members([]));
  restored.restoreContent(before);
  for (const node of [state, restored]) {
    const [result] = node.applyUpdates([{ ...update(large, 2), key: "b" }], 2);
    assertEquals([result!.applied, node.saveContent().machine], [false, before.machine]);
    assertStringIncludes(result!.result!, "is the limit");
  }
  assertEquals(apply(state, 3, { ...update("short", 3), key: "b" }), "applied 3");
});

Deno.test("only the updates in a batch that exceed the state size limit are rejected", () => {
  const state = new ChainState(new Members([]));
  const large = "x".repeat(state.rules.maxStateBytes / 2);
  const updates = ["a", "b", "c"].map((key, i) => ({ ...update(i === 2 ? "short" : large, 1, 0, key), key }));
  const results = state.applyUpdates([...updates, updates[1]!], 1);
  assertEquals(results.map(({ applied, isNew }) => [applied, isNew]), [
    [true, true],
    [false, true],
    [true, true],
    [false, false],
  ]);
  assertEquals(["a", "b", "c"].map((key) => state.machine.read(key)), [large, null, "short"]);
  assertEquals(state.saveContent().sessions.map(([, id, , , applied]) => [id, applied]), [
    ["a", true],
    ["b", false],
    ["c", true],
  ]);
});

Deno.test("on a session ID collision, the newer session replaces the older, whose updates expire", () => {
  const state = new ChainState(new Members([]));
  assertEquals(apply(state, 3, update("x", 1, 1)), "applied 3");
  assertEquals(apply(state, 4, update("y", 1, 2)), "applied 4");
  assertEquals(apply(state, 5, update("x", 1, 1)), "expired");
});

Deno.test("sessions restored from a snapshot apply and evict exactly like the originals", () => {
  const before = new ChainState(new Members([]), new Values(), 3);
  const after = new ChainState(new Members([]), new Values(), 3);
  for (let i = 0; i < 5; i++) apply(before, i, update(`v${i}`, 1, i, `s${i}`));
  after.restoreContent(copy(before.saveContent()));
  for (const state of [before, after]) apply(state, 5, update("more", 2, 2, "s2"));
  for (const state of [before, after]) apply(state, 6, update("new", 1, 6, "s6"));
  assertEquals(after.saveContent(), before.saveContent());
});

Deno.test("saved sessions and the oldest use stay right through updates, evictions and restores", () => {
  const state = new ChainState(new Members([]));
  state.rules = { ...rulesOf(3), maxSessions: 3 };
  const lastUses = new Map<string, number>();
  const saves: [saved: unknown, copied: unknown][] = [];
  for (let instance = 1; instance <= 200; instance++) {
    const id = `s${instance * instance % 17}`;
    assertEquals(apply(state, instance, update("x", 1, instance, id)), `applied ${instance}`);
    lastUses.set(id, instance);
    if (instance % 23 === 0) state.restoreContent(copy(state.saveContent()));
    if (instance % 13 === 0) {
      const [idle, lastUse] = [...lastUses].sort((a, b) => a[1] - b[1])[0]!;
      state.sessions.forget(lastUse);
      lastUses.delete(idle);
    }
    const saved = state.saveContent().sessions;
    saves.push([saved, copy(saved)]);
    assertEquals(saved.map(([, id, , lastUse]) => [id, lastUse]), [...lastUses]);
    const oldest = Math.min(...lastUses.values());
    assertEquals([state.sessions.canForget(oldest - 1), state.sessions.canForget(oldest)], [false, lastUses.size > 3]);
  }
  for (const [saved, copied] of saves) assertEquals(saved, copied, "a later update changed a saved state");
});
