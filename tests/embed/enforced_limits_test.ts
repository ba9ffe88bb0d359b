// Compares a machine under `enforceLimits` with a node, on both sides of each limit.
import { runNode } from "../../src/embed/run_node.ts";
import { collection, defineMachine, enforceLimits } from "../../src/machine/machine.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const text = (length: number): string => "x".repeat(length);
const calls = { take: (_: unknown, _text: string) => 0, give: (_: unknown, length: number) => text(length) };

const Keyed = defineMachine({
  name: "keyed",
  collections: { texts: collection<number, string>() },
  commands: { ...calls, store: ({ texts }, length: number) => [1, 2].forEach((id) => texts.set(id, text(length))) },
  queries: calls,
});
const Small = defineMachine({
  name: "small",
  initial: { text: "" },
  commands: { ...calls, store: (state, length: number) => void (state.text = text(length)) },
  queries: calls,
});

/** Each has a length that a node just accepts, and a margin if a session or revision of varying size counts too. */
const LIMITS = [
  [Keyed, "a command", "do", "take", 1_999_850, 110],
  [Keyed, "a result", "do", "give", 99_998],
  [Keyed, "the writes", "do", "store", 1_099_000, 1000],
  [Keyed, "a query", "ask", "take", 3_989],
  [Keyed, "an answer", "ask", "give", 1_999_994],
  [Small, "a command", "do", "take", 299_850, 110],
  [Small, "the state", "do", "store", 299_989],
  [Small, "an answer", "ask", "give", 599_994],
] as const;

for (const [Machine, what, method, name, longest, margin = 1] of LIMITS) {
  systemTest(`enforceLimits limits ${what} of a ${Machine.definition.name} machine as a node does`, async () => {
    await using node = await runNode({ machine: Machine });
    const call = (target: object, length: number) =>
      Reflect.get(target, method).call(target, name, name === "take" ? text(length) : length);
    const machine = enforceLimits(new Machine());
    const [accepted, refused] = method === "do" ? ["chosen", "not_chosen"] : ["value", "refused"];
    const tooLong = longest + margin;
    assertEquals((await call(node.client.machine(), longest)).outcome, accepted);
    call(machine, longest);
    assertEquals((await call(node.client.machine(), tooLong)).outcome, refused);
    assertThrows(() => call(machine, tooLong), Error, "000");
  });
}
