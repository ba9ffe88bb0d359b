import { CallError, PaxosClient, WatchRefusedError } from "../../../src/client/client.ts";
import type { CallSender } from "../../../src/client/calls/call_sender.ts";
import { MachineConnection } from "../../../src/client/calls/machine_connection.ts";
import { runNode } from "../../../src/embed/run_node.ts";
import { action, collection, machine, Refusal } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { TestTokens } from "../../server/http/access.ts";
import { HttpCluster } from "../../server/http/service.ts";
import { Authority } from "../../support/certificates.ts";
import { until } from "../../support/until.ts";

const Shop = machine({
  name: "shop",
  collections: { sold: collection<string, string>() },
  actions: { mail: action<string>() },
  commands: {
    buy({ sold }, seat: string) {
      if (sold.get(seat) !== undefined) throw new Refusal({ seat }, "sold out");
      sold.set(seat, "sold");
      return sold.count();
    },
    fill: ({ sold }, length: number) => sold.set("filler", "x".repeat(length)),
    crash: () => JSON.parse("{"),
    order: (_, seat: string, { now, timers }) => void timers.schedule(now, "mail", seat),
    plan(_, { seats, inMs }: { seats: string[]; inMs: number }, { now, timers }) {
      for (const seat of seats) timers.schedule(now + inMs, "remind", seat);
    },
    remind(_, _seat: string) {
      throw new Error("no reminders");
    },
    forget(_, _seat: string) {},
  },
  queries: {
    count: ({ sold }) => sold.count(),
    free({ sold }, seat: string) {
      if (sold.get(seat) !== undefined) throw new Refusal({ seat }, "sold out");
      return true;
    },
  },
});

const errorOf = (call: Promise<unknown>) => assertRejects(() => call, CallError);

async function failureOf(call: Promise<unknown>): Promise<string> {
  const { kind, status } = await errorOf(call);
  return `${kind} ${status}`;
}

systemTest("a connection to an embedded node returns answers and throws CallErrors", async (test) => {
  await using node = await runNode({ machine: Shop, temporary: true });
  const shop = node.client.connect(Shop);

  await test.step("do and ask return the answer, and null for none", async () => {
    assertEquals([await shop.do("buy", "A1"), await shop.ask("count"), await shop.do("forget", "A1")], [1, 1, null]);
  });

  await test.step("do, ask and watch work when destructured from their connection", async () => {
    const { do: run, ask, watch } = shop;
    assertEquals([await run("forget", "A1"), await ask("count"), (await watch("count").next()).value], [null, 1, 1]);
  });

  await test.step("a Refusal reaches the caller as a CallError with its message and data", async () => {
    for (const call of [() => shop.do("buy", "A1"), () => shop.ask("free", "A1")]) {
      const error = await errorOf(call());
      assertEquals([error.name, error.status, error.cause?.kind], ["CallError", 409, "refusal"]);
      assertEquals(JSON.parse(JSON.stringify(error)), { kind: "refusal", message: "sold out", data: { seat: "A1" } });
    }
  });

  await test.step("a wrong name, version, size or idempotency key throws an error of the kind argument", async () => {
    assertEquals(await failureOf(shop.do("steal" as "crash")), "argument 400");
    assertEquals(await failureOf(shop.ask("count", undefined, { version: NaN })), "argument 400");
    assertEquals(await failureOf(shop.watch("count", undefined, { version: NaN }).next()), "argument 400");
    assertEquals(await failureOf(shop.do("buy", "x".repeat(2_000_000))), "argument 413");
    const once = { idempotencyKey: "key" };
    assertEquals([await shop.do("buy", "A2", once), await shop.do("buy", "A2", once)], [2, 2]);
    assertEquals(await failureOf(shop.do("buy", "A3", once)), "argument 422");
  });

  await test.step("the error for a machine's bug has the details only in its cause and stack", async () => {
    const error = await errorOf(shop.do("crash"));
    assertEquals([error.kind, error.status], ["bug", 500]);
    assertStringIncludes(error.cause!.reason, "SyntaxError");
    assertStringIncludes(error.stack!, error.cause!.reason);
    assert(!JSON.stringify([error, { ...error }]).includes("SyntaxError"));
  });

  await test.step("a call has the version of its connection, unless it states its own", async () => {
    const newer = node.client.connect<typeof Shop>({ version: 2, timeoutMs: 50 });
    assertEquals(await failureOf(newer.ask("count")), "unavailable 503");
    assertEquals(await newer.ask("count", undefined, { version: 1, timeoutMs: 5000 }), 2);
  });

  await test.step("a watch yields answers until its query fails", async () => {
    const answers = shop.watch("free", "B1");
    assertEquals((await answers.next()).value, true);
    await shop.do("buy", "B1");
    const error = await errorOf(answers.next());
    assertEquals([error.status, error.toJSON()], [409, { kind: "refusal", message: "sold out", data: { seat: "B1" } }]);
    assertEquals(await failureOf(shop.watch("free", "x".repeat(2_000_000)).next()), "argument 400");
    assertEquals(await Array.fromAsync(shop.watch("count", undefined, { signal: AbortSignal.abort() })), []);
  });

  await test.step("a worker runs an action, and the command that it returns takes effect", async () => {
    const stop = new AbortController();
    const working = shop.work("mail", (seat) => ["buy", seat], { signal: stop.signal });
    await shop.do("order", "C1");
    await until("the seat is sold", async () => await shop.ask("count") === 4).finally(() => stop.abort());
    await working;
  });

  await test.step("the calls for timers follow all pages", async () => {
    const seats = Array.from({ length: 10 }, () => "x".repeat(9000));
    for (let batch = 0; batch < 5; batch++) await shop.do("plan", { seats, inMs: 3_600_000 });
    const firstPage = await node.client.getOrQuery({ key: '[".timers"]' });
    assert("after" in JSON.parse(Object(firstPage).value));
    assertEquals(new Set((await shop.timers.list()).map(({ id }) => id)).size, 50);
    assertEquals(await shop.timers.retry({ name: "remind", as: "forget" }), { retried: 50, skipped: [] });
    assertEquals(await shop.timers.list({ name: "remind" }), []);
    const lostId = { id: undefined as unknown as string, state: "all" } as const;
    assertEquals(await failureOf(shop.timers.cancel(lostId)), "argument 400");
    assertEquals(await failureOf(shop.timers.retry(lostId)), "argument 400");
    assertEquals(await shop.timers.cancel({ state: "pending" }), 50);
  });

  await test.step("a failed timer is listed with its error, and can be retried", async () => {
    await shop.do("plan", { seats: ["A1"], inMs: 0 });
    await until("the timer has failed", async () => (await shop.timers.list({ state: "failed" })).length === 1);
    const [timer] = await shop.timers.list();
    assertEquals(timer!.error, "no reminders");
    assertEquals((await shop.timers.retry({ id: timer!.id })).retried, 1);
  });

  await test.step("a command in a full store fails as unavailable, with status 507", async () => {
    await node.client.setQuota(1000);
    assertEquals(await failureOf(shop.do("fill", 5000)), "unavailable 507");
  });

  await test.step("connect refuses to make unbound calls", () => {
    for (const options of [undefined, null, {}, { version: undefined }]) {
      assertThrows(() => node.client.connect(options as never), TypeError, "pass the machine");
    }
    assertThrows(() => node.client.connect({ version: "1.4.0" as never }), TypeError, "a whole number");
    assertThrows(() => node.client.connect(Shop, { version: 0 }), TypeError, "a whole number");
    assertThrows(() => node.client.connect(Shop, { batchCommands: false } as never), TypeError, "batchCommands");
  });

  await test.step("a call that starts before node.stop() still completes", async () => {
    const call = shop.do("forget", "A1");
    await node.stop();
    assertEquals(await call, null);
  });
});

