// From `token add --output` and a home-made certificate to a request over HTTPS.
import { once } from "node:events";
import { connect } from "node:tls";
import { Credentials } from "../../../src/server/credentials/credentials.ts";
import { platform as commonJs } from "../../../src/system/platform/node_platform.ts";
import { assertEquals, assertMatch, assertRejects } from "../../assert.ts";
import { paxos } from "../../cli/fake_terminal.ts";
import { systemTest } from "../../permissions.ts";
import { Authority } from "../../support/certificates.ts";
import { HttpCluster } from "./service.ts";

systemTest("the files of token add --output reach a node over HTTPS, and each refusal says what is wrong", async () => {
  const directory = Deno.makeTempDirSync();
  using _ = { [Symbol.dispose]: () => Deno.removeSync(directory, { recursive: true }) };
  const file = (name: string, text?: string) => {
    if (text !== undefined) Deno.writeTextFileSync(`${directory}/${name}`, text);
    return `${directory}/${name}`;
  };
  const authority = new Authority();
  const { cert, key } = authority.issue();
  const pem = file("both.pem", key + cert + authority.cert);
  const tokenFile = file("tokens", '{"tokens": []}');
  const flags = { "http-tokens": tokenFile, "http-cert": pem, "http-key": pem, hasSecret: true };
  const credentials = new Credentials(flags, { warn() {}, reloaded() {} });
  const certificate = credentials.certificate!;
  await using http = await HttpCluster.start({ tokens: credentials.tokens, certificate });
  const add = (name: string, output: string, ca = pem, url = http.url("")) => {
    const options = ["--output", file(output), "--url", url, "--ca-file", ca];
    return paxos(["token", "add", name, "--write", "shop/", "--file", tokenFile, ...options]);
  };
  const put = async (...connection: string[]) => {
    const { code, printed, noted } = await paxos(["kv", "put", "shop/a", "1", ...connection]);
    return [code, ...printed, ...noted].join(" ");
  };
  const config = ["--config", file("shop/paxos.json")];

  const { code, printed } = await add("shop", "shop");
  assertEquals(
    [code, printed, Deno.readTextFileSync(file("shop/ca.pem"))],
    [0, [], cert + authority.cert],
    "without the key",
  );
  assertEquals(["shop", "shop/token"].map((name) => Deno.statSync(file(name)).mode! & 0o777), [0o700, 0o600]);
  const before = Deno.readTextFileSync(tokenFile);
  const refused = [await add("b", "shop"), await add("b", "b", ""), await add("b", "b", pem, "http://db1")];
  assertEquals([refused.map(({ code }) => code > 0), Deno.readTextFileSync(tokenFile)], [[true, true, true], before]);
  credentials.poll();
  assertMatch(await put(...config), /^0 chosen/);

  const statusAs = async (host: string) => {
    const socket = connect({ host: "127.0.0.1", port: Number(new URL(http.url("")).port), ca: authority.cert });
    socket.write(`GET /livez HTTP/1.1\r\nHost: ${host}\r\n\r\n`);
    const [answer] = await once(socket, "data");
    await once(socket.destroy(), "close");
    return Number(`${answer}`.split(" ")[1]);
  };
  const hosts = ["A.example.com:8443", "a.b.example.com", "example.com", "a.example.org"];
  assertEquals(await Promise.all(hosts.map(statusAs)), [200, 403, 403, 403], "only the certificate's names pass");

  const url = ["--url", http.url("")];
  assertMatch(await put(...url, "--ca-file", pem), /^2 .*the token is missing/);
  await paxos(["token", "remove", "shop", "--file", tokenFile]);
  credentials.poll();
  assertMatch(await put(...config), /^2 .*the token is unknown/);
  const stranger = file("stranger.pem", new Authority().cert);
  assertMatch(await put(...url, "--ca-file", stranger), /^2 .*not trusted.*that the CA file has its issuer/);
  Object.assign(certificate, authority.selfSigned());
  assertMatch(await put(...config), /^2 .*not trusted.*CA:FALSE/);
  // Deno's `node:tls` would accept this certificate, and forged ones too.
  const address = { hostname: "127.0.0.1", port: Number(new URL(http.url("")).port) };
  const connecting = () => commonJs.connectTls(address, new AbortController().signal, certificate.cert);
  await assertRejects(connecting, Error, "CaUsedAsEndEntity");
});
