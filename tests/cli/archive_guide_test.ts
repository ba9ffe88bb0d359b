// Runs the commands of the guide to archives, which need a follower in the background and the sqlite3 program.
import { collection, machine } from "../../src/machine/machine.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { launcherCommand } from "../support/paxos_process.ts";
import { follow } from "./archive_follower.ts";
import { start } from "./backup_cluster.ts";

type Org = { email: string; status: string; taxPercent: number };

const Billing = machine({
  name: "billing",
  collections: { orgs: collection<string, Org>() },
  commands: {
    update: ({ orgs }, [id, fields]: [string, Partial<Org>]) =>
      orgs.set(id, { email: `${id}@example.com`, status: "active", taxPercent: 0, ...orgs.get(id), ...fields }),
  },
  queries: { all: ({ orgs }) => orgs.scan().map(([id, { status, taxPercent }]) => `${id} ${status} ${taxPercent}`) },
});

longTest("the guide to archives repairs the overwritten fields, and loses no later write", async () => {
  await using cluster = await start(Billing, undefined, 2);
  const { directory: cwd } = cluster.servers;
  const billing = cluster.client.connect(Billing);
  await using follower = follow(await cluster.servers.client(), `${cwd}/archive.db`);
  await follower.caughtUp();
  const update = async (...changes: [string, Partial<Org>][]) => {
    for (const change of changes) await billing.do("update", change);
    await follower.caughtUp();
  };
  const odd = "o'$(x)\t\\ y";
  await update(...["acme", "changed", "exempt", "racing", odd].map((id): [string, object] => [id, { taxPercent: 19 }]));
  await update(["exempt", { taxPercent: 0 }]);
  const release = new Date(Date.now() + 1).toISOString().slice(0, -1);
  await update(["changed", { taxPercent: 7 }], ["new", {}]);
  await update(...["acme", "changed", "racing", odd].map((id): [string, object] => [id, { taxPercent: 0 }]));
  await update(["acme", { status: "past_due" }]);

  const guide = Deno.readTextFileSync(new URL("../../src/docs/guides/archive.md", import.meta.url))
    .replace(/2027-02-01[T ]08:10/g, release);
  const [age, questions, repair, restore] = Array.from(
    guide.matchAll(/runs it -->\s+```sh\n(.*?)^```/gms),
    (m) => m[1],
  );
  const run = async (script: string | undefined): Promise<string> => {
    const args = ["-c", `paxos() { ${launcherCommand()} "$@"; }\n${script}`];
    return new TextDecoder().decode((await new Deno.Command("bash", { args, cwd }).output()).stdout);
  };
  assertMatch(await run(age), /^\d+\.\d\n$/);
  assertMatch(await run(questions), /^acme\|acme@example.com\n(\d+ \S+ put .*\n){3}$/);
  // The archive may still lack this write when the repair begins.
  await billing.do("update", ["racing", { status: "closed" }]);
  assertMatch(
    (await run(repair)).replace("would keep _machine/orgs/new\n", ""),
    /^(would replace _machine.*: taxPercent 0 -> (7|19)\n){4}dry run.*wrote 4 keys/s,
  );
  const expected = ["acme past_due 19", "changed active 7", "exempt active 0", "new active 0", `${odd} active 19`];
  assertEquals(await billing.ask("all"), [...expected, "racing closed 19"]);
  assertMatch(await run(restore), /is an intact archive.*would delete _machine\/orgs\/new/s);
}, { needs: ["sqlite3", "bash"] });
