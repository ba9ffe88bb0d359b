// The options that many commands share do their job in each of them.
import { VERSION } from "../../src/version.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

systemTest("shared options work against a cluster", async (t) => {
  await using servers = await startStore();
  const file = `${servers.directory}/values.json`;
  const steps = new TextEncoder().encode(
    '[{"op":"set","key":"p/flagged","value":"v","flags":"42"},{"op":"set","key":"plain","value":"v","flags":null}]',
  );
  const run = (line: string) =>
    paxos(line.split(" "), new FakeTerminal(steps, { PAXOS_CONFIG: `${servers.directory}/paxos.json` }));
  const json = async (line: string) => JSON.parse((await run(`${line} --json`)).printed[0]!);

  await t.step("kv export says that a file name was taken for a prefix", async () => {
    assertMatch((await run("kv export values.json")).noted[0]!, /no key begins with values.json; .* --output FILE/);
    assertEquals((await run("kv export none/")).noted, ["warning: no key begins with none/"]);
  });

  await t.step("--node chooses the node, and an unknown one is refused", async () => {
    for (const node of ["B", "C"]) {
      const { lease } = await json("lease create --ttl 1m");
      for (
        const line of [
          "kv set --key k v",
          "kv rm k",
          "kv txn",
          "propose v",
          "get",
          "quota",
          `backup ${file}`,
          "lease grant 1m",
          `lease renew ${lease}`,
          `lease rm --lease ${lease}`,
        ]
      ) {
        assertEquals((await json(`${line} --node ${node}`)).node, node, line);
      }
    }
    for (
      const line of [
        "kv get k",
        "kv ls",
        "kv watch k",
        "kv del p/ --prefix",
        "lease ls",
        "lease get l",
        "jobs",
        "propose",
      ]
    ) {
      assertEquals((await run(`${line} --node Z`)).code, 2, line);
    }
  });

  await t.step("get, list and history show a key alike, with its flags", async () => {
    const entry = await json("kv get p/flagged");
    assertEquals(entry.flags, "42");
    for (const line of ["kv ls --prefix p/", "kv get p/ --prefix", "get --key p/ --prefix"]) {
      assertEquals((await json(line)).entries, [entry]);
    }
    assertEquals((await json("kv history p/flagged")).versions[0], entry);
    assertEquals(Object.keys(await json("kv get none")), Object.keys(entry));
    const { value: _, ...rest } = entry;
    assertEquals((await json("kv list p/ --keys")).entries, [rest]);
  });

  await t.step("--quiet hides a success, but neither a failure nor data", async () => {
    for (const line of ["kv put q/a v", "kv del --prefix=q/", "status", `backup ${file}`, `verify ${file}`]) {
      assertEquals(await run(`${line} --quiet`), { code: 0, printed: [], noted: [] }, line);
    }
    assertMatch((await run("kv del q/a --quiet")).printed[0]!, /^not chosen/);
    for (const line of ["backup -", "kv export", "kv put k v --json"]) {
      assertEquals((await run(`${line} --quiet`)).code, 2);
    }
  });

  await t.step("--dry-run lists what kv del would delete", async () => {
    for (const line of ["--prefix p/", "p/flagged --expect v"]) {
      assertEquals((await json(`kv del ${line} --dry-run`)).deleted, ["p/flagged"]);
    }
    for (const line of ["p/", "p/flagged --expect w", "p/flagged --expect-revision 0"]) {
      assertEquals((await run(`kv del ${line} --dry-run`)).code, 1);
    }
    assertEquals((await run("kv del --prefix=")).code, 2);
    assertEquals((await run("kv get p/flagged")).code, 0);
  });

  await t.step("kv rollback --expect-none brings back only a key that is absent", async () => {
    const line = `kv rollback r ${(await json("kv put r old")).revision} --expect-none`;
    assertEquals((await run(line)).code, 1);
    await run("kv del r");
    assertEquals([(await run(line)).code, (await json("kv get r")).value], [0, "old"]);
  });

  await t.step("restoring the backup of a prefix deletes nothing outside it", async () => {
    assertEquals((await json(`backup --output ${file} --prefix p/`)).keys, 1);
    for (const key of ["p/new", "outside"]) await run(`kv put ${key} v`);
    const { complete, deleted_count, unchanged_count } = await json(`restore ${file} --delete --force`);
    assertEquals([complete, deleted_count, unchanged_count], [true, 1, 1]);
    assertEquals((await run("kv get outside")).code, 0);
  });

  await t.step("status shows versions, and waits for --timeout", async () => {
    const stopped = servers.running.get("C")!;
    stopped.stop();
    await stopped.finished;
    const startedMs = performance.now();
    const nodes: { program_version: string | null }[] = await json("status --timeout 1500ms");
    assert(performance.now() - startedMs > 1400);
    assertEquals(nodes.map((node) => node.program_version), [VERSION, VERSION, null]);
  });
});
