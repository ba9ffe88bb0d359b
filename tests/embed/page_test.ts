// The option `http` of `runNode`.
import { runNode } from "../../src/embed/run_node.ts";
import { encodeTokens, hashOf } from "../../src/server/credentials/token_file.ts";
import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { ReportedError } from "../../src/system/platform/errors.ts";
import { newSecret } from "../../src/system/security/secret.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../assert.ts";
import { Hall } from "../machine/actions/hall.ts";
import { GIT_CHECKOUT, longTest, succeeds, systemTest } from "../permissions.ts";
import { findNodeJs, installPackage, NODE_JS } from "../support/node_js.ts";

const pathOf = (name: string) => fromFileUrl(new URL(`../server/http/certificate/${name}`, import.meta.url));
const TOKENS = encodeTokens([{ name: "seats", read: [], write: ["_machine/seats/"], sha256: [hashOf("seats")] }]);

async function ask(url: string | URL, init?: RequestInit): Promise<string> {
  const response = await fetch(url, init);
  return `${response.status} ${await response.text()}`;
}

systemTest("an embedded node serves its page and reads, refuses writes, and frees its port when it stops", async () => {
  const node = await runNode({ temporary: true, machine: Hall, http: 0 });
  const at = (path: string) => new URL(path, node.pageUrl);
  try {
    await node.client.connect(Hall).do("seat", { hall: "a", count: 2 });
    assertStringIncludes(await ask(at(".")), "200 <!DOCTYPE html>");
    assertStringIncludes(await ask(at("/queries/.collections")), '{"name":"seats","count":2}');
    assertStringIncludes(await ask(at("/metrics")), 'paxos_actions{name="mail",state="waiting"} 0');
    for (const path of ["/values/k", "/commands/seat", "/rpc"]) {
      assertStringIncludes(await ask(at(path), { method: "POST", body: "1" }), "405 ");
    }
    assertStringIncludes(await ask(at("/status"), { headers: { origin: "http://evil.example" } }), "403 ");
    await assertRejects(
      () => runNode({ temporary: true, http: at(".").port }),
      ReportedError,
      "Give the option http another address",
    );
    // An open stream must not hold up the stop.
    const events = await fetch(at("/events"));
    await Promise.all([node.stop(), events.text().catch(() => {})]);
  } finally {
    await node.stop();
  }
  await (await runNode({ temporary: true, http: at(".").port })).stop();
});

systemTest("the count of writes has each command of a batch", async () => {
  await using node = await runNode({ temporary: true, machine: Hall });
  const hall = node.client.connect(Hall, { timeoutMs: 60_000 });
  await Promise.all(Array.from({ length: 500 }, () => hall.do("seat", { hall: "a", count: 1 })));
  const [, count] = /^paxos_updates_learned_total (\d+)/m.exec(await (await node.metrics()).text())!;
  assert(Number(count) >= 500, count);
});

systemTest("with a secret, metrics() names no call or action, and the page names them to a token", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const secretFile = `${directory.path}/secret`;
  const httpToken = `${directory.path}/token`;
  const token = newSecret();
  Deno.writeTextFileSync(secretFile, newSecret(), { mode: 0o600 });
  Deno.writeTextFileSync(httpToken, token, { mode: 0o600 });
  const config = { cluster: "test", nodes: { A: { host: "127.0.0.1", port: 0 } }, secretFile };
  await using node = await runNode({ config, stateDir: directory.path, machine: Hall, http: 0, httpToken });
  await node.client.connect(Hall).do("seat", { hall: "a", count: 1 });
  const names = (text: string) => [...new Set(text.match(/(?<=name=")(seat|mail)(?=")/g))];
  const anonymous = await (await node.metrics()).text();
  assertEquals(names(anonymous), []);
  assertStringIncludes(anonymous, "paxos_commands_total{");
  const headers = { authorization: `Bearer ${token.trim()}` };
  assertEquals(names(await ask(new URL("/metrics", node.pageUrl), { headers })), ["seat", "mail"]);
});

systemTest("an embedded node refuses options that would leave its page open by mistake", async () => {
  const refused: [object, string][] = [
    [{ http: 0, httpTokens: undefined }, "httpTokens is empty"],
    [{ http: 0, httpTokenFile: "tokens" }, "no option httpTokenFile"],
    [{ http: 0, httpCert: "cert.pem" }, "go together"],
    [{ http: 0, httpTokens: "tokens" }, "Tokens need a cluster with a secret"],
    [{ http: NaN }, "use a port"],
  ];
  for (const [options, error] of refused) {
    await assertRejects(() => runNode({ temporary: true, ...options }), ReportedError, error);
  }
});

