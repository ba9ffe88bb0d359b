// `paxos quota`, and what a full store answers.
import { parseQuota } from "../../src/cli/shared/arguments.ts";
import { Random } from "../../src/machine/define/random.ts";
import { UsageError } from "../../src/system/platform/errors.ts";
import { formatBytes } from "../../src/common/byte_sizes.ts";
import { assert, assertEquals, assertMatch, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

Deno.test("sizes are read with decimal and binary units, and printed with three digits", () => {
  const sizes = { "500MB": 5e8, "1gb": 1e9, "64MiB": 2 ** 26, ".5 GB": 5e8, "1000": 1000, "1kB": 1000 };
  for (const [text, bytes] of Object.entries(sizes)) assertEquals(parseQuota(text), bytes);
  for (const text of ["", "MB", "500M", "999", "1GiB", "1e6", "0x1000", "-1MB", "1,5MB", "5constructor"]) {
    assertThrows(() => parseQuota(text), UsageError);
  }
  assertEquals([0, 999, 999_999, 2 ** 26, 1e9].map(formatBytes), ["0 bytes", "999 bytes", "1 MB", "67.1 MB", "1 GB"]);
});

Deno.test("any text is either a valid quota or a usage error", () => {
  const random = new Random(1);
  const parts = ["1", "0", "999", ".", " ", "k", "M", "G", "i", "B", "e", "-", "\n", "٣"];
  for (let round = 0; round < 2000; round++) {
    const text = Array.from({ length: 1 + round % 5 }, () => parts[Math.floor(random.unit() * parts.length)]).join("");
    try {
      const bytes = parseQuota(text);
      assert(Number.isInteger(bytes) && bytes >= 1e3 && bytes <= 1e9, text);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
    }
  }
});

systemTest("a quota below the present use refuses growth with advice, and loses nothing", async () => {
  await using servers = await startStore();
  const run = (line: string) =>
    paxos(line.split(" "), new FakeTerminal(null, { PAXOS_CONFIG: `${servers.directory}/paxos.json` }));
  const client = await servers.client();
  await client.kv.put("big", "x".repeat(5000));
  assertEquals((await run("quota")).printed, ["quota: 256 MB, 5.01 kB (0 %) used by 1 key"]);

  const lowered = await run("quota 2kB");
  assertEquals([lowered.code, lowered.printed], [0, ["quota: 2 kB, 5.01 kB (250 %) used by 1 key"]]);
  assertMatch(lowered.noted.join(), /^warning: the store exceeds the quota by 3.01 kB/);
  for (const line of ["propose v", "kv put k v"]) {
    assertMatch((await run(line)).printed[0]!, /^not chosen: .* 2000 is the limit: delete keys, or raise the quota/);
  }
  const lock = await client.kv.put("lock", "me", { ttlMs: 60_000 });
  assert(lock.outcome === "chosen");
  assertEquals((await client.kv.renew(lock.lease!)).outcome, "chosen");
  assertEquals((await run("kv del big")).code, 0);
  assertEquals((await run("kv put k v")).code, 0);
  const { quota, max_bytes, reason } = JSON.parse((await run("quota --json")).printed[0]!);
  assertEquals([quota, max_bytes, reason], [2000, 2000, null]);
});
