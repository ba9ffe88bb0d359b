// Runs the example state machines directly, through the determinism check, and in storms.
import { fromFileUrl } from "@std/path";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { loadSubject } from "../../src/cli/sim/job.ts";
import { dryRun } from "../../src/cli/sim/dry_run.ts";
import { Search } from "../../src/sim/storms/search.ts";
import { longTest } from "../permissions.ts";
import Bank from "./examples/bank.ts";
import Stock from "./examples/stock.ts";

Deno.test("the stock example refuses to go below zero", () => {
  const stock = new Stock();
  assertEquals(stock.do("add", { item: "chair", count: 3 }), 3);
  assertThrows(() => stock.do("add", { item: "chair", count: -5 }), Error, "not enough of chair");
  assertEquals(stock.ask("left", "chair"), 3);
});

const job = (name: string) => ({
  bug: null,
  nodeFile: fromFileUrl(new URL(`examples/${name}.ts`, import.meta.url)),
  master: false,
  nodes: 3,
  faults: [],
});

longTest("the example machines pass the determinism check and storms, with every command exercised", async () => {
  for (const [name, Machine] of Object.entries({ bank: Bank, stock: Stock })) {
    const { mistake, tallies } = dryRun(() => new Machine());
    assertEquals(mistake, null);
    assert([...tallies.values()].every(({ changed }) => changed > 0), name);
    const search = new Search({ ...await loadSubject(job(name)), stormMs: 6_000 });
    for (let seed = 0; seed < 20; seed++) assertEquals(search.run(seed).violation, null, `${name}, seed ${seed}`);
  }
});

longTest("a storm reports a state that fails the machine's check()", async () => {
  const subject = await loadSubject(job("stock"));
  const check = (state: unknown) => {
    if ((state as { stock: Map<string, number> }).stock.get("chair")! > 3) throw new Error("too many chairs");
  };
  const search = new Search({ ...subject, check });
  let seed = 0;
  while (search.run(seed).violation === null && seed < 20) seed++;
  const violation = search.run(seed).violation!;
  assertStringIncludes(violation.message, "too many chairs");
  assertEquals(violation.rule, "the check of the state machine holds after every instance");
});