systemTest("a connection to a remote cluster returns answers and throws CallErrors", async (test) => {
  const authority = new Authority();
  await using http = await HttpCluster.start({
    size: 2,
    createMachine: () => new Shop(),
    certificate: authority.issue(),
    tokens: new TestTokens({ cashier: { write: ["_machine/commands/buy/"] } }),
  });

  await test.step("over HTTPS, a call without the right is forbidden, and does not name the token", async () => {
    const caFile = `${http.servers.directory}/ca.pem`;
    Deno.writeTextFileSync(caFile, authority.cert);
    using client = await PaxosClient.open({ urls: [http.url("")], token: "cashier", caFile });
    const shop = client.connect(Shop);
    assertEquals(await shop.do("buy", "A1"), 1);
    const calls = [() => shop.do("crash"), () => shop.ask("count"), () => shop.watch("count").next(), shop.timers.list];
    for (const call of calls) {
      const error = await errorOf(call());
      assertEquals([error.kind, error.status], ["forbidden", 403]);
      assertStringIncludes(error.cause!.reason, "cashier");
      assert(!JSON.stringify(error).includes("cashier"));
    }
  });

  await test.step("without a quorum, a command over UDP fails as unknown and a query as unavailable", async () => {
    using client = await http.servers.client();
    const shop = client.connect(Shop);
    assertEquals(await shop.do("buy", "A2"), 2);
    assertEquals(await failureOf(shop.do("buy", "A2")), "refusal 409");
    await http.servers.stop("B");
    assertEquals(await failureOf(shop.do("buy", "A3", { timeoutMs: 100 })), "unknown 504");
    assertEquals(await failureOf(shop.ask("count", undefined, { timeoutMs: 100 })), "unavailable 503");
  });
});

Deno.test("a watch that ends in an outage is unavailable, and other errors pass through", async () => {
  const firstAnswer = (error: Error) => {
    const watch = (): never => {
      throw error;
    };
    return new MachineConnection({ watch } as unknown as CallSender, Shop.definition, {}).watch("count").next();
  };
  assertEquals(await failureOf(firstAnswer(new WatchRefusedError("The watch has ended."))), "unavailable 503");
  await assertRejects(() => firstAnswer(new TypeError("a mistake")), TypeError, "a mistake");
});

/** This function is only type-checked. */
export async function types(client: PaxosClient): Promise<[number, boolean, number]> {
  const shop = client.connect<typeof Shop>({ version: 1 });
  // @ts-expect-error: the version is missing.
  client.connect<typeof Shop>({ timeoutMs: 1 });
  // @ts-expect-error: the argument is a string.
  await shop.do("buy", 1);
  // @ts-expect-error: it is a command.
  await shop.ask("buy", "A1");
  // @ts-expect-error: there is no such action.
  await shop.work("post", () => {});
  // @ts-expect-error: the result has the wrong argument.
  await shop.work("mail", (seat) => ["buy", seat.length]);
  // @ts-expect-error: there is no such state.
  await shop.timers.cancel({ state: "late" });
  for await (const count of shop.watch("count")) return [await shop.do("buy", "A1"), await shop.ask("free", ""), count];
  throw new CallError("refusal", "as a test double would", { data: { seat: "A1" } });
}
