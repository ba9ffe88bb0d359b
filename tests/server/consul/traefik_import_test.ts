// Compares what Traefik reads from imported keys with what its file provider makes of the same file.
import { freePorts } from "../../../src/cli/shared/local_cluster.ts";
import { assertEquals } from "../../assert.ts";
import { paxos } from "../../cli/fake_terminal.ts";
import { longTest } from "../../permissions.ts";
import { HttpCluster } from "../http/service.ts";
import { Programs, until } from "./programs.ts";

/** No request is sent to the servers. */
function routes(ports: readonly number[], middlewares: string, tls: string): string {
  return `http:
  routers:
    shop:
      rule: Path(\`/shop\`)
      entryPoints: [traefik]
      middlewares: ${middlewares}
      service: shop
      tls: ${tls}
  middlewares:
    zip:
      compress: {}
    cors:
      headers:
        accessControlAllowMethods: [GET, PUT]
        customRequestHeaders: {X-Version: "1.10", X-Removed: ""}
  services:
    shop:
      loadBalancer:
        passHostHeader: false
        sticky:
          cookie: {}
        servers:
${ports.map((port) => `          - url: http://127.0.0.1:${port}\n`).join("")}`;
}

/** Starts Traefik, and returns its configuration without the provider's name. */
async function configurationFrom(provider: string, setting: string): Promise<unknown> {
  await using programs = new Programs();
  const address = `127.0.0.1:${freePorts(1)[0]}`;
  programs.start([
    "traefik",
    "--global.checknewversion=false",
    "--global.sendanonymoususage=false",
    "--api.insecure=true",
    `--entrypoints.traefik.address=${address}`,
    "--providers.providersthrottleduration=100ms",
    `--providers.${provider}.${setting}`,
  ]);
  let text = "";
  await until(`Traefik has the routes of its ${provider} provider`, async () => {
    text = await (await fetch(`http://${address}/api/rawdata`)).text();
    return text.includes(`shop@${provider}`);
  });
  // The generated name of a cookie also depends on the provider.
  return JSON.parse(text.replaceAll(`@${provider}`, "").replace(/"_[\da-f]{5}"/, '"generated"'));
}

for (const master of [false, true]) {
  longTest(`Traefik reads an import like the file, also after lists shrink (master: ${master})`, async () => {
    await using http = await HttpCluster.start({ master });
    await using files = new Programs();
    const { cluster, nodes } = http.servers;
    files.write("paxos.json", JSON.stringify({ cluster, nodes }));
    const file = `${files.directory}/routes.yml`;
    const options = [
      "--prefix",
      "traefik/",
      "--numbered-lists",
      "--overwrite",
      "--config",
      `${files.directory}/paxos.json`,
    ];
    const ports = freePorts(3);
    const versions = [
      routes(ports, "[zip, cors]", "{options: null}"),
      routes(ports.slice(1), "[cors]", "{domains: [{main: a.test, sans: [b.test, c.test]}]}"),
      routes(ports.slice(2), "[]", "{domains: []}"),
      routes(ports, "[cors, zip]", "{}"),
    ];
    for (const text of versions) {
      files.write("routes.yml", text);
      assertEquals((await paxos(["kv", "import", file, ...options])).code, 0);
      assertEquals(
        await configurationFrom("consul", `endpoints=${new URL(http.urls[0]).host}`),
        await configurationFrom("file", `filename=${file}`),
      );
    }
  }, { needs: ["traefik"] });
}
