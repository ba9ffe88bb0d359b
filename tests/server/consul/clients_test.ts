// Real Consul clients against paxos, and paxos against real Consul.
import { assertEquals, assertMatch } from "../../assert.ts";
import { TestTokens } from "../http/access.ts";
import { HttpCluster } from "../http/service.ts";
import { longTest } from "../../permissions.ts";
import { firstSoakSeed } from "../../support/soak_seeds.ts";
import { TOKEN } from "../../support/tokens.ts";
import { consulCommand, inBothModes, SCENARIOS, traefik } from "./clients.ts";
import { clusterFacts, transcript } from "./differential.ts";
import { Nodes } from "./nodes.ts";
import { all, ask, Programs, startConsul } from "./programs.ts";

for (const { name, needs, run } of SCENARIOS) {
  if (needs.length > 0) longTest(`${name}, with and without a master`, () => inBothModes(run), { needs });
}

longTest("with a secret, Consul's command works with a token, and reads nothing without one", async () => {
  await using nodes = new Nodes("cli/", []);
  await nodes.startAll();
  await consulCommand([nodes.url("A"), nodes.url("B"), nodes.url("C")], TOKEN);
  await using programs = new Programs();
  const { code, output } = await programs.start(["consul", "kv", "get", `-http-addr=${nodes.url("A")}`, "cli/a/y"]);
  assertEquals(code, 1);
  assertMatch(output, /403/);
}, { needs: ["consul"] });

longTest("random requests get the same answers from paxos and from Consul", async () => {
  const seeds = Number(Deno.env.get("PAXOS_SEEDS") ?? 5);
  const first = firstSoakSeed(seeds) + 1;
  await using consul = await startConsul();
  await using plain = await HttpCluster.start();
  await using master = await HttpCluster.start({ master: true });
  for (let seed = first; seed < first + seeds; seed++) {
    const servers = [[consul.url], plain.urls, master.urls];
    const [expected, ...actual] = await all(servers.map((urls) => transcript(urls, seed, 100)));
    for (const [at, entry] of expected!.entries()) {
      for (const entries of actual) assertEquals(entries[at], entry, `seed ${seed}, request ${at}`);
    }
  }
  for (const { urls } of [plain, master]) assertEquals(await clusterFacts(urls[0]), await clusterFacts(consul.url));
}, { needs: ["consul"] });

longTest(
  "under a token for some keys, Traefik, consul kv export and listings work as they do with Consul",
  async () => {
    const read = ["traefik/", "app/a/", "app/b/x"];
    const acl = { enabled: true, default_policy: "deny", tokens: { master: "root", agent: "root" } };
    await using consul = await startConsul({ primary_datacenter: "dc1", acl });
    const Rules = read.map((prefix) => `key_prefix "${prefix}" { policy = "read" }`).join("\n");
    const { ID } = (await ask(consul.url, "PUT", "acl/policy?token=root", { Name: "proxy", Rules })).json;
    const token: string = (await ask(consul.url, "PUT", "acl/token?token=root", { Policies: [{ ID }] })).json.SecretID;
    await using http = await HttpCluster.start({
      secret: true,
      tokens: new TestTokens({ root: { write: [""] }, [token]: { read } }),
    });
    await using programs = new Programs();

    const observe = async (urls: readonly [string, string, string]) => {
      const [url] = urls;
      for (const key of ["app/a/1", "app/a/2/3", "app/b/x1", "app/b/y", "app/c", "traefik2/secret"]) {
        await ask(url, "PUT", `kv/${key}?token=root`, key);
      }
      await traefik(urls, token);
      const seen: unknown[] = [];
      for (const prefix of ["", "traefik", "app", "app/", "app/b/", "app/a/2"]) {
        seen.push(
          JSON.parse(await programs.run("consul", "kv", "export", `-http-addr=${url}`, `-token=${token}`, prefix)),
        );
        for (const separator of ["", "/", "p/"]) {
          seen.push((await ask(url, "GET", `kv/${prefix}?keys&separator=${separator}&token=${token}`)).json);
        }
      }
      for (
        const path of [`status/leader?token=${token}`, `status/peers?token=${token}`, "kv/app/c", "kv/app/c?token=gone"]
      ) {
        seen.push([path, (await ask(url, "GET", path)).status]);
      }
      return seen;
    };
    assertEquals(await observe(http.urls), await observe([consul.url, consul.url, consul.url]));
  },
  { needs: ["consul", "traefik"] },
);
