import { flagsFor } from "../../src/client/leases/claim.ts";
import { ELECTION_FLAGS } from "../../src/store/rows/row.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

systemTest("jobs lists job records with and without election flags, and omits ordinary values", async () => {
  await using servers = await startStore();
  const { kv } = await servers.client();
  const jobs = async (...args: string[]) => {
    const terminal = new FakeTerminal();
    let text = "";
    terminal.write = (written) => Promise.resolve((text += written) !== "");
    const { code } = await paxos(["jobs", ...args, "--config", `${servers.directory}/paxos.json`], terminal);
    return [code, ...text.trimEnd().replace(/ {2,}/g, "|").split("\n")];
  };
  const due = "2026-01-31T03:00:00Z";
  const record = (state: string) => `${state} 10 h ${due} 5f3a91c2`;
  const exited = (exitCode: number) => flagsFor({ ttlMs: 0, fingerprint: 1, exitCode });
  const rows = [
    ["", record("over"), exited(0)],
    ["status", "failed 3 times", "0"],
    ["bare", record("failed"), "0"],
    ["flagged", record("over"), ELECTION_FLAGS],
    ["data", "x".repeat(600_000), exited(0)],
    ["slow", record("done"), exited(124)],
    ["web", "h\n", ELECTION_FLAGS],
  ] as const;
  await kv.txn(rows.map(([key, value, flags]) => ({ op: "set", key, value, flags })));
  assertEquals(await jobs("--wait", "0"), [
    0,
    "KEY|KIND|HOLDER|STATE|LAST RUN|RESULT",
    `(no --key)|job|h|idle|${due}|succeeded`,
    `bare|job|h|idle|${due}|failed, exit code unknown`,
    `flagged|job|h|idle|${due}|finished, exit code unknown`,
    `slow|job|h|idle|${due}|failed with exit code 124 (timed out)`,
    "web|service|h\\n|claimed, may be dead|-|-",
  ]);
  assertEquals(await jobs("data", "--json"), [1, '{"jobs":[]}']);
});
