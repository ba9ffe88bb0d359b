// Prints how many keys of a store V8 has interned. It needs the flags --allow-natives-syntax and --expose-gc.
import { ChainState } from "../../src/store/chain_state.ts";
import { Members } from "../../src/store/members.ts";
import { entryOf } from "../support/operations.ts";

const isInterned = new Function("text", "return %IsInternalizedString(text)");
const state = new ChainState(new Members([]));
for (let instance = 1; instance <= 100; instance++) {
  const steps = Array.from({ length: 10 }, (_, index) => ({
    op: "set" as const,
    key: `a key that is not short/${instance}/${index}`,
    value: "",
  }));
  state.apply(entryOf({ value: null, steps, session: [0, "s", instance] }), instance);
}
for (const type of ["minor", "minor", "major"]) Object(globalThis).gc({ type });
const { list } = state.contents.rows;
console.log(`${list.filter(([key]) => isInterned(key)).length} of ${list.length}`);
