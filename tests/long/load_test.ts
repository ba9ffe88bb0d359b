import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals } from "../assert.ts";
import { SampleArchive } from "../backup/archive/sample.ts";
import { fileOf } from "../cli/backup_cluster.ts";
import { GIT_CHECKOUT, systemTest } from "../permissions.ts";
import { findNodeJs, installPackage, NODE_JS } from "../support/node_js.ts";

const programWith = (importer: string, file: string): string =>
  `(async () => {
  const { collection, collectionsOf, each, machine } = await ${importer}("@paxos/client/machine");
  const { load } = await ${importer}("@paxos/client/server");
  const Files = machine({
    name: "files",
    versions: { 2: { data: each("files", (text) => text.length), calls: {} } },
    collections: { files: collection().index("bySize", (size) => [size]) },
    commands: {},
  });
  console.log(String(collectionsOf(load(new Files(), "${file}")).files.bySize.count({ prefix: [100000] })));
})();`;

systemTest(
  "the npm package loads a backup and an archive that need a temporary file, with import and with require",
  async () => {
    using directory = temporaryDirectory("paxos-test-");
    const cwd = directory.path;
    installPackage(cwd);
    const values: Record<string, string> = { "_machine/": '{"name":"files","version":1}' };
    for (let id = 0; id < 50; id++) values[`_machine/files/${id}`] = JSON.stringify("x".repeat(100_000));
    Deno.writeTextFileSync(`${cwd}/backup.json`, fileOf(values));
    const TMPDIR = Deno.makeTempDirSync({ dir: cwd });
    using archive = new SampleArchive();
    archive.list(values, "one", "files");
    const cases = ["import", "require"].flatMap((importer) => [[importer, "backup.json"], [importer, archive.path]]);
    for (const [importer, file] of cases) {
      Deno.writeTextFileSync(`${cwd}/main.cjs`, programWith(importer!, file!));
      const { stdout, stderr } = await new Deno.Command(findNodeJs()!, { args: ["main.cjs"], cwd, env: { TMPDIR } })
        .output();
      assertEquals(new TextDecoder().decode(stdout), "50\n", new TextDecoder().decode(stderr));
      assertEquals([...Deno.readDirSync(TMPDIR)], []);
    }
  },
  { needs: [GIT_CHECKOUT, NODE_JS, "npm"] },
);
