import { builtInOf } from "../../src/machine/run/built_ins.ts";
import { Call } from "../../src/machine/run/call.ts";
import { assert, assertEquals } from "../assert.ts";

Deno.test("builtInOf recognizes only well-formed calls of the right kind that state no version", () => {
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
