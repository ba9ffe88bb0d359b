import { assertEquals, assertMatch } from "../../assert.ts";
import type { PaxosClient, ProposeOutcome } from "../../../src/client/client.ts";
import { machine, Refusal } from "../../../src/machine/machine.ts";
import type { StoreOptions } from "../../../src/server/http/store.ts";
import { createShares } from "../../../src/server/http/shares.ts";
import { ValueService } from "../../../src/server/http/value_service.ts";
import { read } from "../../support/documents.ts";
import { systemTest } from "../../permissions.ts";
import { HttpCluster } from "./service.ts";
import { fullAccess } from "./access.ts";
import { received, requestTo } from "./messages.ts";

systemTest("GET, PUT and DELETE of values honour ETag preconditions", async () => {
  await using http = await HttpCluster.start();
  const [nothing, , none] = await http.ask("GET", "/value");
  assertEquals([nothing, none], [404, "there is no value\n"]);
  const [created, first, outcome] = await http.ask("PUT", "/values/primary", { body: "db-1", "if-none-match": "*" });
  assertEquals([created, JSON.parse(outcome).outcome], [200, "chosen"]);
  assertEquals(await http.ask("GET", "/values/primary", { name: "B" }), [200, first, "db-1"]);
  assertEquals(await http.ask("GET", "/values/primary", { "if-none-match": first! }), [304, first, ""]);

  const change = { body: "db-2", "if-match": first! };
  const [changed, second] = await http.ask("PUT", "/values/primary", change);
  const [refused, , reason] = await http.ask("PUT", "/values/primary", change);
  assertEquals([changed, refused], [200, 412]);
  assertMatch(JSON.parse(reason).reason, /^instance \d+ decided the value, not instance \d+$/);
  assertEquals((await http.ask("PUT", "/values/primary", { body: "db-3", "if-none-match": "*" }))[0], 412);

  await http.ask("PUT", "/value", { body: "hé\n" });
  await http.ask("PUT", "/values/a%2Fb%20c", { body: "" });
  assertEquals((await http.ask("GET", "/value?local"))[2], "hé\n");
  assertEquals(JSON.parse((await http.ask("GET", "/values"))[2]), { primary: "db-2", "a/b c": "" });
  assertEquals((await http.ask("DELETE", "/values/primary", { "if-match": first! }))[0], 412);
  assertEquals((await http.ask("DELETE", "/values/primary", { "if-match": second! }))[0], 200);
  assertEquals((await http.ask("GET", "/values/primary"))[0], 404);
});

systemTest("preconditions accept weak tags, tag lists and *, and unchanged reads return 304", async () => {
  await using http = await HttpCluster.start();
  const put = async (body: string, headers: Record<string, string>) =>
    (await http.ask("PUT", "/values/x", { body, ...headers })).slice(0, 2);
  const [, first] = await put("1", { "if-none-match": '"7", "8"' });
  assertEquals((await put("2", { "if-match": `"7", W/${first}` }))[0], 200, "a list");
  assertEquals((await put("3", { "if-match": `"7", ${first}` }))[0], 412, "it has changed");
  const [status, third] = await put("3", { "if-match": "*" });
  assertEquals([status, (await put("4", { "if-none-match": `"7",${third}` }))[0]], [200, 412]);
  assertEquals((await http.ask("GET", "/values/x", { "if-none-match": `"7", W/${third}` }))[0], 304);

  const [, all] = await http.ask("GET", "/values");
  await http.ask("PUT", "/value", { body: "no part of them" });
  assertEquals((await http.ask("GET", "/values", { "if-none-match": all! }))[0], 304);
  await http.ask("DELETE", "/values/x");
  assertEquals((await http.ask("GET", "/values", { "if-none-match": all! }))[0], 200);
});

systemTest(
  "status codes distinguish a failed precondition, an oversized value, a full store and a refused command",
  async () => {
    const Picky = machine({
      name: "picky",
      collections: {},
      commands: {
        bad() {
          throw new Refusal({}, "it is bad");
        },
      },
    });
    await using http = await HttpCluster.start({ createMachine: () => new Picky() });
    const put = async (path: string, body: string, headers = {}) => {
      const response = await fetch(http.url(path), { method: "PUT", body, headers });
      await response.body?.cancel();
      return [response.status, response.headers.get("retry-after")];
    };
    await (await http.servers.client()).setQuota(3000);
    assertEquals(await put("/values/a", "x".repeat(2000)), [200, null]);
    assertEquals(await put("/values/a", "1", { "if-none-match": "*" }), [412, null], "the condition does not hold");
    assertEquals(await put("/values/b", "x".repeat(2_000_000)), [413, null], "the value is too long");
    assertEquals(await put("/values/b", "x".repeat(2000)), [507, null], "there is no room for it");
    assertEquals(await put("/value", "bad"), [409, null], "the state machine refuses it");
  },
);

