// The calls that a recording makes to a complete cluster. Later calls see what earlier ones wrote.
import type { Call, Content } from "./store_calls.ts";

const BYTES = { base64: "AP/+gAoB" };
const MAX_FLAGS = "18446744073709551615";
const timeoutMs = 8000;

const paxos = (line: string, more: Partial<Call> = {}) => ({ args: line.split(" "), ...more }) as Call;
const http = (method: string, path: string, body?: Content): Call => ({ method, path, ...(body && { body }) });
const saving = (name: string, field: string, call: Call): Call => ({ ...call, saves: [name, field] });
const datagram = (operation: string, fields: object): Call => ({ request: { operation, ...fields, timeoutMs } });
const transaction = (sequence: number, ...steps: object[]): Call =>
  datagram("propose", { update: { value: null, session: [0, "recorded", sequence], steps } });
const consulTransaction = (...operations: object[]): Call =>
  http("PUT", "/v1/txn", JSON.stringify(operations.map((KV) => ({ KV }))));

const SWITCH = JSON.stringify([
  { op: "check", key: "app/mode", ifValue: "green" },
  { op: "set", key: "app/next", value: "ü €", ifExists: false },
  { op: "delete", key: "app/mode" },
]);

const KV_COMMANDS: readonly Call[] = [
  paxos("kv put app/mode red"),
  saving("REVISION", "revision", paxos("kv put app/mode blue --expect red --json --timeout 8s")),
  paxos("kv put app/mode green --expect-revision $REVISION"),
  paxos("kv put app/mode x --expect-revision $REVISION --json"),
  paxos("kv put app/mode x --expect-none"),
  paxos("kv put app/bytes -", { input: BYTES }),
  paxos("kv put app/lines -", { input: "a\r\nb\n" }),
  paxos("kv put app/alive yes --ttl 1h --json"),
  paxos("kv put held yes --ttl 1h --keep-alive", { stopsAfter: 1 }),
  paxos("kv put held yes --keep-alive"),
  paxos("kv put * x"),
  ...["held", "held --json", "app/mode", "app/mode --raw", "app/bytes", "app/bytes --json", "app/alive --json"]
    .map((args) => paxos(`kv get ${args}`)),
  ...["app/", "app/ --keys", "app/ --json", "absent/", "--keys --json"].map((args) => paxos(`kv list ${args}`)),
  paxos("kv get app/mode --local"),
  paxos("kv watch app/ --prefix", { stopsAfter: 4 }),
  paxos("kv watch app/mode --json", { stopsAfter: 1 }),
  { args: ["kv", "watch", "app/lines", "--", "sh", "-c", "cat; exit 7"] },
  paxos("kv txn", { input: SWITCH }),
  paxos("kv txn - --json", { input: SWITCH }),
  paxos("kv txn", { input: '[{"op":"unknown"}]' }),
  paxos("kv del app/next --expect other"),
  paxos("kv del app/alive --json"),
  paxos("kv del app/alive"),
  paxos("kv unknown"),
];

/** Imports, pages, resumed watches, leases and the quota. */
const LARGE_STORE_CALLS: readonly Call[] = [
  paxos("quota 300MB"),
  paxos("quota --json"),
  paxos("kv import - --prefix big/ --format env", { input: "A=1\nB=2\nC=3\n" }),
  paxos("kv import - --prefix big/", { input: '{"A":"other"}' }),
  paxos("kv import - --prefix big/ --overwrite --delete --dry-run", { input: '{"A":"other"}' }),
  paxos("kv export big/"),
  paxos("kv list big/ --limit 1 --after big/A"),
  paxos("kv list big/ --limit 2 --json"),
  http("GET", "/values?prefix=big/&limit=2"),
  http("GET", "/v1/catalog/datacenters"),
  saving("START", "revision", http("GET", "/changes?prefix=big/")),
  saving("LEASE", "lease", paxos("lease grant 1h --name web --json")),
  paxos("kv put big/A leased --lease $LEASE"),
  paxos("kv put big/A kept --keep-lease"),
  paxos("kv put big/B @file --literal"),
  ...["show $LEASE", "list --limit 1", "renew $LEASE", "revoke $LEASE", "show $LEASE"].map((line) =>
    paxos(`lease ${line}`)
  ),
  http("GET", "/changes?prefix=big/&after=$START"),
  paxos("kv watch big/B --from $START --json", { stopsAfter: 1 }),
  paxos("kv del big/ --prefix --json"),
];

