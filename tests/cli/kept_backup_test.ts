import { isSuperseded } from "../../src/cli/backup/save_command.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

const backupOf = (header: object) => JSON.stringify({ cluster: "c", ...header, value: null, values: { a: "1" } });

systemTest("backup and export save a .kept copy before they replace another cluster's backup", async () => {
  await using servers = await startStore();
  const directory = `${servers.directory}/backups`;
  const link = `${servers.directory}/link`;
  const target = `${directory}/values.json`;
  Deno.mkdirSync(directory);
  Deno.symlinkSync(target, link);
  const lost = backupOf({ cluster_id: "lost", instance: 1 });
  const kept: string[] = [];
  for (const command of [["backup"], ["kv", "export", "--quiet", "--output"]]) {
    const run = () => paxos([...command, link, "--config", `${servers.directory}/paxos.json`], new FakeTerminal());
    Deno.writeTextFileSync(target, lost);
    Deno.chmodSync(target, 0o640);
    const first = await run();
    const second = await run();
    assertEquals([first.code, second.code, second.noted], [0, 0, []]);
    kept.push(/kept as (\S+\.kept)/.exec(first.noted.join())![1]!);
    assertStringIncludes(Deno.readTextFileSync(link), '"values": {}');
  }
  assertEquals(Array.from(Deno.readDirSync(directory), ({ name }) => `${directory}/${name}`).sort(), [
    target,
    ...kept.sort(),
  ]);
  for (const path of kept) {
    assertEquals([Deno.readTextFileSync(path), Deno.statSync(path).mode! & 0o777], [lost, 0o640]);
  }
});

systemTest("backup and export do not replace a file that they may not read", async () => {
  await using servers = await startStore();
  const file = `${servers.directory}/values.json`;
  const lost = backupOf({ cluster_id: "lost", instance: 1 });
  Deno.writeTextFileSync(file, lost);
  // A mode would not stop root, who runs the tests in containers.
  const { openSync } = Deno;
  using _ = { [Symbol.dispose]: () => void Object.assign(Deno, { openSync }) };
  Deno.openSync = (path, options) => {
    if (path === file) throw new Deno.errors.PermissionDenied("Permission denied (os error 13)");
    return openSync(path, options);
  };
  for (const command of [["backup"], ["kv", "export", "--output"]]) {
    const { code, noted } = await paxos([...command, file, "--config", `${servers.directory}/paxos.json`]);
    assertEquals([code, Deno.readTextFileSync(file)], [2, lost]);
    assertStringIncludes(noted.join(), "so it is not replaced");
  }
});

systemTest("backup decides from an existing file's header whether to keep that file", () => {
  const path = Deno.makeTempFileSync();
  using _ = { [Symbol.dispose]: () => Deno.removeSync(path) };
  const old = backupOf({ cluster_id: "old", instance: 9 });
  const cases = [
    [old, "old", false],
    [old, "new", true],
    [old, undefined, true],
    [old.slice(0, -5), "new", true],
    [`\ufeff// edited\n{"note": 1, ${old.slice(1)}`, "new", true],
    [backupOf({ instance: 5 }), "new", false],
    [backupOf({ instance: 6 }), "new", true],
    [backupOf({ instance: 6 }), undefined, true],
    [backupOf({ cluster_id: "old" }), "new", true],
    ['{"values": {"a": "1"}, "cluster_id": "old", "instance": 9}', "new", true],
    ["", "new", false],
    ...["text", "[]", '{"a": "1"}', "\x1f\x8b\0\0", old.slice(1)].map((text) => [text, "old", true] as const),
  ] as const;
  for (const [text, id, isKept] of cases) {
    Deno.writeTextFileSync(path, text);
    assertEquals(isSuperseded(path, { instance: 5, ...(id && { cluster_id: id }) }), !isKept, `${id}: ${text}`);
  }
  // A mistyped prefix must not replace a good export with an empty one.
  Deno.writeTextFileSync(path, backupOf({ cluster_id: "old", prefix: "app/" }));
  const supersedes = (prefix: string) => isSuperseded(path, { cluster_id: "old", prefix });
  assertEquals(["", "app/", "apq/", "app/a"].map(supersedes), [true, true, false, false]);
});
