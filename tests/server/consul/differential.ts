// Seeded random requests, sent to one server. Two servers behave alike if their transcripts are equal.
import { Random } from "../../../src/machine/define/random.ts";
import { assert } from "../../assert.ts";
import { type Answer, ask } from "./programs.ts";

const KEYS = ["a", "a/", "a/b", "a/b/c", "a/d", "ab", "é", "\uffee", "😀 ?"];
const ODD_KEYS = [".a", "a/..b", "a/...", "a\\b", "a#b", "a+b&c=d", "100%", "%2F", "a/*", '"<>"', "k".repeat(900)];
/** Consul redirects or refuses these in a path, so only transactions can name them. */
const UNCLEAN_KEYS = ["u//v", "u/./v", "u/../v", "u\tv"];
const UNCLEAN_PATHS = ["/a", "a//b", "a/./b", "a/b/../d", "a/b/..", "a//", "none//x"];
const PREFIXES = ["", "a", "a/", "a/b", "none"];
const READ_VERBS = ["get", "get-tree", "check-index", "check-session", "check-not-exists"];
const WRITE_VERBS = ["set", "cas", "lock", "unlock", "delete", "delete-cas", "delete-tree"];
/** These always pass, so that long transactions succeed too. Consul 1.7.3 lacks `get-or-empty`. */
const SAFE_VERBS = ["set", "set", "delete", "get-tree"];

/** Returns one entry per request. IDs are numbered, and indexes are named after the request that produced them. */
export async function transcript(urls: readonly string[], seed: number, length: number): Promise<unknown[]> {
  const random = new Random(seed);
  const root = `seed${seed}/`;
  const sessions: string[] = [];
  const live = new Set<string>();
  const indexNames = new Map<number, string>();
  /** Every `ModifyIndex` that each key has had. */
  const history = new Map<string, number[]>();
  /** Keys that a plain write has named. The others keep a comparable `LockIndex`. */
  const overwritten = new Set<string>();
  /** Keys that a lock has named. */
  const locked = new Set<string>();
  const entries: unknown[] = [];
  const send = (method: string, path: string, body?: unknown) =>
    ask(urls[entries.length % urls.length]!, method, path, body);

  const plain = (key: string) => {
    overwritten.add(key);
    return key;
  };
  /** If both an ended session and a lock delay forbid a lock, Consul reports the delay and paxos the session. */
  const acquire = (key: string): Request => {
    const session = pickSession();
    locked.add(key);
    return put(live.has(session) ? key : `${root}never-locked`, `acquire=${session}`);
  };
  const pickKey = (odd = ODD_KEYS) => root + random.pick(random.chance(0.8) ? KEYS : odd);
  const pickSession = () => sessions.at(-1 - random.below(4)) ?? "00000000-0000-0000-0000-000000000000";
  const pickIndex = (key: string) => history.get(key)?.at(random.pick([-1, -1, -1, -2, Infinity])) ?? 0;
  const pickValue = () => random.pick([[], [104, 105], [0xff, 0, 0xc3], [0xef, 0xbb, 0xbf, 34]]);
  let uniqueFlags = 0;
  // Consul resets the lock count at a plain write, which is a change there and none here. Unique flags make it one.
  const pickFlags = (key: string) => locked.has(key) && overwritten.has(key) ? ++uniqueFlags : 0;
  const path = (key: string, query: string) => `kv/${encodeURIComponent(key).replaceAll("%2F", "/")}?${query}`;
  const put = (key: string, query: string): Request => [
    "PUT",
    path(key, `${query}&flags=${pickFlags(key)}`),
    new Uint8Array(pickValue()),
  ];
  const transaction = (verbs: readonly string[], maxLength = 3): Request => [
    "PUT",
    "txn",
    Array.from({ length: 1 + random.below(maxLength) }, () => {
      const Verb = random.pick(verbs);
      const Key = pickKey([...ODD_KEYS, ...UNCLEAN_KEYS]);
      if (Verb === "lock") locked.add(Key);
      if (Verb === "set" || Verb === "cas") plain(Key);
      const Value = new Uint8Array(pickValue()).toBase64();
      return { KV: { Verb, Key, Value, Flags: pickFlags(Key), Index: pickIndex(Key), Session: pickSession() } };
    }),
  ];
  type Request = [method: string, path: string, body?: unknown];
  const requests: ((key: string) => Request)[] = [
    (key) => put(plain(key), ""),
    (key) => put(plain(key), `cas=${pickIndex(key)}`),
    acquire,
    acquire,
    (key) => put(key, `release=${pickSession()}`),
    (key) => ["DELETE", path(key, random.pick(["", `cas=${pickIndex(key)}`, "recurse"]))],
    (key) => ["GET", path(key, random.pick(["", "raw", "consistent", "stale"]))],
    () => ["GET", path(root + random.pick(PREFIXES), random.pick(["recurse", "keys", "keys&separator=/"]))],
    () => transaction(READ_VERBS),
    () => transaction(WRITE_VERBS),
    () => transaction([...WRITE_VERBS, ...READ_VERBS]),
    () => transaction(SAFE_VERBS, 12),
    () => ["GET", `kv/${root}${random.pick(UNCLEAN_PATHS)}?${random.pick(["", "keys"])}`],
    (key) => {
      // Writing the last value again.
      const { Value = null, Flags = 0 } = before.json?.find(({ Key = "" }) => Key === key) ?? {};
      const flags = locked.has(plain(key)) ? pickFlags(key) : Flags;
      const query = `flags=${flags}&${random.pick(["", `cas=${pickIndex(key)}`])}`;
      return ["PUT", path(key, query), Uint8Array.fromBase64(Value ?? "")];
    },
    () => {
      // A lock delay is either absent or outlasts the test.
      const options = {
        Name: `s${seed}`,
        Node: "A",
        LockDelay: random.pick(["0s", "0s", "60s"]),
        TTL: random.pick(["", "1h"]),
      };
      return ["PUT", "session/create", { ...options, Behavior: random.pick(["release", "delete"]) }];
    },
    () => {
      const [method, action] = random.pick([["PUT", "renew"], ["PUT", "destroy"], ["GET", "info"]] as const);
      return [method, `session/${action}/${pickSession()}`];
    },
  ];

  const normalize = (data: unknown) =>
    JSON.parse(JSON.stringify(data), function (this: { Key: string }, field, value) {
      // Deliberate differences: Consul resets the lock count at a plain write, and has health checks.
      if (field === "NodeChecks" || (field === "LockIndex" && overwritten.has(this.Key))) return undefined;
      if (field === "ID" || field === "Session") return sessions.indexOf(value);
      if (field !== "CreateIndex" && field !== "ModifyIndex") return value;
      if (!indexNames.has(value)) indexNames.set(value, `request ${entries.length}`);
      return indexNames.get(value);
    });

  let before = await send("GET", path(root, "recurse"));
  while (entries.length < length) {
    const request = random.pick(requests)(pickKey());
    const answer = await send(...request);
    if (request[1] === "session/create") {
      sessions.push(answer.json.ID);
      live.add(answer.json.ID);
    }
    live.delete(request[1].replace("session/destroy/", ""));
    const after = await send("GET", path(root, "recurse"));
    assert(
      after.text === before.text || after.index > before.index,
      `seed ${seed}: a change raises the prefix's index`,
    );
    if (request[1] === "txn") maskUnchanged(request[2] as Result[], before.json ?? [], answer.json.Results ?? []);
    before = after;
    for (const { Key, ModifyIndex } of after.json ?? []) {
      history.set(Key, [...new Set([...history.get(Key) ?? [], ModifyIndex])]);
    }
    const name = JSON.stringify(request).replace(/[\da-f-]{36}|(?<=cas=|"Index":)[1-9]\d*/g, "_");
    entries.push(
      normalize({
        name,
        status: answer.status,
        body: bodyOf(answer, name),
        keys: after.json,
      }),
    );
  }
  return entries;
}

