// Variables that are meant for other Deno programs do not change where or how `paxos` serves HTTP.
import { get, type IncomingMessage } from "node:http";
import { assertEquals, assertStringIncludes } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { Cluster } from "../../support/cluster.ts";
import { PaxosProcess } from "../../support/paxos_process.ts";

longTest("serve --http ignores the runtime's address override and automatic compression", async () => {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  // A node that tried to listen here would exit, because the port is in use.
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const addresses = {
    A: `tcp:127.0.0.1:${taken.addr.port}`,
    B: `duplicate,tcp:127.0.0.1:${taken.addr.port}`,
    C: `unix:${cluster.directory}/socket`,
  };
  const urls = await Promise.all(
    Object.entries(addresses).map(async ([name, address]) => {
      const env = { DENO_SERVE_ADDRESS: address, DENO_SERVE_AUTOMATIC_COMPRESSION: "1" };
      const node = new PaxosProcess(
        ["serve", name, "--quiet", "--http", "0", "--config", cluster.configFile],
        () => {},
        env,
      );
      cluster.running.set(name, node);
      return /http:\/\/127\.0\.0\.1:\d+/.exec(await node.line(/serves HTTP on/))![0];
    }),
  );
  assertEquals((await cluster.client.propose("text ".repeat(1000), { timeoutMs: 30_000 })).outcome, "chosen");

  for (const url of urls) {
    // `fetch` would hide the encoding.
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      get(`${url}/value`, { agent: false, headers: { "accept-encoding": "gzip" } }, resolve).on("error", reject)
    );
    await response.toArray();
    assertEquals([response.statusCode, response.headers["content-encoding"]], [200, undefined]);
    assertEquals(response.headers.etag?.[0], '"', "the ETag is strong");
  }
  assertEquals([...Deno.readDirSync(cluster.directory)].filter(({ name }) => name === "socket"), []);
});

systemTest("the lab ignores the runtime's address override, and reaches local nodes without a proxy", async () => {
  const answering = (text: string) =>
    Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, () => new Response(`data: "${text}"\n\n`));
  await using node = answering("node");
  await using proxy = answering("proxy");
  const env = {
    DENO_SERVE_ADDRESS: `tcp:127.0.0.1:${proxy.addr.port}`,
    HTTP_PROXY: `http://127.0.0.1:${proxy.addr.port}`,
    NO_PROXY: "",
    no_proxy: "",
  };
  const origins = ["127.0.0.1", "localhost"].map((host) => `http://${host}:${node.addr.port}`);
  const lab = new PaxosProcess(["lab", "--no-open", "--attach", origins.join(",")], () => {}, env);
  try {
    const [url] = /http:\/\/127\.0\.0\.1:\d+\//.exec(await lab.line(/http:\/\//))!;
    for (const index of origins.keys()) {
      const reader = (await fetch(`${url}live/${index}`)).body!.getReader();
      assertStringIncludes(new TextDecoder().decode((await reader.read()).value), '"node"');
      await reader.cancel();
    }
  } finally {
    await lab.kill();
  }
});
