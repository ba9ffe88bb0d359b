// The `kind` and `data` of failed commands and queries.
import { CallError, PaxosClient } from "../../src/client/client.ts";
import { judgeProposed, judgeValue, kindOf } from "../../src/client/transport/answers.ts";
import { collection, machine, Refusal, withSchema } from "../../src/machine/machine.ts";
import type { ClientResponse } from "../../src/protocol/requests.ts";
import { jsonBytes, MAX_CACHED_REFUSAL_BYTES, MAX_REFUSAL_DATA_BYTES } from "../../src/store/limits.ts";
import { refusalOf } from "../../src/machine/run/machine_errors.ts";
import type { Commit } from "../../src/store/operations.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../assert.ts";
import { FakeTerminal, paxos } from "../cli/fake_terminal.ts";
import { systemTest } from "../permissions.ts";
import { TestTokens } from "../server/http/access.ts";
import { HttpCluster } from "../server/http/service.ts";
import { MachineCluster, NAMES } from "./machine_cluster.ts";

const LONGEST = "é".repeat(MAX_REFUSAL_DATA_BYTES / 2 - 1);
const NEVER = { "~standard": { version: 1, validate: () => ({ issues: [{ message: "no" }] }) } } as const;

function refuse(_state: unknown, data: unknown): never {
  throw new Refusal(data, "taken");
}

const calls = {
  refuse,
  plain() {
    throw Object.assign(new Error("invalid argument"), { data: "1" });
  },
  hidden() {
    throw new Refusal("confidential");
  },
  checked: withSchema(NEVER, () => {}),
  broken: () => JSON.parse("{"),
  waits: (): unknown => Promise.resolve(),
  long: () => refuse(null, `${LONGEST}x`),
  bigint: () => refuse(null, 1n),
};
const Shop = machine({
  name: "shop",
  commands: calls,
  queries: calls,
  collections: { items: collection<string, number>() },
});

function failureOf(response: ClientResponse, judge: typeof judgeProposed | typeof judgeValue): unknown[] {
  const { value } = judge(response);
  assert(value.outcome === "not_chosen" || value.outcome === "refused", JSON.stringify(value));
  return [kindOf(value as never), ..."data" in value ? [value.data] : []];
}

let requests = 0;

/** Follows redirects. */
function send(cluster: MachineCluster, node: string, request: object): ClientResponse {
  const answers = cluster.request(node, { requestId: `+${requests++}`, timeoutMs: 5000, ...request } as never);
  cluster.runUntil(() => answers.length > 0);
  return answers[0]!.result === "redirected" ? send(cluster, answers[0]!.master, request) : answers[0]!;
}

function command(cluster: MachineCluster, call: unknown[], node = "A", session = `s${requests}`): unknown[] {
  const update = { value: JSON.stringify(call), session: [0, session, 1] };
  return failureOf(send(cluster, node, { operation: "propose", update }), judgeProposed);
}

function query(cluster: MachineCluster, call: unknown[], node = "A"): unknown[] {
  return failureOf(send(cluster, node, { operation: "get", key: JSON.stringify(call), local: false }), judgeValue);
}

Deno.test("each failure of a call has the right error kind, and a retry at any node gets the same data", () => {
  const cluster = new MachineCluster(Shop);
  cluster.crash("C");
  assertEquals(command(cluster, ["refuse", LONGEST], "A", "same"), ["refusal", LONGEST]);
  cluster.restart(NAMES);
  for (const node of NAMES) assertEquals(command(cluster, ["refuse", 0], node, "same"), ["refusal", LONGEST]);
  const kinds = { refusal: ["plain"], argument: ["checked", "none"], bug: ["broken", "waits", "long", "bigint"] };
  for (const call of [command, query]) {
    for (const data of [null, 0, "", { seats: [1] }]) {
      assertEquals(call(cluster, ["refuse", data]), ["refusal", data]);
    }
    for (const [kind, names] of Object.entries(kinds)) {
      for (const name of names) assertEquals(call(cluster, [name]), [kind], name);
    }
    assertEquals(call(cluster, ["refuse", 1, 2]), ["argument"]);
  }
});

Deno.test("misusing a collection or a timer is a bug, and a timer's Refusal leaves only its message", () => {
  const cluster = new MachineCluster(machine({
    name: "shop",
    collections: { items: collection<string, number>() },
    commands: {
      hidden: calls.hidden,
      store: ({ items }) => items.set("a", NaN),
      later: (_, name: string, { now, timers }) => timers.schedule(now + 1, name),
    },
  }));
  assertEquals([command(cluster, ["store"]), command(cluster, ["later", "none"])], [["bug"], ["bug"]]);
  assertEquals(command(cluster, [".repair", {}]), ["argument"]);
  cluster.command("later", "hidden");
  assertEquals(cluster.everywhere(".timers").timers[0].error, "the state machine has refused it");
  assert(!JSON.stringify(cluster.node("A").state.save()).includes("confidential"));
});