const OPERATOR_COMMANDS: readonly Call[] = [
  paxos("backup saved.json"),
  paxos("backup -"),
  paxos("kv del app/ --prefix"),
  paxos("kv put app/next other"),
  paxos("restore saved.json"),
  paxos("restore saved.json --overwrite"),
  paxos("restore -", { input: '{"app/flat":"yes"}' }),
  paxos("kv list --json"),
  paxos("recover A --dry-run"),
  paxos("recover A --dry-run --from saved.json --above 5000"),
  paxos("recover A --from saved.json"),
  paxos("recover A --from absent.json"),
  paxos("version"),
  paxos("completions bash"),
];

const DATAGRAMS: readonly Call[] = [
  { request: { operation: "open", renews: true } },
  transaction(
    1,
    { op: "grant", lease: "one", ttlMs: 3_600_000, behavior: "release", lockDelayMs: 0, name: "name", note: "note" },
    { op: "grant", lease: "two", endsWhenEmpty: false },
    { op: "set", key: "udp/lock", value: "me", lease: "one", acquire: true },
    { op: "set", key: "udp/bytes", value: BYTES.base64, binary: true, flags: MAX_FLAGS, ifRevision: 0 },
  ),
  transaction(2, { op: "renew", lease: "one" }, { op: "check", key: "udp/lock", ifLease: "one", ifValue: "me" }),
  transaction(3, { op: "set", key: "udp/lock", value: "you", lease: "two", acquire: true }),
  transaction(4, { op: "check", key: "udp/lock" }, { op: "check", key: "udp/absent", ifExists: true }),
  transaction(5, { op: "check", key: "udp/lock", ifValue: "you" }),
  transaction(6, { op: "renew", lease: "absent" }),
  transaction(7, { op: "grant", lease: "one" }),
  transaction(8, { op: "set", key: "udp/lock", value: "still me", keepLease: true }),
  transaction(9, { op: "unknown" }),
  datagram("list", { key: "udp/", prefix: true, local: false }),
  datagram("list", { key: "udp/", prefix: true, keysOnly: true, local: true }),
  datagram("list", { key: "udp/bytes", prefix: false, local: false }),
  datagram("list", { key: "udp/", prefix: false, local: false }),
  datagram("get", { key: "udp/bytes", local: false }),
  datagram("watch", { key: "udp/", prefix: true, from: 0 }),
  datagram("leases", {}),
  datagram("leases", { lease: "two" }),
  transaction(10, { op: "revoke", lease: "one" }, { op: "revoke", lease: "two" }),
  datagram("list", { key: "udp/lock", prefix: false, local: false }),
  transaction(11, { op: "delete", key: "udp/", prefix: true }),
  datagram("advance", { instanceNumber: 100_000 }),
  datagram("advance", { instanceNumber: -1 }),
  datagram("leases", { clusterId: "other" }),
];

const STORE_ROUTES: readonly Call[] = [
  saving("REVISION", "revision", http("PUT", "/values/web/a?cas=0", "one")),
  http("PUT", "/values/web/a?cas=0", "x"),
  http("PUT", "/values/web/a?cas=$REVISION", "two"),
  http("DELETE", "/values/web/a?cas=$REVISION"),
  http("PUT", "/values/web/bytes?binary", BYTES),
  http("PUT", "/values/web/bytes", BYTES),
  http("PUT", "/values/web/a%20b%3F%C3%BC?ttl=1h", "expires"),
  saving("LEASE", "lease", http("POST", "/leases?ttl=3600")),
  http("PUT", "/values/web/leased?lease=$LEASE", "mine"),
  ...["/web/a", "/web/a?json", "/web/bytes", "/web/bytes?binary", "/web/bytes?json", "/web/leased?json", "?prefix=web/"]
    .map((path) => http("GET", `/values${path}`)),
  ...["?keys&prefix=web/", "?prefix=web/&after=0", "?prefix=web/&local", "?prefix=absent/", "?prefix=web/&unknown"]
    .map((query) => http("GET", `/values${query}`)),
  http("HEAD", "/values/web/a"),
  http("GET", "/leases"),
  ...["GET", "PUT", "POST", "DELETE", "DELETE", "GET"].map((method) => http(method, "/leases/$LEASE")),
  http("GET", "/values/web/leased"),
  http("POST", "/leases"),
  http("POST", "/txn", '[{"op":"set","key":"web/a","value":"three","ifValue":"two"}]'),
  http("POST", "/txn", '[{"op":"delete","key":"web/bytes"},{"op":"check","key":"web/a","ifValue":"two"}]'),
  http("POST", "/txn", "{}"),
  http("GET", "/txn"),
  http("DELETE", "/values?prefix="),
  http("DELETE", "/values?prefix=web/"),
  http("GET", "/livez"),
  http("GET", "/readyz"),
];

