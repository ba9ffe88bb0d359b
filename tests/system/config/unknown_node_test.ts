import { hintKey } from "../../../src/cli/shared/hints.ts";
import { unknownNode } from "../../../src/system/config/unknown_node.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { assertEquals, assertThrows } from "../../assert.ts";

Deno.test("programs see an unknown node as a plain ConfigurationError", () => {
  const error = unknownNode("Z", ["A"], "");
  assertEquals(error.constructor, ConfigurationError);
  assertEquals({ ...error }, { name: "ConfigurationError", exitCode: 2 });
});

Deno.test("an unknown node gets the hint for keys, even if its name contains the words of our advice", () => {
  for (const name of ["a Did you mean b", "a To use a key"]) {
    const hint = () => hintKey("get", name, undefined)(unknownNode(name, ["A"], " Name one of them."));
    assertThrows(hint, ConfigurationError, `There is no node "${name}": the nodes are A. If it is a key:`);
  }
});
