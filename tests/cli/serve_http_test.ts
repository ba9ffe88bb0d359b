import { credentialNotices } from "../../src/client/diagnosis/credentials.ts";
import { Credentials } from "../../src/cli/serve/credentials.ts";
import { assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { paxos } from "./fake_terminal.ts";

systemTest("serve applies its HTTP flags, and the node that was left without tokens is reported", async () => {
  const logs: Record<string, string> = { A: "", B: "", C: "" };
  await using cluster: Cluster = await Cluster.create({
    printed: (name, line) => logs[name] += `${line}\n`,
    serveArgs: (name) =>
      name === "A"
        ? ["--http=0", "--http-audit", "--http-relative-links", `--http-tokens=${file}`]
        : [name === "B" ? "--metrics=0" : "--http=0"],
  });
  const file: string = `${cluster.directory}/tokens`;
  const token = `${(await paxos(["token", "add", "app", "--write-all", "--file", file])).printed}`.trim();
  await cluster.start();
  await cluster.founded();
  const ask = async (name: string, path: string, init: RequestInit = {}) => {
    await until("the node serves", () => logs[name]!.includes("http://"));
    const response = await fetch(/http:\S+/.exec(logs[name]!) + path, {
      ...init,
      headers: { authorization: `Bearer ${token}` },
    });
    await response.text();
    return response;
  };
  assertEquals([(await ask("B", "/metrics")).status, (await ask("B", "/events")).status], [200, 404]);
  for (const key of ["a", "b"]) await ask("A", `/values/${key}`, { method: "PUT", body: "private" });
  assertMatch((await ask("A", "/values?prefix&limit=1")).headers.get("link")!, /^<[^/]/);
  await until("the write is logged", () => /audit: token app .* set "b": chosen/.test(logs.A!));
  assertEquals([logs.A!.includes("bypasses the tokens"), logs.A!.includes("private")], [true, false]);
  for (const command of ["status", "doctor"]) {
    const { printed } = await paxos([command, "--config", cluster.configFile]);
    assertEquals(`${printed}`.match(/node \w(?= serves HTTP without tokens)/g), ["node C"]);
    assertEquals(`${printed}`.includes("nothing is wrong"), false);
  }
  const refused = await paxos(["serve", "A", "--config", cluster.configFile, "--http=0", "--http-audit", "--verbose"]);
  assertMatch(`${refused.code} ${refused.noted}`, /^2 .*would put values/s);
});

systemTest("nodes are reported while their named tokens or rights differ", async () => {
  await using cluster = await Cluster.create();
  const file = `${cluster.directory}/tokens`;
  const edit = (words: string) => paxos(["token", ...words.split(" "), "--file", file]);
  await edit("add app --read a/ --read b/");
  const nodes = [0, 1].map(() => new Credentials({ "http-tokens": file }, { warn() {}, reloaded() {} }));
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
