// Runs the example state machines directly, through the determinism check, and in storms.
import { fromFileUrl } from "@std/path";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { loadSubject } from "../../src/cli/sim/job.ts";
import { dryRun } from "../../src/cli/sim/dry_run.ts";
import { Search } from "../../src/sim/storms/search.ts";
import { longTest } from "../permissions.ts";
import Flags from "./examples/flags.ts";
import Jobs from "./examples/jobs.ts";
import Stock from "./examples/stock.ts";

Deno.test("the stock example refuses to go below zero", () => {
  const stock = new Stock();
  assertEquals(stock.do("add", { item: "chair", count: 3 }), 3);
  assertThrows(() => stock.do("add", { item: "chair", count: -5 }), Error, "not enough of chair");
  assertEquals(stock.ask("left", "chair"), 3);
});

Deno.test("the jobs example assigns a job to one worker at a time", () => {
  const jobs = new Jobs();
  const id = jobs.do("add", "paint the fence");
  assertEquals(jobs.do("take", "ann")?.id, id);
  assertEquals(jobs.do("take", "bob"), null);
  assertThrows(() => jobs.do("finish", { id, worker: "bob" }), Error, "bob does not have job");
  assertEquals([jobs.do("finish", { id, worker: "ann" }), jobs.ask("waiting")], [1, 0]);
});

Deno.test("the flags example records who changed each flag", () => {
  const flags = new Flags();
  flags.do("set", { flag: "dark", on: true, by: "ann" });
  assertThrows(() => flags.do("set", { flag: "dark", on: true, by: "bob" }), Error, "dark is on already");
  flags.do("set", { flag: "dark", on: false, by: "bob" });
  assertEquals(flags.ask("history", "dark").map(({ by }) => by), ["ann", "bob"]);
});

const job = (name: string) => ({
  bug: null,
  nodeFile: fromFileUrl(new URL(`examples/${name}.ts`, import.meta.url)),
  master: false,
  nodes: 3,
  faults: [],
});

longTest("the example machines pass the determinism check and storms, with every command exercised", async () => {
  for (const [name, Machine] of Object.entries({ flags: Flags, jobs: Jobs, stock: Stock })) {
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
    if ((state as Record<string, number>).chair! > 3) throw new Error("too many chairs");
  };
  const search = new Search({ ...subject, check });
  let seed = 0;
  while (search.run(seed).violation === null && seed < 20) seed++;
  const violation = search.run(seed).violation!;
  assertStringIncludes(violation.message, "too many chairs");
  assertEquals(violation.rule, "the check of the state machine holds after every instance");
});