systemTest("every write outcome maps to a documented status code, with Retry-After only when busy", async () => {
  const outcome = { reason: "because", node: "A" };
  const cases: [ProposeOutcome, status: number, retryAfter: string | null][] = [
    [{ ...outcome, outcome: "chosen", instanceNumber: 7, result: null }, 200, null],
    [{ ...outcome, outcome: "unknown" }, 504, null],
    [{ ...outcome, outcome: "not_chosen", cause: "condition" }, 412, null],
    [{ ...outcome, outcome: "not_chosen", cause: "too_large" }, 413, null],
    [{ ...outcome, outcome: "not_chosen", cause: "no_room" }, 507, null],
    [{ ...outcome, outcome: "not_chosen", cause: "refused" }, 409, null],
    [{ ...outcome, outcome: "not_chosen", cause: "busy" }, 503, "1"],
  ];
  for (const [result, status, retryAfter] of cases) {
    const client = { propose: () => Promise.resolve(result) } as unknown as PaxosClient;
    const node = { state: { runner: { program: null } } };
    const service = new ValueService(
      {
        client,
        node,
        name: "A",
        shares: createShares("A", { add() {} }),
        stopping: new AbortController().signal,
      } as unknown as StoreOptions,
    );
    const url = new URL("http://localhost/value");
    const response = received(
      await service.answer(requestTo(url, { method: "PUT", body: "x" }), url, fullAccess(service.options)),
    );
    assertEquals([response.status, response.headers.get("retry-after")], [status, retryAfter], JSON.stringify(result));
    assertMatch(read("src/docs/reference/http.md").text, new RegExp(`^\\| ${status} `, "m"));
  }
});

systemTest("?after= long-polls until a key is created or deleted", async () => {
  await using http = await HttpCluster.start();
  const [, absent] = await http.ask("GET", "/values/x");
  const waiting = http.ask("GET", `/values/x?after=${JSON.parse(absent!)}`);
  await http.ask("PUT", "/values/other", { body: "of no interest" });
  const [, tag] = await http.ask("PUT", "/values/x", { body: "1" });
  assertEquals(await waiting, [200, tag, "1"]);
  assertEquals(
    await http.ask("GET", `/values/x?after=${JSON.parse(absent!)}`),
    [200, tag, "1"],
    "it has changed already",
  );
  const deletion = http.ask("GET", `/values/x?after=${tag}`, { name: "B" });
  await http.ask("DELETE", "/values/x");
  assertEquals((await deletion)[0], 404);
});

systemTest("?after= with an ETag of an earlier cluster returns the current state at once", async () => {
  await using http = await HttpCluster.start();
  const [, tag] = await http.ask("PUT", "/values/x", { body: "1" });
  assertEquals(await http.ask("GET", "/values/x?after=5000"), [200, tag, "1"], "the cluster was re-created");
  const client = await http.servers.client();
  await client.advance(20_000_000);
  await client.get({ node: "A" });
  assertEquals(await http.ask("GET", "/values/x?after=5000"), [200, tag, "1"], "it was recovered with an older value");
  assertEquals((await http.ask("GET", "/values?prefix=x&after=20000000"))[0], 200);
  const { headers } = await fetch(http.url("/values?prefix=x"), { method: "HEAD" });
  assertEquals(Number(headers.get("resume-revision")) > 20_000_000, true, "a quiet list resumes at the present");
  const waiting = http.ask("GET", `/values/x?after=${JSON.parse(tag!)}`);
  await http.ask("GET", "/values/x");
  const [, next] = await http.ask("PUT", "/values/x", { body: "2" });
  assertEquals(await waiting, [200, next, "2"], "a value that survived the recovery is no change");
});

systemTest("every node accepts HTTP writes when the cluster has a master", async () => {
  await using http = await HttpCluster.start({ master: true });
  for (const name of ["A", "B", "C"]) assertEquals((await http.ask("PUT", "/value", { body: name, name }))[0], 200);
  assertEquals((await http.ask("GET", "/value"))[2], "C");
});

