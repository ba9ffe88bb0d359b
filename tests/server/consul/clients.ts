// Unmodified Consul clients. Each scenario takes the URLs of three nodes, and passes against Consul too.
import { freePorts } from "../../../src/cli/shared/local_cluster.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { HttpCluster } from "../http/service.ts";
import { openTofu } from "./opentofu.ts";
import { all, ask, Programs, until } from "./programs.ts";

type Urls = readonly [string, string, string];

export const SCENARIOS = [
  { name: "consul kv, lock and watch work", needs: ["consul"], run: consulCommand },
  { name: "Traefik follows its keys", needs: ["traefik"], run: traefik },
  { name: "two runs of OpenTofu take turns on a state of 2 MB", needs: ["tofu"], run: openTofu },
  { name: "a session lasts twice its TTL, and its lock delay follows", needs: [], run: sessionExpiry },
];

export async function inBothModes(run: (urls: Urls) => Promise<void>): Promise<void> {
  await all([false, true].map(async (master) => {
    await using http = await HttpCluster.start({ master });
    await run(http.urls);
  }));
}

/** The token may write `cli/`. */
export async function consulCommand(urls: Urls, token = ""): Promise<void> {
  await using programs = new Programs();
  let calls = 0;
  const line = (command: string, ...args: string[]) => [
    "consul",
    ...command.split(" "),
    `-http-addr=${urls[calls++ % urls.length]}`,
    `-token=${token}`,
    ...args,
  ];
  const consul = (command: string, ...args: string[]) => programs.run(...line(command, ...args));

  assertMatch(await consul("members"), /^A +127\.0\.0\.1:\d+ +alive +server .* dc1/m);
  assertMatch(await consul("info"), /leader_addr = 127\.0\.0\.1:\d+/);

  await consul("kv put", "cli/a/x", "one");
  assertEquals(await consul("kv get", "cli//a/./x"), "one");
  const index = /ModifyIndex +(\d+)/.exec(await consul("kv get", "-detailed", "cli/a/x"))![1]!;
  const swap = (value: string) => programs.start(line("kv put", "-cas", `-modify-index=${index}`, "cli/a/x", value));
  assertEquals([(await swap("two")).code, (await swap("three")).code], [0, 1]);

  const bytes = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  programs.write("bytes", bytes);
  await consul("kv put", "-flags=42", "cli/b", "@bytes");
  programs.write("export.json", await consul("kv export", "cli/"));
  await consul("kv delete", "-recurse", "cli/");
  await consul("kv import", "@export.json");
  assertEquals(await consul("kv get", "-keys", "cli/"), "cli/a/\ncli/b");
  assertEquals(await (await fetch(`${urls[0]}/v1/kv/cli/b?raw&token=${token}`)).bytes(), bytes);

  // `consul lock` can exit with an error when it races with others to clean up, so only the effect counts.
  const maxHolders = async (limit: number, script: string) => {
    const job = `echo 1 >>held${limit}; ${script}; echo -1 >>held${limit}`;
    await all([1, 2, 3, 4].map(() => programs.start(line("lock", `-n=${limit}`, `cli/lock${limit}`, job))));
    const changes = programs.read(`held${limit}`).trim().split("\n").map(Number);
    assertEquals(changes.length, 8);
    let holders = 0;
    return Math.max(...changes.map((change) => holders += change));
  };
  assertEquals(await maxHolders(1, "sleep 0.2"), 1);
  assertEquals(await maxHolders(2, "until [ $(wc -l <held2) -ge 2 ]; do sleep 0.1; done; sleep 0.5"), 2);

  programs.start(line("watch", "-type=keyprefix", "-prefix=cli/a/", "cat >seen"));
  const sees = (...keys: string[]) =>
    until(
      `the watch sees ${keys}`,
      () => `${JSON.parse(programs.read("seen")).map(({ Key = "" }) => Key)}` === `${keys}`,
    );
  await sees("cli/a/x");
  await consul("kv put", "cli/a/y", "new");
  await sees("cli/a/x", "cli/a/y");
  await consul("kv delete", "cli/a/x");
  await sees("cli/a/y");
}

