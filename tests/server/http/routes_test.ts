// Every route against every kind of token. A new route needs its requests in route_cases.ts.
import { CONSUL_ROUTES } from "../../../src/server/consul/api.ts";
import { ROUTES } from "../../../src/server/http/routes.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { TestTokens } from "./access.ts";
import { CASES, FOREIGN_KEY, type Need } from "./route_cases.ts";
import { HttpCluster } from "./service.ts";

Deno.test("the access tests have cases for every route", () => {
  assertEquals(Object.keys(CASES).sort(), [...ROUTES.keys(), ...CONSUL_ROUTES.keys()].sort());
  for (const [path, cases] of Object.entries(CASES)) {
    assert(cases.length > 0 && cases.every(([, line]) => line.includes(` ${path.replace(/(.)\/$/, "$1")}`)), path);
  }
});

const VALID: Need[] = ["nothing", "monitor", "token"];
const READER: Need[] = [...VALID, "read any", "read app", "read all"];
const WRITER: Need[] = [...VALID, "read any", "read app", "write any", "write app"];
const FULL: Need[] = [...READER, ...WRITER, "write all", "own lease"];
const TOKENS = {
  other: { write: ["other/"] },
  powerless: {},
  elsewhere: { write: ["elsewhere/", "*"] },
  reader: { read: ["app/"] },
  app: { write: ["app/"] },
  neighbour: { write: ["app/"] },
  auditor: { read: [""] },
  admin: { write: [""] },
  unnamed: { name: null, write: [""] },
};
const CALLERS: Record<string, Need[]> = {
  "": ["nothing"],
  wrong: ["nothing"],
  powerless: VALID,
  elsewhere: [...VALID, "read any", "write any"],
  reader: [...VALID, "read any", "read app"],
  app: [...WRITER, "own lease"],
  neighbour: WRITER,
  auditor: READER,
  admin: FULL,
  unnamed: FULL,
};

const VALUE = "swordfish";

/** Stores what must not leak: a key's name and value, the empty key's value, and the name of a session. */
async function plant(http: HttpCluster) {
  using client = await http.servers.client(http.secretFile);
  const grant = (lease: string, owner: string) =>
    ({ op: "grant", lease, note: `token ${owner}\nconsul  A`, name: owner === "app" ? "" : VALUE }) as const;
  const { outcome } = await client.kv.txn([
    grant("foreign", "other"),
    { op: "set", key: FOREIGN_KEY, value: VALUE, lease: "foreign" },
    { op: "set", key: "", value: VALUE },
  ]);
  assertEquals(outcome, "chosen");
}

async function send(url: string, method: string, token: string, body?: string) {
  const headers = { ...(token && { authorization: `Bearer ${token}` }), "content-type": "application/json" };
  const response = await fetch(url, { method, headers, ...(body && { body }) });
  if (response.headers.get("content-type") !== "text/event-stream") {
    return [response.status, await response.text()] as const;
  }
  for await (const chunk of response.body!) return [response.status, new TextDecoder().decode(chunk)] as const;
  throw new Error("no event");
}

/** `refusals` are the right status codes for a request that lacks a right. */
async function tryAll(http: HttpCluster, token: string, has: Need[], refusals: number[], base = http.url("")) {
  const problems: string[] = [];
  let hasSeenValue = false;
  for (const [need, line, json] of Object.values(CASES).flat()) {
    const granted = need === "own lease" && await send(http.url("/leases?ttl=1h"), "POST", "app");
    const own = granted && granted[0] === 200 ? JSON.parse(granted[1]).lease : "foreign";
    const request = `${line} ${JSON.stringify(json) ?? ""}`.replaceAll("$OWN", own).replaceAll("$FOREIGN", "foreign")
      .replaceAll("$NEW", crypto.randomUUID().slice(-12));
    const [method, path, body] = request.split(" ");
    const [status, text] = await send(base + path, method!, token, body);
    const served = /^\/(commands|queries)\//.test(path!) ? [501] : [200, 404, 409, 410, 412];
    const refused = refusals.map((code) => code === 401 && path!.startsWith("/v1/") ? 403 : code);
    const isRight = (has.includes(need) ? served : refused).includes(status);
    const leaks = [VALUE, btoa(VALUE), "classified"].some((word) => text.includes(word) && !request.includes(word));
    hasSeenValue ||= leaks;
    if (!isRight || (leaks && !has.includes("read all"))) problems.push(`${token}: ${request}: ${status} ${text}`);
  }
  assertEquals(problems, []);
  assertEquals(hasSeenValue, has.includes("read all"), token);
}

longTest("every route serves exactly the tokens that have its right, and shows no others a foreign key", async () => {
  await using http = await HttpCluster.start({ secret: true, tokens: new TestTokens(TOKENS) });
  await plant(http);
  const foreign = () => send(http.url("/values?prefix=other/"), "GET", "other");
  const before = await foreign();
  for (const [token, has] of Object.entries(CALLERS)) {
    await tryAll(http, token, has, [token in TOKENS ? 403 : 401]);
    if (has !== FULL) assertEquals(await foreign(), before, token);
  }
});

systemTest("with a secret and no token file, only the probes and the files of the page are served", async () => {
  await using http = await HttpCluster.start({ secret: true });
  await plant(http);
  for (const token of ["", "guessed"]) await tryAll(http, token, ["nothing"], [403]);
});

longTest("without a secret, an address that other hosts can reach serves no values", async () => {
  await using open = await HttpCluster.start({ host: "0.0.0.0" });
  await plant(open);
  await tryAll(open, "", ["nothing", "monitor"], [403]);
});

longTest("a token gets no values without TLS from other hosts, and the metrics address has only probes", async () => {
  const metricsAddress = { host: "127.0.0.1", port: 0 };
  await using http = await HttpCluster.start({ host: "0.0.0.0", tokens: new TestTokens(TOKENS), metricsAddress });
  await plant(http);
  await tryAll(http, "admin", ["nothing", "monitor"], [403]);
  await tryAll(http, "admin", ["nothing"], [404], http.metricsUrl);
  assertEquals((await send(`${http.metricsUrl}/metrics`, "GET", ""))[0], 200);
});