const PROGRAM = `
  import { get } from "node:https";
  import { once } from "node:events";
  import { readFileSync, writeFileSync } from "node:fs";
  import { connect } from "node:net";
  import { setTimeout } from "node:timers/promises";
  import { text } from "node:stream/consumers";
  import { collection, machine } from "@paxos/client/machine";
  import { runNode } from "@paxos/client/server";
  const Hall = machine({ name: "hall", collections: { seats: collection(), notes: collection() }, commands: {} });
  const [httpCert, httpKey] = process.argv.slice(2);
  const options = { machine: Hall, temporary: true, http: "0.0.0.0:0", log() {} };
  const open = await runNode(options);
  const local = (node, path) => new URL(path, node.pageUrl.replace("0.0.0.0", "127.0.0.1"));
  for (const path of ["ui.js", "/status", "/values?prefix="]) console.log((await fetch(local(open, path))).status);
  await open.stop();
  const config = { cluster: "hall", nodes: { A: { host: "127.0.0.1", port: 0 } }, secretFile: "secret" };
  const files = { config, stateDir: "state", httpCert, httpKey, httpTokens: "tokens" };
  const secured = await runNode({ ...options, temporary: false, ...files });
  for (const [token, name] of [["wrong", "seats"], ["seats", "notes"], ["seats", "seats"]]) {
    const call = { ca: readFileSync(httpCert), servername: "localhost", headers: { authorization: "Bearer " + token } };
    const url = local(secured, "/queries/.collections?argument=" + JSON.stringify({ prefix: "_machine/" + name + "/" }));
    const response = await new Promise((resolve, reject) => get(url, call, resolve).on("error", reject));
    console.log(response.statusCode, (await text(response)).includes('"count":0'));
  }
  process.chdir("/");
  writeFileSync(new URL("tokens", import.meta.url), ${JSON.stringify(encodeTokens([]))});
  const call = { ca: readFileSync(httpCert), servername: "localhost", headers: { authorization: "Bearer seats" } };
  const status = () => new Promise((done) => get(local(secured, "/status"), call, (one) => done(one.resume().statusCode)));
  for (let tries = 0; tries < 200 && await status() === 200; tries++) await setTimeout(50);
  console.log(await status());
  // A connection without a handshake must not hold up the stop.
  await once(connect(local(secured, "/").port, "127.0.0.1").on("error", () => {}), "connect");
  await status();
  const limit = setTimeout(10_000, "hangs", { ref: false });
  console.log(await Promise.race([secured.stop(), limit]));
  process.exit();`;

longTest("on Node.js, other hosts get the page's data only with a certificate and a token's rights", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const cwd = directory.path;
  installPackage(cwd);
  Deno.writeTextFileSync(`${cwd}/main.mjs`, PROGRAM);
  Deno.writeTextFileSync(`${cwd}/tokens`, TOKENS, { mode: 0o600 });
  Deno.writeTextFileSync(`${cwd}/secret`, newSecret(), { mode: 0o600 });
  // In a namespace of its own, 0.0.0.0 is only loopback.
  const command = ["-rn", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", findNodeJs()!, "main.mjs"];
  const args = [...command, pathOf("cert.pem"), pathOf("key.pem")];
  const { stdout, stderr } = await new Deno.Command("unshare", { args, cwd }).output();
  const lines = new TextDecoder().decode(stdout).trim().split("\n");
  const expected = ["200", "200", "403", "401 false", "403 false", "200 true", "401", "null"];
  assertEquals(lines, expected, new TextDecoder().decode(stderr));
}, { needs: [GIT_CHECKOUT, NODE_JS, "npm", "ip", succeeds("network namespaces", "unshare", "-rn", "true")] });

systemTest("an open stream of an embedded node holds no memory for what it has delivered", async () => {
  const program = fromFileUrl(new URL("../server/http/long_stream_program.ts", import.meta.url));
  const args = [
    "run",
    "--allow-net=127.0.0.1",
    "--v8-flags=--expose-gc",
    "--import-map=src/npm_import_map.json",
    program,
  ];
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  const bytes = parseFloat(new TextDecoder().decode(stdout));
  assert(bytes < 50, `${bytes} bytes for each piece ${new TextDecoder().decode(stderr)}`);
});
