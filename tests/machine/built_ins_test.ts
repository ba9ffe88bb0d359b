import { BUILT_INS, builtInOf } from "../../src/node/machine/replicated/built_ins.ts";
import { Call } from "../../src/node/state/calls.ts";
import { NEWEST_VERSION, rulesOf } from "../../src/node/state/rules.ts";
import { assert, assertEquals } from "../assert.ts";

Deno.test("only a well-formed, unbound call of the right kind is built in, as on the nodes of 0.8", () => {
  const isBuiltIn = (text: string, kind: Call["kind"] = "command") => builtInOf(new Call(kind, text)) !== undefined;
  for (const text of ['[".timers.cancel"]', ' [ ".timers.cancel" , {} ] ', '[".timers\\u002ecancel"]']) {
    assert(isBuiltIn(text) && isBuiltIn(text, "timer") && !isBuiltIn(text, "query"), text);
  }
  const others = [
    ...[".timers.cancel", '[".timers.cancel"]@1', '[".timers.cancel",1,2]', '[".timers.cancel"', '[".migrate",1]'],
    ...['[[".timers.cancel"]]', '["\\u002etimers.cancel"]', '[".timers"]', '[".unknown"]'],
  ];
  assertEquals(others.filter((text) => isBuiltIn(text)), []);
});

Deno.test("each released built-in call is known from the protocol version of its release on", () => {
  const versions = Array.from({ length: NEWEST_VERSION }, (_, index) => index + 1);
  const firstVersionOf = (name: string) => {
    const call = new Call(BUILT_INS.get(name)!.kind, JSON.stringify([name]));
    return versions.find((version) => builtInOf(call, rulesOf(version)) !== undefined);
  };
  assertEquals([".timers.cancel", ".timers.retry", ".repair", ".recurring"].map(firstVersionOf), [6, 6, 6, 6]);
  assertEquals([".actions.claim", ".actions.renew", ".actions.finish"].map(firstVersionOf), [7, 7, 7]);
});

Deno.test("every built-in command needs a rule, so that old and new replicas agree on it", () => {
  const ungated = [...BUILT_INS].filter(([, { kind, needs }]) => kind === "command" && needs === undefined);
  assertEquals(ungated, []);
});