const SESSION = '{"Name":"primary","Node":"db-1","TTL":"1h","LockDelay":"0s","Behavior":"release"}';

const CONSUL_ROUTES: readonly Call[] = [
  http("GET", "/v1/agent/self"),
  http("GET", "/v1/status/leader"),
  http("PUT", `/v1/kv/c/bytes?flags=${MAX_FLAGS}`, BYTES),
  http("PUT", "/v1/kv/c/dir/empty"),
  http("PUT", "/v1/kv/c/a?cas=0", "one"),
  http("PUT", "/v1/kv/c/a?cas=0", "x"),
  saving("INDEX", "ModifyIndex", http("GET", "/v1/kv/c/a")),
  http("PUT", "/v1/kv/c/a?cas=$INDEX", "two"),
  http("DELETE", "/v1/kv/c/a?cas=$INDEX"),
  ...["a?index=$INDEX&wait=5s", "a?stale&dc=dc1", "bytes?raw", "?recurse", "?keys", "?keys&separator=/", "absent"]
    .map((path) => http("GET", `/v1/kv/c/${path}`)),
  saving("SESSION", "ID", http("PUT", "/v1/session/create", SESSION)),
  saving("OTHER", "ID", http("PUT", "/v1/session/create")),
  http("PUT", "/v1/session/create", '{"Checks":["service:web"]}'),
  http("PUT", "/v1/kv/c/lock?acquire=$SESSION", "me"),
  http("PUT", "/v1/kv/c/lock?acquire=$OTHER", "you"),
  http("GET", "/v1/kv/c/lock"),
  ...["list", "info/$SESSION", "node/db-1", "create"].map((path) => http("GET", `/v1/session/${path}`)),
  http("PUT", "/v1/session/renew/$SESSION"),
  consulTransaction(
    { Verb: "check-session", Key: "c/lock", Session: "$SESSION" },
    { Verb: "check-not-exists", Key: "c/b" },
    { Verb: "set", Key: "c/b", Value: BYTES.base64, Flags: 7 },
    { Verb: "cas", Key: "c/c", Value: "Yw==", Index: 0 },
    { Verb: "lock", Key: "c/d", Session: "$SESSION" },
    { Verb: "unlock", Key: "c/d", Session: "$SESSION" },
    { Verb: "delete", Key: "c/bytes" },
    { Verb: "delete-cas", Key: "c/absent", Index: 1 },
    { Verb: "delete-tree", Key: "c/dir/" },
  ),
  consulTransaction({ Verb: "get", Key: "c/b" }, { Verb: "get-tree", Key: "c/" }),
  consulTransaction({ Verb: "delete", Key: "c/b" }, { Verb: "check-index", Key: "c/a", Index: 1 }),
  consulTransaction({ Verb: "get", Key: "c/absent" }),
  http("PUT", "/v1/kv/c/lock?release=$SESSION"),
  ...["destroy/$SESSION", "destroy/$OTHER", "renew/$SESSION"].map((path) => http("PUT", `/v1/session/${path}`)),
  http("GET", "/v1/session/info/$SESSION"),
  http("PUT", "/v1/kv/c/lock?acquire=$SESSION"),
  http("DELETE", "/v1/kv/c/a"),
  http("DELETE", "/v1/kv/c/?recurse"),
  ...["kv/c/?recurse", "kv/c/a?dc=other", "kv/c/a?ns=other", "catalog/nodes"].map((path) => http("GET", `/v1/${path}`)),
];

/** The nodes never get the secret, so the steps that would lock them out are refused without `--force`. */
const SECRET_COMMANDS: readonly Call[] = [
  paxos("secret promote"),
  paxos("secret add"),
  ...["secret", "secret promote", "secret unknown"].map((line) => paxos(`${line} --config with_secret.json`)),
  ...["promote", "retire", "forbid-signed", "allow-signed"]
    .map((step) => paxos(`secret ${step} --force --config with_secret.json`)),
];

