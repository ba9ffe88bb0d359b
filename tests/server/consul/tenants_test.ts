import { freePorts, LocalCluster } from "../../../src/cli/shared/local_cluster.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { runPaxos } from "../../support/paxos_process.ts";
import { TOKEN } from "../../support/tokens.ts";
import { AS_POSTGRES, PATRONI_NEEDS, patroniConfiguration } from "./patroni.ts";
import { Postgres } from "./postgres.ts";
import { Programs, until } from "./programs.ts";
import { VaultServer } from "./vault_server.ts";

const TENANTS = [
  { name: "patroni", prefix: "service/pg/", lock: "service/pg/leader" },
  { name: "vault", prefix: "vault/", lock: "vault/core/lock" },
];

async function startPatroni(url: string, token: string) {
  const programs = new Programs();
  const [api, database] = freePorts(2);
  const guide = patroniConfiguration("db", programs.directory, "127.0.0.1", api, database);
  assert(guide.includes("http://127.0.0.1:8500"));
  programs.write("patroni.yml", guide.replace("http://127.0.0.1:8500", url).replace(TOKEN, token));
  await programs.run("chown", "postgres", ".");
  const ended = programs.start(
    [...AS_POSTGRES, "sh", "-c", "echo $$ >pid; exec patroni patroni.yml >log 2>&1"],
    600_000,
  );
  const postgres = new Postgres(programs.directory, database);
  return {
    isPrimary: async () => await postgres.query("create table if not exists probe ()") !== null,
    async [Symbol.asyncDispose]() {
      postgres[Symbol.dispose]();
      // Patroni then stops its database.
      Deno.kill(Number(programs.read("pid")), "SIGTERM");
      await ended;
      await programs[Symbol.asyncDispose]();
    },
  };
}

longTest("Patroni and Vault share a cluster, and neither token reaches the other's keys or session", async () => {
  await using files = new Programs();
  const file = `${files.directory}/paxos.tokens`;
  const tokens: Record<string, string> = {};
  for (const { name, prefix } of TENANTS) {
    tokens[name] = (await runPaxos(["token", "add", name, "--write", prefix, "--file", file])).stdout.trim();
  }
  const log: string[] = [];
  const serveArgs = ["--http-tokens", file, "--http-audit"];
  await using cluster = new LocalCluster({
    count: 3,
    http: true,
    secret: true,
    serveArgs,
    printed: (_, line) => log.push(line),
  });
  await cluster.start();
  const urls = Object.values(cluster.nodes).map(({ port }) => `http://127.0.0.1:${port}`);
  const ask = async (name: string, request: string, url = urls[2]!) => {
    const [method, path, body] = request.split(" ");
    const response = await fetch(url + path, {
      method: method!,
      body: body ?? null,
      headers: { authorization: `Bearer ${tokens[name]}` },
    });
    return { status: response.status, text: await response.text() };
  };
  for (const url of urls) {
    await until("the node is ready", async () => (await ask("", "GET /readyz", url)).status === 200);
  }

  await using patroni = await startPatroni(urls[0]!, tokens.patroni!);
  await using vault = new VaultServer(urls[1]!, tokens.vault!);
  await vault.initialize();
  await vault.call("POST", "secret/data/db", { data: { password: "swordfish" } });
  await until("PostgreSQL takes writes", patroni.isPrimary, 120_000);
  const holders = () =>
    Promise.all(
      TENANTS.map(async ({ name, lock }) => JSON.parse((await ask(name, `GET /v1/kv/${lock}`)).text)[0].Session),
    );
  await until("both hold their lock", async () => (await holders()).every(Boolean));
  const sessions = await holders();
  assertEquals(log.filter((line) => /forbidden|unauthorized/.test(line)), [], "their own prefixes suffice");

  for (const [index, { name, prefix: own }] of TENANTS.entries()) {
    const { prefix, lock } = TENANTS[1 - index]!;
    const session = sessions[1 - index];
    const requests = [
      ...[`GET /v1/kv/${lock}`, `GET /v1/kv/${prefix}?recurse`, `GET /values/${lock}`],
      ...[`GET /changes?prefix=${prefix}&after=1`, `PUT /v1/txn [{"KV":{"Verb":"get-tree","Key":"${prefix}"}}]`],
      ...[`PUT /v1/kv/${lock}?release=${session}`, `DELETE /v1/kv/${lock}`, `PUT /v1/kv/${own}k?acquire=${session}`],
      ...[`PUT /v1/session/destroy/${session}`, `PUT /v1/session/renew/${session}`, `DELETE /leases/${session}`],
      `POST /txn [{"op":"revoke","lease":"${session}"}]`,
    ];
    for (const url of urls) {
      for (const request of requests) assertEquals((await ask(name, request, url)).status, 403, `${name}: ${request}`);
      const keys: string[] = JSON.parse((await ask(name, "GET /v1/kv/?keys", url)).text);
      assertEquals([keys.length > 0, keys.filter((key) => !key.startsWith(own))], [true, []]);
      const { text } = await ask(name, "GET /v1/session/list", url);
      assertEquals([text.includes(sessions[index]), text.includes(session)], [true, false]);
    }
  }

  const earlier = log.length;
  await until(
    "both renew their session",
    () => sessions.every((id) => log.slice(earlier).join().includes(`renew lease ${id}: chosen`)),
  );
  assertEquals([await holders(), await patroni.isPrimary(), await vault.role()], [sessions, true, "active"]);
  assertEquals((await vault.call("GET", "secret/data/db")).data.data, { password: "swordfish" });
  assertMatch(log.join("\n"), /token patroni .*set "service\/pg\/leader".*chosen, revision \d+/);
  assertEquals(log.filter((line) => ["conn_url", ...Object.values(tokens)].some((text) => line.includes(text))), []);
}, { needs: [...PATRONI_NEEDS, "vault"] });
