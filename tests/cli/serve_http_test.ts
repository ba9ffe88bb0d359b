import { credentialNotices } from "../../src/client/diagnosis/credentials.ts";
import { Credentials } from "../../src/server/credentials/credentials.ts";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";
import { serveHere, type Serving } from "../support/serve_here.ts";
import { until } from "../support/until.ts";
import { paxos } from "./fake_terminal.ts";

systemTest("serve applies its HTTP flags, and the node that was left without tokens is reported", async () => {
  await using cluster = await Cluster.create({ secret: true });
  const file = `${cluster.directory}/tokens`;
  const token = `${(await paxos(["token", "add", "app", "--write-all", "--file", file])).printed}`.trim();
  const serve = (...args: string[]) => serveHere([...args, "--config", cluster.configFile]);
  await using a = await serve("A", "--http=0", "--http-audit", "--http-relative-links", `--http-tokens=${file}`);
  await using b = await serve("B", "--metrics=0");
  await using _c = await serve("C", "--http=0");
  await cluster.founded(cluster.names);
  const ask = async (node: Serving, path: string, init: RequestInit = {}) => {
    const [url] = await until("the node serves", () => /http:\/\/\S+/.exec(node.log));
    const response = await fetch(url + path, {
      ...init,
      headers: { authorization: `Bearer ${token}` },
    });
    await response.text();
    return response;
  };
  assertEquals((await ask(b, "/metrics")).status, 200);
  assertEquals((await ask(b, "/events")).status, 404);
  for (const key of ["a", "b"]) await ask(a, `/values/${key}`, { method: "PUT", body: "private" });
  assertMatch((await ask(a, "/values?prefix&limit=1")).headers.get("link")!, /^<[^/]/);
  await until("the write is logged", () => /audit: token app .* set "b": chosen/.test(a.log));
  assert(!a.log.includes("private"), a.log);
  for (const command of ["status", "doctor"]) {
    const { printed } = await paxos([command, "--config", cluster.configFile]);
    assertEquals(`${printed}`.match(/node \w(?= serves HTTP without tokens)/g), ["node C"]);
    assertEquals(`${printed}`.includes("nothing is wrong"), false);
  }
});

systemTest("nodes are reported while their named tokens or rights differ", async () => {
  await using cluster = await Cluster.create();
  const file = `${cluster.directory}/tokens`;
  const edit = (words: string) => paxos(["token", ...words.split(" "), "--file", file]);
  await edit("add app --read a/ --read b/");
  const nodes = [0, 1].map(() =>
    new Credentials({ hasSecret: true, "http-tokens": file }, { warn() {}, reloaded() {} })
  );
  const changes = { "set app --read b/ --read a/": 0, "set app --read a/": 1, "rotate app": 1, "remove app": 1 };
  for (const [words, notices] of Object.entries(changes)) {
    await edit(words);
    const counts = nodes.map((node) => {
      node.poll();
      return credentialNotices(nodes.map((it, index) => ({ name: `${index}`, credentials: it.report("") }))).length;
    });
    assertEquals(counts, [notices, 0], words);
  }
});
