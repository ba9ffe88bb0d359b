// The errors that are stored for failed actions, timers and migrations.
import { endAfterError, MAX_ACTION_ERROR } from "../../src/machine/actions/worker_protocol.ts";
import { collection, machine, Refusal } from "../../src/machine/machine.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { MachineCluster, NAMES } from "./machine_cluster.ts";
import { systemTest } from "../permissions.ts";
import { refusalOf } from "../../src/machine/run/machine_errors.ts";

const stored = (thrown: unknown): string => endAfterError(thrown).error!;
const withCode = (error: Error, code: string): Error => Object.assign(error, { code });
const fail = (): never => {
  throw new Error("cannot charge", { cause: new AggregateError([new Error("card expired")]) });
};

Deno.test("an action's stored error includes the reasons from nested causes and aggregate errors", () => {
  const refused = ["::1", "127.0.0.1"].map((host) => new Error(`connect ECONNREFUSED ${host}`));
  const cyclic = new Error("outer");
  cyclic.cause = new Error("inner", { cause: cyclic });
  const cases: [unknown, string][] = [
    [
      new TypeError("fetch failed", { cause: withCode(new AggregateError(refused), "ECONNREFUSED") }),
      "fetch failed: ECONNREFUSED: connect ECONNREFUSED ::1: connect ECONNREFUSED 127.0.0.1",
    ],
    [new Error("a", { cause: new Error("b", { cause: "c" }) }), "a: b: c"],
    [new Error("cannot send: timeout", { cause: new Error("timeout") }), "cannot send: timeout"],
    [new SuppressedError(new Error("close"), new Error("write"), "disposal"), "disposal: close: write"],
    [Object.assign(withCode(new Error(), "EPIPE"), { headers: { authorization: "secret" } }), "EPIPE"],
    [new (class RateLimited extends Error {})(), "RateLimited"],
    [{ status: 429, error: "slow down" }, '{"status":429,"error":"slow down"}'],
    [{ code: "ETOOBIG", size: 1n }, "ETOOBIG"],
    [new Response(null, { status: 503 }), "503"],
    [404, "404"],
    [cyclic, "outer: inner"],
    [
      Object.defineProperties(new Error("", { cause: "why" }), { message: { get: fail }, errors: { get: fail } }),
      "why",
    ],
    [new Refusal({ id: 1 }, "declined"), 'declined: {"id":1}'],
    ...[undefined, null, "", {}, new Error()].map((
      thrown,
    ): [unknown, string] => [thrown, "the handler gave no reason"]),
  ];
  for (const [thrown, text] of cases) assertEquals(stored(thrown), text);
});

Deno.test("an action's error keeps its cause within the limit, however long or deep it is", () => {
  const text = stored(new Error(`query failed: ${"😀".repeat(5000)}`, { cause: new Error("duplicate key") }));
  assert(text.startsWith("query failed") && text.endsWith(": duplicate key"), text);
  assert(text.length <= MAX_ACTION_ERROR && text.isWellFormed());
  const endless = (): Error => Object.defineProperty(new Error("again"), "cause", { get: endless });
  assertEquals(stored(endless()), "again");
});

const BILLING = {
  name: "billing",
  collections: { bills: collection() },
  commands: { charge: fail },
};

Deno.test("a failed timer keeps the causes of its error, which a caller does not get", () => {
  const cluster = new MachineCluster(machine({
    ...BILLING,
    commands: { charge: fail, plan: (_, __, { now, timers }): string => timers.schedule(now + 10, "charge") },
  }));
  cluster.command("plan");
  cluster.run(1000);
  assertEquals(cluster.everywhere(".timers", {}).timers[0].error, "cannot charge: AggregateError: card expired");
  assertEquals(cluster.command("charge").text, "cannot charge");
});

Deno.test("a failed migration is reported with the causes of its error, once each", () => {
  const cluster = new MachineCluster(machine({ ...BILLING, commands: { open() {} } }));
  cluster.command("open");
  cluster.Machine = machine({ ...BILLING, versions: { 2: { data: fail, calls: {} } } });
  cluster.restart(NAMES);
  const [line = ""] = cluster.logged("cannot charge");
  assert(line.includes("cannot charge: AggregateError: card expired"), line);
  assertEquals(line.split("card expired").length, 2);
});

systemTest("an error for an overlong file name counts as a bug of the machine, not as a refusal", () => {
  assertEquals(refusalOf(assertThrows(() => Deno.readFileSync("x".repeat(300)), Error)).code, "machine_failed");
});
