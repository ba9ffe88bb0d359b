// One or more requests for every route, each with the least rights that it needs.

/** `app` stands for the prefix `app/`, and `all` for every key. */
export type Need =
  | "nothing"
  | "monitor"
  | "token"
  | "read any"
  | "read app"
  | "read all"
  | "write any"
  | "write app"
  | "write all"
  | "own lease"
  | "secret";

/** `$OWN` is a new lease of token `app`, `$FOREIGN` a lease of another token, and `$NEW` an unused ID. */
export type Case = readonly [need: Need, request: string, body?: unknown];

export const FOREIGN_KEY = "other/classified";

const kv = (Verb: string, Key: string, more = {}) => ({ KV: { Verb, Key, ...more } });
const set = (key: string, more = {}) => ({ op: "set", key, value: "v", ...more });

/** Each request once inside the prefix, and once for every way to miss it. */
function around(right: "read" | "write", make: (key: string) => [string, unknown?]): Case[] {
  const outside = right === "read" ? [FOREIGN_KEY, "other/", "app"] : ["other/scratch", "app", "apple/k"];
  return [[`${right} app`, ...make("app/k")], ...outside.map((key): Case => [`${right} all`, ...make(key)])];
}

const reads = (...requests: string[]) => requests.flatMap((line) => around("read", (k) => [line.replace("KEY", k)]));
const writes = (...requests: string[]) => requests.flatMap((line) => around("write", (k) => [line.replace("KEY", k)]));
const leased = (request: string, body?: unknown): Case[] => [["own lease", request, body]];
const get = (need: Need, ...paths: string[]) =>
  Object.fromEntries(paths.map((path): [string, Case[]] => [path, [[need, `GET ${path}`]]]));

const timeoutMs = 5000;
const rpc = (
  operation: string,
  more = {},
): [string, unknown] => ["POST /rpc?node=B", { operation, requestId: "1", ...more }];
const proposal = (update: object) =>
  rpc("propose", { update: { value: null, session: [1, "$NEW", 1], ...update }, timeoutMs });

