import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

/** The checksum is written out, because saved files must stay valid. */
const SAVED = JSON.stringify({
  cluster: "c",
  cluster_id: "i",
  instance: 7,
  quota: 300_000_000,
  backup_checksum: "sha256:1c2a59f5b62bc6b805cf4732eee7cdcb3bd8497f7215c424a51e3ef88844a3e0",
  value: "u",
  values: { a: "é" },
  binary: { b: "/w==" },
  flags: { b: "5" },
});

const verify = (text: string) => paxos(["verify", "-"], new FakeTerminal(new TextEncoder().encode(text)));

systemTest("verify accepts a backup in another layout, and says what it holds", async () => {
  const reordered = Object.fromEntries(Object.entries(JSON.parse(SAVED)).reverse());
  const { code, printed, noted } = await verify(JSON.stringify(reordered, null, "\t").replace("é", "\\u00e9"));
  assertEquals([code, noted, printed[2]], [0, [], "from: the whole store of cluster c at instance 7"]);
  assertStringIncludes(printed[1]!, "3 values");
});

systemTest("verify notices a flipped bit or a truncation at every position", async () => {
  for (let at = 0; at < SAVED.length; at++) {
    const flipped = SAVED.slice(0, at) + String.fromCharCode(SAVED.charCodeAt(at) ^ 1) + SAVED.slice(at + 1);
    assert((await verify(flipped)).code !== 0, flipped);
    assertEquals((await verify(SAVED.slice(0, at))).code, 2);
  }
});

systemTest("verify exits with 1 for a changed file, and with 2 for an oversized value or other JSON", async () => {
  assertEquals((await verify(SAVED.replace("é", "e"))).code, 1);
  assertEquals((await verify(SAVED.replace('"values"', '"valuez"'))).code, 1);
  for (const file of [SAVED.replace("é", "e".repeat(3e6)), "{}", "[]", '{"error":"Access Denied"}', '{"values":{}}']) {
    assertEquals((await verify(file)).code, 2);
  }
});

systemTest(
  "verify accepts the backups of all releases and Consul's export, and says what it cannot check",
  async () => {
    const files = ["0.4.0", "cc7f528", "e2bfcbf"].map((release) =>
      Deno.readTextFileSync(new URL(`../promises/${release}/backup.json`, import.meta.url))
    );
    for (const file of [...files, '[{"key": "a", "flags": 0, "value": ""}]']) {
      const { code, printed } = await verify(file);
      assertEquals(code, 0);
      assertStringIncludes(printed[0]!, "has no checksum, so a changed value or a missing key goes unnoticed");
    }
  },
);

systemTest("verify accepts backups and exports with binary values, flags and unusual keys", async () => {
  await using servers = await startStore();
  const client = await servers.client();
  await client.propose("unnamed");
  await client.kv.put("k/bytes", Uint8Array.of(255));
  await client.kv.txn(
    ["k/😀", "k/\uffff", "10", "9", "backup_checksum"].map((key) => ({ op: "set", key, value: key, flags: "7" })),
  );
  for (const args of [["backup", "-"], ["kv", "export", "k/"]]) {
    const { printed } = await paxos([...args, "--config", `${servers.directory}/paxos.json`]);
    assertStringIncludes(printed.join(), '"flags"');
    assertStringIncludes((await verify(printed.join("\n"))).printed[0]!, "is intact");
  }
});

systemTest("a backup has a checksum but no quota by default, and --checksum changes nothing", async () => {
  await using servers = await startStore();
  const config = `${servers.directory}/paxos.json`;
  const { printed } = await paxos(["backup", "-", "--config", config]);
  const fields = ["cluster", "cluster_id", "instance", "backup_checksum", "value", "values"];
  assertEquals(Object.keys(JSON.parse(printed.join("\n"))), fields);
  const named = await paxos(["backup", "-", "--checksum", "--config", config]);
  assertEquals(Object.keys(JSON.parse(named.printed.join("\n"))), fields);
});

systemTest("verify recognizes a state file, instead of advising to correct its JSON", async () => {
  const file = new URL("../promises/0.4.0/full/recorded/A.json", import.meta.url);
  assertStringIncludes((await verify(Deno.readTextFileSync(file))).noted[0]!, "is a node's state file");
});

systemTest("verify names the likely cause for a truncated backup", async () => {
  assertStringIncludes((await verify(SAVED.slice(0, -1))).noted[0]!, "seems truncated");
});