Deno.test("the session table drops the data of its oldest cached refusals instead of filling up", () => {
  const cluster = new MachineCluster(Shop);
  const { state } = cluster.node("A");
  const restored = cluster.node("B").state;
  const reworded = cluster.node("C").state;
  const refusals = (count: number, sequence: number, data = LONGEST) => ({
    operations: Array.from({ length: count }, (_, at) => {
      const session = [0, `t${at}`, sequence] as const;
      const call = { kind: "command", session, text: JSON.stringify(["refuse", data]) } as const;
      const failure = refusalOf(new Refusal(data, "taken"));
      return { kind: "commit", session, call, writes: [], failure } satisfies Commit;
    }),
  });
  state.apply(refusals(300, 1), 100);
  reworded.apply(refusals(300, 1, ""), 100);
  assertEquals(state.sessions.fullness, reworded.sessions.fullness);
  restored.restore(state.save());
  for (const replica of [state, restored]) replica.apply(refusals(2, 2), 101);
  assertEquals(restored.save(), state.save());
  assert(jsonBytes(state.save().refusalData) <= MAX_CACHED_REFUSAL_BYTES);
  const [newest, , oldest] = [...refusals(2, 2).operations, refusals(3, 1).operations[2]!]
    .map((commit) => state.sessions.resultOf(commit, 102));
  assert(newest?.kind === "refused" && oldest?.kind === "refused");
  assertEquals([newest.data, oldest.data, oldest.text], [JSON.stringify(LONGEST), undefined, "taken"]);
});

Deno.test("a failure not thrown by the machine gets its error kind from its code, or else from its cause", () => {
  const cases: [kind: string, cause: string, code?: string][] = [
    ["unavailable", "refused", "restoring"],
    ["unavailable", "no_room", "values_full"],
    ["unavailable", "busy"],
    ["bug", "refused", "overlong"],
    ["bug", "too_large", "too_large"],
    ["refusal", "refused"],
  ];
  for (const [kind, cause, code] of cases) {
    const response = { result: "proposed", outcome: "not_chosen", instanceNumber: 1, text: "", cause, code };
    assertEquals(failureOf(response as never, judgeProposed), [kind]);
  }
  const unproposed = { result: "refused", reason: "", cause: "refused", code: "invalid" };
  assertEquals(failureOf(unproposed as never, judgeProposed), ["argument"]);
  assertEquals(kindOf({ outcome: "unknown", reason: "" }), "unavailable");
  assertEquals(kindOf({ outcome: "not_chosen", reason: "", cause: "too_large", node: null }), "argument");
});

Deno.test("a unit test sees the data, and a node recognizes the Refusal of another copy of the library", () => {
  const machine = new Shop();
  assertEquals(assertThrows(() => machine.do("refuse", [1]), Refusal, "taken").data, [1]);
  assertEquals(assertThrows(() => machine.ask("refuse", [1]), Refusal, "taken").data, [1]);
  assertThrows(() => machine.do("long"), Error, "takes more than 4000 bytes");
  const foreign = Object.assign(new Error("taken"), { [Symbol.for("paxos.refusal")]: { code: "machine", data: "1" } });
  assertEquals(refusalOf(foreign), { code: "machine", text: "taken", data: "1" });
});

systemTest("the client, its relay, HTTP and the command line show kind and data, but only to the caller", async () => {
  const tokens = new TestTokens({ root: { write: [""] }, other: { read: ["a"] } });
  await using cluster = await HttpCluster.start({ createMachine: () => new Shop(), hasEvents: true, tokens });
  const { servers } = cluster;
  const events = await fetch(cluster.url("/events"), { headers: { authorization: "Bearer other" } });
  const failures: object[] = [];
  using relayed = await PaxosClient.open({ urls: [cluster.url("")], token: "root" });
  for (const client of [relayed, await servers.client()]) {
    const shop = client.connect(Shop);
    for (const call of [() => shop.do("hidden"), () => shop.ask("hidden")]) {
      failures.push((await assertRejects(call, CallError)).cause!);
    }
  }
  for (const [method, path] of [["POST", "/commands/hidden"], ["GET", "/queries/hidden"]] as const) {
    const [status, , text] = await cluster.ask(method, path, { authorization: "Bearer root" });
    assertEquals(status, 409);
    failures.push(JSON.parse(text));
  }
  const config = `${servers.directory}/paxos.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes }));
  for (const words of [["propose", "A"], ["get", "--key"]]) {
    const terminal = new FakeTerminal();
    for (const more of [["--json"], []]) await paxos([...words, '["hidden"]', "--config", config, ...more], terminal);
    // Scripts rely on a failed `get` leaving standard output empty.
    if (words[0] === "get") assertEquals(terminal.printed, []);
    failures.push(JSON.parse(terminal.printed[0] ?? terminal.noted[1]!));
    assertStringIncludes([...terminal.printed, ...terminal.noted].at(-1)!, 'refused it, data "confidential"');
  }
  for (const failure of failures) assertEquals(failure, { ...failure, kind: "refusal", data: "confidential" });
  using other = await PaxosClient.open({ urls: [cluster.url("")], token: "other" });
  const { instanceNumber } = failures[0] as { instanceNumber: number };
  assertEquals([await relayed.explain(instanceNumber) === null, await other.explain(instanceNumber)], [false, null]);
  // `/ui` has no data of its own, and reads these routes.
  for (const path of ["/status", "/metrics", "/leases", "/jobs", "/values?prefix=", "/history", "/queries/.timers"]) {
    const [, , text] = await cluster.ask("GET", path, { authorization: "Bearer other" });
    assert(!text.includes("confidential"), path);
  }
  await cluster.closeServices();
  const seen = await events.text();
  assert(seen.includes('"chosen"') && !seen.includes("confidential"), seen);
});

Deno.test("a Refusal with swapped arguments names their order", () => {
  assertThrows(() => new Refusal("voted", { code: 1 } as never), Error, "new Refusal(data, message)");
});