type Pair = { Verb?: string; Key: string; Value: string | null; ModifyIndex?: number };
type Result = { KV: Pair };

/**
 * For a write that changes nothing, Consul 1.7.3 returns an index that the key never gets. Later releases return the
 * key's.
 */
function maskUnchanged(operations: readonly Result[], before: readonly Pair[], results: readonly Result[]): void {
  for (const { KV: { Verb, Key, Value } } of operations) {
    const isSame = before.some((old) => old.Key === Key && (old.Value ?? "") === Value);
    if (!isSame || !WRITE_VERBS.includes(Verb!)) continue;
    for (const { KV } of results) if (KV.Key === Key && KV.Value === null) delete KV.ModifyIndex;
  }
}

/** `request` is the request as JSON. */
function bodyOf({ status, json, text, index }: Answer, request: string): unknown {
  // Consul checks lock delays before anything else, so the first error of a transaction that locks can differ.
  if (status === 409) return request.includes('"lock"') ? null : json.Errors[0].OpIndex;
  if (status === 500) return text.slice(0, "invalid session".length);
  if (status === 404) return { hasIndex: index > 0 };
  return json?.Results ?? json ?? text;
}

/**
 * What the cluster routes say about node A. The sizes and addresses of two clusters differ, but not how they relate.
 */
export async function clusterFacts(url: string): Promise<unknown> {
  const get = async (path: string) => (await ask(url, "GET", path)).json;
  const [leader, peers, members, { Config, Member, Stats }, datacenters] = await Promise.all(
    ["status/leader", "status/peers", "agent/members", "agent/self", "catalog/datacenters"].map(get),
  );
  const { Name, Addr, Port, Status, Tags } = Member;
  const tenant = await fetch(`${url}/v1/kv/k`, { headers: { "x-consul-namespace": "team" } });
  await tenant.body?.cancel();
  return {
    datacenters,
    leader: [peers.includes(leader), Stats.consul.leader_addr === leader],
    members: [members.length === peers.length, members.some(({ Name: name = "" }) => name === Name)],
    config: [Config.Datacenter, Config.NodeName, Config.Server, Config.Version === Stats.build.version],
    member: [Name, Addr, typeof Port, Status, Tags.role, Tags.dc, peers.includes(`${Addr}:${Tags.port}`)],
    statuses: [tenant.status, (await ask(url, "PUT", "status/peers")).status],
  };
}
