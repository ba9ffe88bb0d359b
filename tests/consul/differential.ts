// Seeded random requests, sent to one server. Two servers behave alike if their transcripts are equal.
import { Random } from "../../src/machine/random.ts";
import { assert } from "../assert.ts";
import { type Answer, ask } from "./programs.ts";

const KEYS = ["a", "a/", "a/b", "a/b/c", "a/d", "ab", "é", "\uffee", "😀 ?"];
const PREFIXES = ["", "a", "a/", "a/b", "none"];
const READ_VERBS = ["get", "get-tree", "check-index", "check-session", "check-not-exists"];
const WRITE_VERBS = ["set", "cas", "lock", "unlock", "delete", "delete-cas", "delete-tree", ...READ_VERBS.slice(2)];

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
    return put(live.has(session) ? key : `${root}never-locked`, `acquire=${session}`);
  };
  const pickKey = () => root + random.pick(KEYS);
  const pickSession = () => sessions.at(-1 - random.below(4)) ?? "00000000-0000-0000-0000-000000000000";
  const pickIndex = (key: string) => history.get(key)?.at(random.pick([-1, -1, -1, -2, Infinity])) ?? 0;
  const pickValue = () => random.pick([[], [104, 105], [0xff, 0, 0xc3], [0xef, 0xbb, 0xbf, 34]]);
  // Deliberate difference: Consul keeps the index if a write changes nothing. Unique flags avoid such writes.
  let flags = 0;
  const path = (key: string, query: string) => `kv/${encodeURIComponent(key).replaceAll("%2F", "/")}?${query}`;
  const put = (key: string, query: string): Request => [
    "PUT",
    path(key, `${query}&flags=${++flags}`),
    new Uint8Array(pickValue()),
  ];
  const transaction = (verbs: readonly string[]): Request => [
    "PUT",
    "txn",
    Array.from({ length: 1 + random.below(3) }, () => {
      const [Verb, Key] = [random.pick(verbs), pickKey()];
      if (Verb === "set" || Verb === "cas") plain(Key);
      const Value = new Uint8Array(pickValue()).toBase64();
      return { KV: { Verb, Key, Value, Flags: ++flags, Index: pickIndex(Key), Session: pickSession() } };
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
    () => transaction(WRITE_VERBS),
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

/** `request` is the request as JSON. */
function bodyOf({ status, json, text, index }: Answer, request: string): unknown {
  // Consul checks lock delays before anything else, so the first error of a transaction that locks can differ.
  if (status === 409) return request.includes('"lock"') ? null : json.Errors[0].OpIndex;
  if (status === 500) return text.slice(0, "invalid session".length);
  if (status === 404) return { hasIndex: index > 0 };
  if (json?.Results === undefined) return json ?? text;
  if (!/"Verb":"(?!get|check)/.test(request)) return json.Results;
  // Deliberate difference: the results of a transaction that writes are incomplete.
  const fields = request.includes("check-session") ? ["Key"] : ["Key", "ModifyIndex"];
  return JSON.parse(JSON.stringify(json.Results, ["KV", ...fields]));
}