/** The token may read `traefik/`. The keys are written with the token `root`. */
export async function traefik(urls: Urls, token = ""): Promise<void> {
  const admin = token && "token=root";
  await using programs = new Programs();
  const address = `127.0.0.1:${freePorts(1)[0]}`;
  const route = async (router: string, path: string) => {
    await ask(urls[0], "PUT", `kv/traefik/http/routers/${router}/service?${admin}`, "ping@internal");
    await ask(urls[0], "PUT", `kv/traefik/http/routers/${router}/rule?${admin}`, `Path(\`${path}\`)`);
  };
  const serves = (path: string, status: number) =>
    until(`Traefik answers ${path} with ${status}`, async () => {
      return (await fetch(`http://${address}${path}`, { method: "HEAD" })).status === status;
    });
  await route("a", "/one");
  programs.start([
    "traefik",
    "--global.checknewversion=false",
    "--global.sendanonymoususage=false",
    `--entrypoints.web.address=${address}`,
    "--ping.manualrouting=true",
    "--ping.entrypoint=web",
    "--providers.providersthrottleduration=100ms",
    `--providers.consul.endpoints=${new URL(urls[1]).host}`,
    ...token ? [`--providers.consul.token=${token}`] : [],
  ]);
  await serves("/one", 200);
  await route("a", "/two");
  await route("b", "/three");
  await all([serves("/one", 404), serves("/two", 200), serves("/three", 200)]);
  await ask(urls[2], "DELETE", `kv/traefik/http/routers/a/?recurse&${admin}`);
  await serves("/two", 404);
}

/** The timing of sessions, on which Patroni's safety depends. Consul needs a TTL of at least 10 seconds. */
async function sessionExpiry([a, b, c]: Urls, ttlMs = 2000): Promise<void> {
  const create = async (options: object) => (await ask(a, "PUT", "session/create", options)).json.ID;
  const acquire = (session: string) => ask(b, "PUT", `kv/expiry/lock?acquire=${session}`, "held");
  const heir = await create({ LockDelay: "0s", Behavior: "delete" });
  const holder = await create({ TTL: `${ttlMs}ms`, LockDelay: "1s" });
  assertEquals([(await acquire(holder)).json, (await acquire(heir)).json], [true, false]);
  const held = await ask(c, "GET", "kv/expiry/lock");
  assertEquals(
    await ask(c, "GET", `kv/expiry/lock?index=${held.index}&wait=0.3s`),
    held,
    "a timeout is a normal answer",
  );

  const renewedMs = performance.now();
  assertEquals((await ask(c, "PUT", `session/renew/${holder}`)).json[0].ID, holder);
  const [released] = (await ask(b, "GET", `kv/expiry/lock?index=${held.index}&wait=1m`)).json;
  assertEquals([released.Session, atob(released.Value)], [undefined, "held"]);
  assert(performance.now() - renewedMs >= 2 * ttlMs, "a session lasts twice its TTL after a renewal");
  assertEquals((await ask(a, "PUT", `session/renew/${holder}`)).status, 404);
  assertEquals((await ask(a, "GET", `session/info/${holder}`)).json, []);
  const refused = await ask(a, "PUT", `kv/expiry/other?acquire=${holder}`);
  assertEquals([refused.status, refused.text.slice(0, 15)], [500, "invalid session"]);

  await until("the lock delay ends", async () => (await acquire(heir)).json);
  assert(performance.now() - renewedMs >= 2 * ttlMs + 1000, "the lock delay follows the expiry");
  await ask(a, "PUT", `session/destroy/${heir}`);
  assertEquals((await ask(c, "GET", "kv/expiry/lock")).status, 404);
}