systemTest("malformed and oversized HTTP requests are rejected without effect", async () => {
  await using http = await HttpCluster.start();
  const cases: [method: string, path: string, status: number, more?: Record<string, string>][] = [
    ["PUT", "/value", 413, { body: "x".repeat(2_000_001) }],
    ["PUT", "/value", 412, { body: "x", "if-match": "*" }],
    ["PUT", "/value", 412, { body: "x", "if-match": 'W/"7"' }],
    ["PUT", "/value", 412, { body: "x", "if-match": '"7"', "if-none-match": "*" }],
    ["PUT", "/value", 400, { body: "x", "if-match": "7" }],
    ["PUT", "/value", 400, { body: "x", "if-none-match": '"7" or "8"' }],
    ["GET", "/value?after=soon", 400],
    ["GET", "/values", 412, { "if-match": '"77"' }],
    ["PUT", "/value", 400, { body: "x", "content-range": "bytes 0-0/9" }],
    ["PUT", `/values/${"k".repeat(1025)}`, 400, { body: "x" }],
    ["POST", "/value", 405, { body: "x" }],
    ["PATCH", "/value", 405, { body: "x" }],
    ["PUT", "/values", 405, { body: "x" }],
    ["DELETE", "/values", 405],
    ["PUT", "/values/", 404, { body: "x" }],
    ["PUT", "/value/x", 404, { body: "x" }],
    ["PUT", "/values/%zz", 404, { body: "x" }],
    ["PUT", "/status", 405, { body: "x" }],
    ["GET", "/nowhere", 404],
  ];
  for (const [method, path, status, more] of cases) {
    assertEquals(
      (await http.ask(method, path, more))[0],
      status,
      `${method} ${path} ${JSON.stringify(more)?.slice(0, 60)}`,
    );
  }
  const binary = await fetch(http.url("/value"), { method: "PUT", body: new Uint8Array([0xff, 0xfe]) });
  assertEquals([binary.status, await binary.text()], [
    400,
    "the value is not UTF-8 text: encode it, for example with base64, or add ?binary\n",
  ]);
  assertEquals((await http.ask("GET", "/value"))[0], 404);
});

systemTest("a non-loopback service without TLS serves no values", async () => {
  await using open = await HttpCluster.start({ host: "0.0.0.0" });
  for (const path of ["/value", "/values", "/values/x"]) assertEquals((await open.ask("GET", path))[0], 403, path);
  assertEquals((await open.ask("GET", "/healthz"))[0], 200);
});

const PYTHON = `
import sys, urllib.request as r, urllib.error as e
url = sys.argv[1]
def put(value, **headers):
    try:
        return r.urlopen(r.Request(url, value, headers, method="PUT")).headers["ETag"]
    except e.HTTPError as error:
        return error.code
tag = put(b"db-1")
print(r.urlopen(url).read().decode(), put(b"db-2", **{"If-Match": tag}) != tag, put(b"db-3", **{"If-Match": tag}))
`;
const NODE = `
const http = require("node:http"), url = process.argv[1];
const ask = (method, headers, body) => new Promise((done) => {
  const request = http.request(url, { method, headers }, (response) => {
    let text = "";
    response.on("data", (part) => text += part).on("end", () => done({ code: response.statusCode, tag: response.headers.etag, text }));
  });
  request.end(body);
});
(async () => {
  const { tag } = await ask("PUT", {}, "db-1");
  const { text } = await ask("GET", {});
  const codes = [await ask("PUT", { "if-match": tag }, "db-2"), await ask("PUT", { "if-match": tag }, "db-3")];
  console.log(text, codes[0].tag !== tag ? "True" : "False", codes[1].code);
})();
`;
const CURL = `
tag=$(curl -si -X PUT --data db-1 "$1" | sed -n 's/^etag: \\(.*\\)\\r$/\\1/p')
put() { curl -s -o /dev/null -w '%{http_code}' -X PUT -H "If-Match: $tag" --data "$1" "$2"; }
value=$(curl -s "$1"); [ "$(put db-2 "$1")" = 200 ] && changed=True
echo "$value $changed $(put db-3 "$1")"
`;

const CLIENTS = [
  ["curl", "sh", "-c", CURL, "sh"],
  ["python3", "python3", "-c", PYTHON],
  ["node", "node", "-e", NODE],
] as const;

for (const [name, command, ...args] of CLIENTS) {
  systemTest(`conditional HTTP writes work from ${name} without a client library`, async () => {
    await using http = await HttpCluster.start();
    const output = await new Deno.Command(command, { args: [...args, http.url(`/values/${name}`)] }).output();
    const printed = new TextDecoder().decode(output.stdout) + new TextDecoder().decode(output.stderr);
    assertEquals(printed, "db-1 True 412\n");
  }, { needs: [name] });
}

systemTest("a long poll of /values wakes on any key, and a large value arrives whole", async () => {
  await using http = await HttpCluster.start();
  const [, tag] = await http.ask("GET", "/values");
  const waiting = http.ask("GET", `/values?after=${tag}`);
  const body = "é😀".repeat(3000);
  await http.ask("PUT", "/values/k", { body });
  assertEquals(JSON.parse((await waiting)[2]), { k: body });
  assertEquals((await http.ask("HEAD", "/values/k"))[0], 200);
});

systemTest("the host check covers HTTP/2, and the Bearer scheme is case-insensitive", async () => {
  await using http = await HttpCluster.start({ token: "t" });
  const status = async (host: string) => {
    const headers = ["-H", `Host: ${host}`, "-H", "Authorization: bearer t"];
    const args = ["-si", "--noproxy", "*", "--http2-prior-knowledge", ...headers, http.url("/values")];
    return new TextDecoder().decode((await new Deno.Command("curl", { args }).output()).stdout).slice(0, 10);
  };
  assertEquals([await status("localhost"), await status("www.example.com")], ["HTTP/2 200", "HTTP/2 403"]);
}, { needs: ["curl"] });