export const CASES: Record<string, Case[]> = {
  ...get("nothing", "/metrics", "/healthz", "/livez", "/readyz", "/serving", "/ui", "/ui/"),
  ...get("monitor", "/status", "/events"),
  ...get("token", "/token", "/value/", "/v1/session/", "/v1/catalog/datacenters"),
  ...get("token", "/v1/status/leader", "/v1/status/peers"),
  ...get("token", "/v1/agent/members", "/v1/agent/self"),
  "/value": [["read all", "GET /value"], ["write all", "PUT /value?cas=1"], ["write all", "DELETE /value?cas=1"]],
  "/values": [
    ["read all", "GET /values"],
    ["read all", "GET /values?prefix="],
    ["read app", "GET /values?prefix=app/&cursor=app/b&limit=9"],
    ...reads("GET /values?prefix=KEY", "GET /values?prefix=KEY&keys&local", "GET /values?prefix=KEY&after=0"),
    ...reads("GET /values?prefix=KEY&keys&separator=/"),
    ...writes("DELETE /values?prefix=KEY", "DELETE /values?prefix=KEY&atomic=false"),
  ],
  "/values/": [
    ["read app", "GET /values/app%2F..%2Fother%2Fclassified"],
    ...reads("GET /values/KEY", "HEAD /values/KEY", "GET /values/KEY?json&local", "GET /values/KEY?after=999999"),
    ...writes("PUT /values/KEY", "PUT /values/KEY?ttl=1h", "PUT /values/KEY?cas=1", "DELETE /values/KEY"),
    ...leased("PUT /values/app/k?lease=$OWN"),
  ],
  "/changes": [
    ["read all", "GET /changes?prefix=&after=1"],
    ...reads("GET /changes?key=KEY", "GET /changes?prefix=KEY"),
  ],
  "/history": [["read app", "GET /history?key=app/a"], ["read all", `GET /history?key=${FOREIGN_KEY}`], [
    "read all",
    "GET /history?key=",
  ]],
  // Without a machine, these answer 501. See machine_test.ts.
  "/commands/": [["token", "POST /commands/add"]],
  "/queries/": [["token", "GET /queries/size"]],
  "/jobs": [["read all", "GET /jobs"], ...reads("GET /jobs?prefix=KEY")],
  "/rpc": [
    ["token", ...rpc("open")],
    ["token", ...rpc("status", { reach: false })],
    ["token", ...rpc("leases", { timeoutMs })],
    ...around("read", (key) => rpc("get", { key, local: false, timeoutMs })),
    ...around("read", (key) => rpc("list", { key, prefix: true, local: true, timeoutMs })),
    ["read app", ...rpc("list", { key: "app/", prefix: true, within: [["other/", true]], local: true, timeoutMs })],
    ...around("read", (key) => rpc("watch", { key, from: null, timeoutMs })),
    ...around("read", (key) => rpc("changes", { key, prefix: true, after: 1, timeoutMs: 0 })),
    ["read all", ...rpc("explain", { instanceNumber: 1 })],
    ...around("write", (key) => proposal({ key, value: "v" })),
    ...around("write", (key) => proposal({ steps: [set(key)] })),
    ...leased(...proposal({ steps: [{ op: "revoke", lease: "$OWN" }] })),
    ["secret", ...proposal({ steps: [], quota: 5000 })],
    ["secret", ...rpc("remove", { member: "C", memory: null, timeoutMs })],
    ["secret", ...rpc("advance", { instanceNumber: 9999, timeoutMs })],
  ],
  "/txn": [
    ...around("write", (key) => ["POST /txn", [set("app/k"), set(key)]]),
    ...around("write", (key) => ["POST /txn", [{ op: "delete", key, prefix: true }]]),
    ["write all", "POST /txn", [{ op: "check", key: FOREIGN_KEY, ifValue: "guess" }, set("app/k")]],
    ["write all", "POST /txn", [{ op: "check", key: "", ifExists: true }]],
    ["write app", "POST /txn", [{ op: "grant", lease: "$NEW" }, set("app/k", { lease: "$NEW" })]],
    ["write any", "POST /txn", [{ op: "grant", lease: "$FOREIGN" }, { op: "revoke", lease: "$FOREIGN" }]],
    ...leased("POST /txn", [{ op: "revoke", lease: "$OWN" }, { op: "grant", lease: "$OWN" }]),
    ...leased("POST /txn", [{ op: "renew", lease: "$OWN" }]),
  ],
  "/leases": [
    ["token", "GET /leases?details"],
    ["token", "GET /leases?limit=1000&details"],
    ["write any", "POST /leases?ttl=1h"],
  ],
  "/leases/": [
    ["token", "GET /leases/$FOREIGN?details"],
    ...leased("PUT /leases/$OWN"),
    ...leased("DELETE /leases/$OWN"),
  ],
  "/v1/kv/": [
    ["read any", "GET /v1/kv/?recurse"],
    ["read any", "GET /v1/kv?keys"],
    ["read all", "GET /v1/kv//other/classified"],
    ["read app", "GET /v1/kv//app/k"],
    ...reads("GET /v1/kv/KEY?raw"),
    // A listing of `app` leaves out what lies outside `app/`.
    ...reads("GET /v1/kv/KEY?recurse&stale", "GET /v1/kv/KEY?keys&index=1&wait=1ms")
      .map(([need, line]): Case => [line.includes("/app?") ? "read app" : need, line]),
    ...writes("PUT /v1/kv/KEY", "PUT /v1/kv/KEY?release=$FOREIGN", "DELETE /v1/kv/KEY", "DELETE /v1/kv/KEY?recurse"),
    ...leased("PUT /v1/kv/app/k?acquire=$OWN"),
  ],
  "/v1/txn": [
    ...["get", "get-or-empty", "get-tree", "check-index", "check-session", "check-not-exists"].flatMap((
      verb,
    ): Case[] => [
      ...around("read", (key) => ["PUT /v1/txn", [kv("get-or-empty", "app/k"), kv(verb, key)]]),
      ["write app", "PUT /v1/txn", [kv("set", "app/k"), kv(verb, "app/k", { Session: "$NEW" })]],
      ["write all", "PUT /v1/txn", [kv("set", "app/k"), kv(verb, FOREIGN_KEY, { Session: "$NEW" })]],
    ]),
    ...["set", "cas", "lock", "unlock", "delete", "delete-cas", "delete-tree"].flatMap((verb) =>
      around("write", (key) => ["PUT /v1/txn", [kv(verb, key, { Session: "$NEW" })]])
    ),
    ...leased("PUT /v1/txn", [kv("lock", "app/k", { Session: "$OWN" })]),
  ],
  "/v1/session/create/": [["write any", "PUT /v1/session/create"]],
  "/v1/session/renew/": leased("PUT /v1/session/renew/$OWN"),
  "/v1/session/destroy/": leased("PUT /v1/session/destroy/$OWN"),
  "/v1/session/list/": [["token", "GET /v1/session/list"], ["token", "GET /v1/session/list?stale&index=1"]],
  "/v1/session/info/": [["token", "GET /v1/session/info/$FOREIGN"]],
  "/v1/session/node/": [["token", "GET /v1/session/node/A"]],
};
