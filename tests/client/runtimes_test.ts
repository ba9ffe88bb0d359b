// Runs the bundled client on each installed runtime.
import { newSecret } from "../../src/system/security/secret.ts";
import { assert, assertEquals } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { HttpCluster } from "../server/http/service.ts";
import { Servers } from "../support/servers.ts";

const PROGRAM = `
import { PaxosClient } from "./client.mjs";
const client = await PaxosClient.fromConfig(process.argv[2]);
const first = await client.acquire("turn");
const second = client.acquire("turn");
const outcome = await client.update(() => process.argv[3], { key: "runtime" });
await first[Symbol.asyncDispose]();
await (await second).release();
const read = await client.get({ key: "runtime" });
console.log(outcome.outcome, read.value);
client.close();
const [urls, caFile] = [process.argv[4].split(","), process.argv[5]];
console.log(await PaxosClient.open({ urls, token: "t" }).catch(({ message }) => /is not trusted/.test(message)));
const application = await PaxosClient.open({ urls, token: "t", caFile });
console.log((await application.kv.put("k", "v")).outcome);
application.close();
`;

const RUNTIMES: readonly (readonly [command: string, ...args: string[]])[] = [
  [Deno.execPath(), "run", "-A", "--no-config"],
  ["node"],
  ["bun"],
];

longTest(
  "the bundled client loads its configuration and authenticates, also over HTTPS, on Deno, Node and Bun",
  async () => {
    await using servers = new Servers();
    const { directory, nodes, cluster } = servers;
    const secretFile = `${directory}/secret`;
    Deno.writeTextFileSync(secretFile, newSecret(), { mode: 0o600 });
    Deno.writeTextFileSync(`${directory}/paxos.json`, JSON.stringify({ cluster, nodes, secretFile: "secret" }));
    Deno.writeTextFileSync(`${directory}/program.mjs`, PROGRAM);
    const importMap = "--import-map=src/npm_import_map.json";
    const bundle = new Deno.Command(Deno.execPath(), {
      args: [
        "bundle",
        "--quiet",
        "--platform=browser",
        importMap,
        `--output=${directory}/client.mjs`,
        "src/client/client.ts",
      ],
      cwd: new URL("../../", import.meta.url),
    });
    const { success, stderr } = await bundle.output();
    assert(success, new TextDecoder().decode(stderr));
    await Promise.all(["A", "B"].map((name) => servers.start(name, { config: { secretFile } })));
    const pem = (name: string) => `${import.meta.dirname}/../server/http/certificate/${name}.pem`;
    const certificate = { cert: Deno.readTextFileSync(pem("cert")), key: Deno.readTextFileSync(pem("key")) };
    await using http = await HttpCluster.start({ token: "t", certificate });
    const ran: string[] = [];
    for (const [command, ...args] of RUNTIMES) {
      const all = [
        ...args,
        `${directory}/program.mjs`,
        `${directory}/paxos.json`,
        command,
        http.urls.join(),
        pem("cert"),
      ];
      try {
        const { stdout, stderr } = await new Deno.Command(command, { args: all }).output();
        assertEquals(
          new TextDecoder().decode(stdout),
          `chosen ${command}\ntrue\nchosen\n`,
          new TextDecoder().decode(stderr),
        );
        ran.push(command);
      } catch (error) {
        // Skip runtimes that are not installed.
        if (!(error instanceof Deno.errors.NotFound)) throw error;
      }
    }
    assert(ran.includes(Deno.execPath()));
    // A client without the secret gets no status.
    const unauthenticated = await servers.client();
    assertEquals(await unauthenticated.status("A", { timeoutMs: 200 }), null);
  },
);
