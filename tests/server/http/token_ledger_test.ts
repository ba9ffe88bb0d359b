import { type Amounts, Ledger, zeroAmounts } from "../../../src/server/http/access/ledger.ts";
import { TokenLimits } from "../../../src/server/http/access/token_limits.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { noteWithOwner } from "../../../src/system/security/lease_owner.ts";
import type { NamedToken } from "../../../src/system/security/token.ts";
import { RecentRefusals } from "../../../src/node/status/recent_refusals.ts";
import { leaseBytes } from "../../../src/store/sizes.ts";
import { Contents } from "../../../src/store/rows/contents.ts";
import { createRow, rowBytes } from "../../../src/store/rows/row.ts";
import { assert, assertEquals } from "../../assert.ts";
import { scaledTest } from "../../permissions.ts";
import { sleep, until } from "../../support/until.ts";
import { TestTokens } from "./access.ts";

const TOKENS: readonly NamedToken[] = Object.entries({
  plain: ["a/"],
  nested: ["a/b", "a/", "a/", "b"],
  inner: ["a/b"],
  // UTF-16 and the store sort these two differently.
  wide: ["\u{1f600}", "\uff5e"],
  all: ["", "b"],
  reader: [],
}).map(([name, write]) => ({ name, read: ["a/"], write }));

function recount({ rows, leases }: Contents, { name, write }: NamedToken): Amounts {
  const keys = rows.list.filter(([key]) => write.some((prefix) => key.startsWith(prefix)));
  const own = leases.list.filter(({ note }) => note?.startsWith(`token ${name}\n`));
  return {
    bytes: keys.reduce((sum, row) => sum + rowBytes(row), 0),
    keys: keys.length,
    leases: own.filter(({ delayedKeys }) => delayedKeys === undefined).length,
    leaseBytes: own.reduce((sum, lease) => sum + leaseBytes(lease), 0),
  };
}

function changeAtRandom({ rows, leases }: Contents, random: Random, count: number): void {
  for (let made = 0; made < count; made++) {
    const key = Array.from({ length: random.below(4) }, () => random.pick(["a/", "a", "b", "\u{1f600}", "\uff5e"]))
      .join("");
    const id = `lease${random.below(12)}`;
    const row = createRow(key, "v".repeat(random.below(50)), 1, 1, random.chance(0.3) ? { lease: id } : undefined);
    const note = random.chance(0.2) ? "plain" : noteWithOwner(random.pick(["plain", "all", "reader", "removed"]));
    const lease = { id, note, revision: 1, createRevision: 1, ...(random.chance(0.2) && { delayedKeys: [key] }) };
    if (random.chance(0.7)) rows.set(key, random.chance(0.7) ? row : undefined);
    else leases.set(id, random.chance(0.7) ? lease : undefined);
  }
}

function finish({ rows, leases }: Contents, how: "commit" | "rollBack"): void {
  for (const table of [rows, leases]) table[how]();
}

const storedOf = (ledger: Ledger) => [...ledger.accounts.values()].map(({ stored }) => stored);
const put = ({ rows }: Contents, key: string, length: number) =>
  rows.put(key, createRow(key, "v".repeat(length), 1, 1));

scaledTest("the ledger equals a recount, with writes and rollbacks during and after its scan", async (scale) => {
  for (let seed = 1; seed <= scale(10, 200); seed++) {
    const random = new Random(seed);
    const contents = new Contents();
    changeAtRandom(contents, random, 200);
    finish(contents, "commit");
    let nowMs = 0;
    let msPerRow = 1;
    const ledger = new Ledger(contents, TOKENS, () => nowMs += msPerRow);
    assert(ledger.accounts.get("all")!.stored.keys < contents.rows.size, "the scan has paused");
    for (let round = 0; round < 16; round++) {
      changeAtRandom(contents, random, random.below(20));
      // The scan may see changes that are rolled back later.
      if (round < 8) await sleep(0);
      finish(contents, random.pick(["commit", "rollBack"]));
      if (random.chance(0.1)) contents.leases.load(contents.leases.list.slice(1));
      if (round === 6) msPerRow = 0;
      if (round < 8) continue;
      assertEquals(storedOf(ledger), TOKENS.map((token) => recount(contents, token)), `seed ${seed}`);
    }
    ledger.close();
  }
});

Deno.test("the ledger charges a token for growth into the reserve, until the store is below the threshold", () => {
  const contents = new Contents();
  const ledger = new Ledger(contents, TOKENS, () => 0);
  const thresholds = { bytes: 1000, keys: Infinity, leases: Infinity, leaseBytes: Infinity };
  const taken = () => ["plain", "wide"].map((name) => ledger.accounts.get(name)!.fromReserve.bytes);
  ledger.review(thresholds);
  put(contents, "\uff5e", 900);
  put(contents, "a/1", 300);
  const beyond = contents.bytes - 1000;
  put(contents, "\uff5e", 910);
  ledger.review(thresholds);
  assertEquals(taken(), [beyond, 10]);
  put(contents, "\uff5e", 0);
  ledger.review(thresholds);
  assertEquals(taken(), [0, 0]);
});

Deno.test("a token's usage is counted again when the store is replaced or its prefixes change", async () => {
  const first = new Contents();
  const second = new Contents();
  const state = { store: { contents: first }, quota: 1e6 };
  const tokens = new TestTokens({ t: { write: ["a/"] } });
  const limits = new TokenLimits({ state } as never, tokens, new RecentRefusals(() => 0));
  const hasKeys = (count: number) => until(`the token has ${count} keys`, () => limits.usage()[0]!.keys === count);
  put(first, "a/1", 1);
  for (const key of ["a/1", "a/2", "b"]) put(second, key, 1);
  await hasKeys(1);
  state.store.contents = second;
  await hasKeys(2);
  tokens.replace({ t: { write: [""] } });
  await hasKeys(3);
  tokens.replace({ t: {} });
  assertEquals(limits.usage(), [{ name: "t", read: [], write: [], ...zeroAmounts() }]);
  tokens.replace({});
  assertEquals([limits.usage(), first.observer, second.observer], [[], null, null]);
});
