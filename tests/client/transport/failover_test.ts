import { AddressBook } from "../../../src/system/net/address_book.ts";
import { judgeValue } from "../../../src/client/transport/answers.ts";
import { Exchange, type Pending } from "../../../src/client/transport/exchange.ts";
import { Failover } from "../../../src/client/transport/failover.ts";
import { assertEquals, assertRejects } from "../../assert.ts";

Deno.test("a read that has failed with an error is not repeated, even if a node has throttled it", async () => {
  const asked: string[] = [];
  const send = (pending: Pending): void => {
    const { node, request: { requestId }, caller } = pending;
    asked.push(node);
    const throttled = { result: "refused", cause: "busy", code: "over_budget", reason: "", node, requestId } as const;
    queueMicrotask(() => node === "A" ? pending.finish(throttled) : caller.failed(new Error("no permission")));
  };
  const tracker = { id: undefined, accepts: () => true, doubt() {} };
  const exchange = new Exchange(
    new AddressBook(() => new Set()),
    tracker,
    undefined,
    () => ({ isReliable: true, send }),
  );
  const question = { operation: "get", local: false, timeoutMs: 1000 } as const;
  await assertRejects(
    () => new Failover(exchange, ["A", "B"], question, performance.now() + 5000, judgeValue).run(),
    Error,
    "no permission",
  );
  await new Promise((resolve) => setTimeout(resolve, 150));
  exchange.close();
  assertEquals(asked, ["A", "B"]);
});