export const STORE_CALLS: readonly Call[] = [
  ...[...KV_COMMANDS, ...LARGE_STORE_CALLS, ...OPERATOR_COMMANDS, ...DATAGRAMS],
  ...[...STORE_ROUTES, ...CONSUL_ROUTES, ...SECRET_COMMANDS],
];

/** Calls on a second new cluster. */
export const MORE_STORE_CALLS: readonly Call[] = [
  saving("START", "revision", http("GET", "/changes?key=p/a")),
  saving("LEASE", "lease", paxos("lease grant 1h --name web --json")),
  paxos("kv put p/a one --lease $LEASE"),
  paxos("kv put p/dir/b - --binary", { input: BYTES }),
  paxos("kv put p/dir/c three"),
  paxos('kv list p/ --after-json "p/a" --json'),
  paxos("watch --key p/a --from 0 --json", { stopsAfter: 1 }),
  ...["show $LEASE", "list", "renew $LEASE"].map((line) => paxos(`lease ${line} --json`)),
  datagram("changes", { key: "p/", prefix: true, after: "#START" }),
  datagram("list", { key: "p/", prefix: true, local: false, limit: 1, after: "p/a" }),
  datagram("list", { key: "p/", prefix: true, local: false, keysOnly: true, separator: "/" }),
  datagram("list", { key: "p/", prefix: true, local: false, within: [["p/dir/c", false]] }),
  datagram("leases", { limit: 1, maxKeys: 1 }),
  http("GET", "/changes?key=p/a&after=$START"),
  http("GET", "/leases?details&limit=1"),
  http("GET", "/leases/$LEASE?details"),
  http("GET", "/v1/status/peers"),
  http("GET", "/v1/agent/members"),
  http("GET", "/v1/kv/p/dir/c?consistent"),
  consulTransaction({ Verb: "get-or-empty", Key: "p/absent" }),
  http("DELETE", "/values?prefix=p/dir/&atomic=false"),
  paxos("lease revoke $LEASE --json"),
  saving("FIRST", "revision", paxos("kv put h/dir/k one --json")),
  paxos("kv put h/dir/k two"),
  paxos("kv history h/dir/k --limit 2 --json"),
  paxos("kv get h/dir/k --revision $FIRST"),
  paxos("kv rollback h/dir/k $FIRST --expect other --json"),
  paxos("kv rollback h/dir/k $FIRST --json"),
  paxos("kv list --prefix h/ --json"),
  http("GET", "/history?key=h/dir/k&limit=2"),
  http("GET", "/values?prefix=h/&keys&separator=/"),
  http("PUT", "/v1/kv/cron/report?flags=710001000001007", "failed 3 web-1 2026-01-31T03:00:00Z 5f3a91c2"),
  paxos("jobs cron/ --json"),
  http("GET", "/jobs?prefix=cron/"),
  paxos("backup checked.json --checksum"),
  paxos("verify checked.json"),
  ...["add shop --write shop/", "set shop --read-all", "rotate shop", "retire shop", "list", "remove absent"]
    .map((line) => paxos(`token ${line}`)),
];

/**
 * Writes what the state files and the backup must keep. Leases are timed from a node's start, so none ends in a test.
 */
export function lastingContents(prefix: string): Call[] {
  const everyByte = { base64: Uint8Array.from({ length: 256 }, (_, byte) => byte).toBase64() };
  const keys = ["a b?#%", 'quote"\\', "line\nbreak\0", "ü € 😀", "//../", "long".padEnd(200 - prefix.length, "g")];
  return [
    paxos(`kv put ${prefix}bytes -`, { input: everyByte }),
    paxos(`kv put ${prefix}expires soon --ttl 1h`),
    http("POST", "/txn", JSON.stringify(keys.map((key) => ({ op: "set", key: prefix + key, value: key })))),
    http("PUT", "/values/__proto__", prefix),
    http("PUT", `/v1/kv/${prefix}flags?flags=${MAX_FLAGS}`, BYTES),
    saving("SESSION", "ID", http("PUT", "/v1/session/create", SESSION.replace('"0s"', '"15s"'))),
    http("PUT", `/v1/kv/${prefix}lock?acquire=$SESSION&flags=42`, "db-1"),
    http("PUT", "/v1/session/renew/$SESSION"),
    http("PUT", `/values/${prefix}deleted`, "gone"),
    http("DELETE", `/values/${prefix}deleted`),
  ];
}
