// A state machine's errors are its own, even if they read like those of the node.
import { collection, machine } from "../../src/machine/machine.ts";
import type { ProposedResult } from "../../src/protocol/requests.ts";
import { OVER_BUDGET } from "../../src/node/execution/replies.ts";
import { REFUSALS, STEP_FAILURES } from "../../src/store/refusals.ts";
import { describeLowResources } from "../../src/node/replication/space_guard.ts";
import { ASK_OVER_TCP } from "../../src/protocol/wire/large_answers.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { Replica } from "../store/replica.ts";
import { entryOf } from "../support/operations.ts";
import { systemTest } from "../permissions.ts";
import { HttpCluster } from "../server/http/service.ts";
import { MachineCluster, NAMES } from "./machine_cluster.ts";

const { step, deletesCommand, ...others } = REFUSALS;
const MESSAGES: string[] = [
  ...Object.values(others).map((refusal) => Reflect.apply(refusal, null, ["2", "1"]).text),
  ...Object.values(STEP_FAILURES).map((failure) => step(0, Reflect.apply(failure, null, ["k", "2", "1"])).text),
  deletesCommand(["fail"]).text,
  describeLowResources([{ name: "A", resource: "disk" }]),
  OVER_BUDGET.reason,
  ASK_OVER_TCP,
  "too many clients are at work (the limit is 1)",
  "the value is binary: read it with paxos kv get",
  "the datagram.requests[0].clusterId is unknown",
  'node A belongs to cluster "other"',
  "Permission denied: the token is missing",
];

function fail(_state: unknown, text: string): never {
  throw Object.assign(new Error(text), { code: "sessions_full" });
}

const Echo = machine({
  name: "echo",
  commands: { fail },
  queries: { failing: fail },
  collections: { items: collection<string, number>() },
});

/** Sends a command in the session with this number. The same number makes it a retry. */
function send(cluster: MachineCluster, node: string, session: number, text: string): ProposedResult {
  const update = { value: JSON.stringify(["fail", text]), session: [0, `s${session}`, 1] } as const;
  const answers = cluster.request(node, {
    operation: "propose",
    requestId: `+${node}${session}`,
    update,
    timeoutMs: 5000,
  });
  cluster.runUntil(() => answers.length > 0);
  return answers[0] as ProposedResult;
}

Deno.test("a machine that throws the node's messages is refused with them, also on a retry after a restart", () => {
  const cluster = new MachineCluster(Echo);
  for (const node of ["A", "B"]) {
    for (const [session, message] of MESSAGES.entries()) {
      const answer = send(cluster, node, session, message);
      assertEquals([answer.cause, answer.code, answer.text], ["refused", "machine", message]);
    }
    cluster.restart(NAMES);
  }
});

Deno.test("a session keeps the code of its refusal, so that a retry after a restart gets the same cause", () => {
  const cluster = new MachineCluster(Echo);
  const update = { key: "k", value: "a", expect: "b" };
  cluster.write(update);
  cluster.restart(NAMES);
  const { sessions, refusalCodes } = cluster.node("A").state.save();
  const [openedAt, id] = sessions[0]!;
  assertEquals(refusalCodes, [[id, "mismatch"]]);
  const retry = { ...update, session: [openedAt, id, 1] } as const;
  const answers = cluster.request("A", { operation: "propose", requestId: "+retry", update: retry, timeoutMs: 1000 });
  cluster.run(100);
  assertEquals((answers[0] as ProposedResult).cause, "condition");
});

Deno.test("a cached refusal code is dropped with its session's result, or with the session", () => {
  const { state } = new Replica();
  const refused = (id: string) => ({ value: "a", expect: "b", session: [0, id, 1] } as const);
  state.apply(entryOf(...Array.from({ length: 600 }, (_, at) => refused(`s${at}`))), 1);
  state.apply({ idleUpTo: 1, ...entryOf({ value: "a", session: [0, "s599", 2] }) }, 2);
  const { sessions, refusalCodes } = state.save();
  assert(sessions.length < 600);
  assertEquals(refusalCodes!.map(([id]) => id), sessions.slice(0, -1).map(([, id]) => id));
});

systemTest(
  "over HTTP, a command or query that throws the node's messages gets 409, and causes no finding",
  async () => {
    await using http = await HttpCluster.start({ createMachine: () => new Echo(), size: 2 });
    for (const message of MESSAGES) {
      const body = JSON.stringify(message);
      const [status, , text] = await http.ask("POST", "/commands/fail", { body });
      assertEquals([status, JSON.parse(text).reason], [409, message]);
      const [queryStatus, , answer] = await http.ask("GET", `/queries/failing?argument=${encodeURIComponent(body)}`);
      assertEquals(queryStatus, 409, answer);
      assertStringIncludes(JSON.parse(answer).reason, message);
    }
    const [, , metrics] = await http.ask("GET", "/metrics");
    assertEquals(metrics.match(/^paxos_findings.*(out_of_|write_refused).* [1-9]/gm), null);
  },
);
