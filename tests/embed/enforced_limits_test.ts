// Compares a machine under `enforceLimits` with a node, on both sides of each limit.
import { CallError } from "../../src/client/client.ts";
import { runNode } from "../../src/embed/run_node.ts";
import { collection, enforceLimits, machine } from "../../src/machine/machine.ts";
import { assertEquals, assertRejects, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const text = (length: number): string => "x".repeat(length);
const calls = { take: (_: unknown, _text: string) => 0, give: (_: unknown, length: number) => text(length) };

const Keyed = machine({
  name: "keyed",
  collections: { texts: collection<number, string>() },
  commands: { ...calls, store: ({ texts }, length: number) => [1, 2].forEach((id) => texts.set(id, text(length))) },
  queries: calls,
});

/** Each has a length that a node just accepts, and a margin if a session, revision or version counts too. */
const LIMITS = [
  ["a command", "do", "take", 1_999_850, 110],
  ["a result", "do", "give", 99_998],
  ["the writes", "do", "store", 1_099_000, 1000],
  ["a query", "ask", "take", 3_987, 3],
  ["an answer", "ask", "give", 1_999_994],
] as const;

for (const [what, method, name, longest, margin = 1] of LIMITS) {
  systemTest(`enforceLimits limits ${what} as a node does`, async () => {
    await using node = await runNode({ machine: Keyed, temporary: true });
    const call = (target: object, length: number) =>
      Reflect.get(target, method).call(target, name, name === "take" ? text(length) : length);
    const standalone = enforceLimits(new Keyed());
    const tooLong = longest + margin;
    await call(node.client.connect(Keyed), longest);
    call(standalone, longest);
    const { cause } = await assertRejects(() => call(node.client.connect(Keyed), tooLong), CallError);
    assertEquals(cause!.outcome, method === "do" ? "not_chosen" : "refused");
    assertThrows(() => call(standalone, tooLong), Error, "000");
  });
}
