import { assertEquals, assertMatch } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { HttpCluster } from "./service.ts";

const folder = new URL("./certificate/", import.meta.url);
const TOKEN = "0123456789abcdef0123456789abcdef";

systemTest("remote access to values requires both TLS and a token", async () => {
  const cert = Deno.readTextFileSync(new URL("cert.pem", folder));
  const key = Deno.readTextFileSync(new URL("key.pem", folder));
  const secure = { host: "0.0.0.0", secret: true, token: TOKEN };
  // First, because this blocks the process, and a node that notices a pause refuses writes for a moment.
  using client = Deno.createHttpClient({ caCerts: [cert] });
  await using http = await HttpCluster.start({ ...secure, certificate: { cert, key } });
  const ask = async (method: string, headers = {}) => {
    const body = method === "PUT" ? { body: "x" } : {};
    const response = await fetch(http.url("/values/x"), { method, headers, client, ...body });
    return [response.status, await response.text()] as const;
  };
  const bearer = { authorization: `Bearer ${TOKEN}` };
  assertMatch(http.url("/"), /^https:/);
  assertEquals((await ask("PUT", bearer))[0], 200, "the token also allows writes");
  assertEquals(await ask("GET", bearer), [200, "x"]);
  assertEquals((await ask("GET"))[0], 401);
  assertEquals((await ask("GET", { authorization: `Bearer ${TOKEN}x` }))[0], 401);
  assertEquals((await ask("PUT", { authorization: TOKEN }))[0], 401);
  for (const [token, status] of [[TOKEN, 200], ["wrong", 403]] as const) {
    const response = await fetch(http.url("/v1/kv/x"), { headers: { "x-consul-token": token }, client });
    assertEquals(response.status, status, await response.text());
  }

  await using clear = await HttpCluster.start(secure);
  assertEquals((await clear.ask("GET", "/v1/kv/x", { "x-consul-token": TOKEN }))[0], 403);
  const response = await fetch(clear.url("/values/x"), { headers: bearer });
  assertEquals([response.status, await response.text()], [
    403,
    "values are served on loopback addresses only, or with a secret, --http-tokens and --http-cert\n",
  ]);
});
