// Batching of updates into entries, and the size limits.
import type { ClientUpdate } from "../../../src/protocol/requests.ts";
import { jsonBytes, MAX_DATAGRAM_BYTES, MAX_UPDATE_BYTES, tooLarge } from "../../../src/store/limits.ts";
import { Members } from "../../../src/store/members.ts";
import type { PeerMessage } from "../../../src/protocol/messages.ts";
import { MAX_PROPOSALS, PendingUpdates, type Proposal } from "../../../src/node/replication/pending_updates.ts";
import { POSITIONS } from "../../../src/store/steps.ts";
import { encodePeerMessage } from "../../../src/protocol/wire/datagram.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { operationOf } from "../../support/operations.ts";
import type { Put, Update } from "../../../src/store/operations.ts";

/** Characters with different encoded sizes in JSON. */
const CHARACTERS = ["a", '"', "\\", "\u0001", "\ud800", "\u00e9", "\u20ac", "\u{1f600}"];

const MEMBERS = new Members([["A", "A"], ["B", "B"], ["C", "C"]]);

function update(value: string, more: Partial<ClientUpdate> = {}): Update {
  return operationOf({ value, session: [0, value.slice(0, 8), 1], ...more });
}

function waitingFor(update: Update, requestId: string): Proposal {
  return { update, bytes: jsonBytes(update), requester: { address: "", requestId }, deadlineMs: 9 };
}

function waiting(...updates: Update[]): PendingUpdates {
  const proposals = new PendingUpdates();
  for (const update of updates) {
    assert(proposals.add(waitingFor(update, "r")));
  }
  return proposals;
}

/** `update` names each session after its value. */
function valuesOf(proposals: PendingUpdates): string[] {
  return (proposals.nextEntry(MEMBERS)?.updates ?? []).map(({ session }) => session[1]);
}

function bytesOf(message: PeerMessage): number {
  const sender = { cluster: "c".repeat(100), from: "n".repeat(64), leaseWindowMs: 2000 };
  return new TextEncoder().encode(encodePeerMessage(message, sender)).length;
}

Deno.test("pending updates are batched into one entry and stay queued until they are applied", () => {
  const proposals = waiting(update("a"), update("b"));
  assertEquals(valuesOf(proposals), ["a", "b"]);
  assertEquals(proposals.settle(update("a").session)?.update, update("a"));
  assertEquals(proposals.settle(update("another node's").session), undefined);
  assertEquals(valuesOf(proposals), ["b"]);
});

Deno.test("a conditional update closes its key for the entry, so that the instance number is a fencing token (C5)", () => {
  const proposals = waiting(
    ...[update("a"), update("b", { expect: null }), update("c", { expectInstance: 1 }), update("d", { key: "" })],
    ...[
      update("e", { key: "x", expect: null }),
      update("f", { key: "y", expectInstance: 1 }),
      update("g", { key: "y" }),
    ],
  );
  assertEquals(valuesOf(proposals), ["a", "b", "e", "f"]);
});

Deno.test("a conditional transaction closes all its keys, also against prefix deletes and revocations", () => {
  const set = (key: string) => ({ op: "set", key, value: "v" }) as const;
  const proposals = waiting(
    update("a", { steps: [{ ...set("app/x"), ifExists: false }, set("y")] }),
    update("b", { key: "y" }),
    update("c", { steps: [{ op: "delete", key: "app/", prefix: true }] }),
    update("d", { steps: [{ op: "revoke", lease: "l" }] }),
    update("e", { steps: [{ op: "delete", key: "other/", prefix: true }] }),
    update("f", { steps: [{ ...set("z"), ifExists: false }] }),
  );
  assertEquals(valuesOf(proposals), ["a", "e", "f"]);
});

Deno.test("transactions that only check the same key share an entry, but not with a write to that key", () => {
  const guarded = (value: string, lock: string, key = value) =>
    update(value, { steps: [{ op: "check", key: lock, ifLease: "l" }, { op: "set", key, value }] });
  const proposals = waiting(
    ...[guarded("a", "lock"), guarded("b", "lock"), guarded("same key", "lock", "a"), guarded("checks b", "b")],
    ...[update("writes lock", { key: "lock" }), guarded("rewrites lock", "lock", "lock")],
    update("deletes", { steps: [{ op: "delete", key: "lo", prefix: true }] }),
    guarded("c", "lock"),
  );
  assertEquals(valuesOf(proposals), ["a", "b", "c"]);
});

Deno.test("an entry of the smallest updates has a revision for each of them", () => {
  const updates = Array.from({ length: POSITIONS }, (_, i) => update("", { session: [0, i.toString(36), 0] }));
  assert(valuesOf(waiting(...updates)).length < POSITIONS - 1);
});

Deno.test("a forwarded update has no client to answer, unless that client retries here", () => {
  const proposals = waiting(update("own"));
  for (const value of ["own", "settled", "retried", "late"]) proposals.addForwarded(update(value), 9);
  proposals.add(waitingFor(update("retried"), "r"));
  assertEquals([proposals.forwarded, proposals.settle(update("settled").session)], [2, undefined]);
  assertEquals(proposals.expire(9).map(({ update }) => update.session[1]), ["own", "retried"]);
  assertEquals([proposals.size, proposals.forwarded], [0, 0]);
});

Deno.test("a full queue rejects new updates but accepts retries", () => {
  const proposals = waiting(...Array.from({ length: MAX_PROPOSALS }, (_, i) => update(`${i}`)));
  assert(!proposals.add(waitingFor(update("one more"), "again")));
  assert(proposals.add(waitingFor(update("7"), "again")));
});

Deno.test("an entry fills its datagram without exceeding it, however the values are escaped", () => {
  for (const character of CHARACTERS) {
    const updates = Array.from({ length: 1000 }, (_, i) => update(`${i} ${character.repeat(i % 97)}`));
    const entry = { operations: waiting(...updates).nextEntry(MEMBERS)!.updates as readonly Put[] };
    const proposalId = { number: 2 ** 52, node: "n".repeat(64) };
    const accepted = { acceptedId: proposalId, acceptedValue: entry };
    const bytes = bytesOf({ type: "promise", instanceNumber: 2 ** 52, proposalId, ...accepted });
    assert(bytes <= MAX_DATAGRAM_BYTES && bytes > MAX_DATAGRAM_BYTES / 4, `${bytes} bytes of ${character}`);
  }
});

Deno.test("a command that is too large is refused, with its size in bytes and the limit", () => {
  for (const character of CHARACTERS) {
    const each = new TextEncoder().encode(JSON.stringify(character)).length - 2;
    const most = Math.floor((MAX_UPDATE_BYTES - 2) / each);
    assertEquals(tooLarge(jsonBytes(character.repeat(most))), null);
    assertStringIncludes(
      tooLarge(jsonBytes(character.repeat(most + 1)))!,
      `${(most + 1) * each + 2} bytes`,
    );
  }
});
