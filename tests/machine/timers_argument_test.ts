import { findingLostChanges } from "../../src/cli/sim/lost_changes.ts";
import { collection, defineMachine, withSchema } from "../../src/machine/machine.ts";
import { Random } from "../../src/machine/random.ts";
import { assertEquals } from "../assert.ts";
import { MachineCluster, NAMES } from "./machine_cluster.ts";

const KEYED = { name: "bank", collections: { notes: collection<string, string>() } };
const compile = (source: string) => Function(`return ${source}`)();

function resultOf(run: unknown, state: object = KEYED): unknown {
  const Machine = defineMachine({ ...state as typeof KEYED, commands: { run: run as () => unknown } });
  const simulated = findingLostChanges(() => new Machine(), new Map())() as InstanceType<typeof Machine>;
  const result = new Machine().do("run");
  assertEquals(simulated.do("run"), result, "paxos sim passes other arguments");
  return result;
}

Deno.test("a fourth parameter keeps its default", () => {
  for (
    const source of [
      "(a, b, c, d = false) => d",
      "function withdraw({ notes }, b = 1, c, d = false, e) { return d; }",
      "({ 'with(draw'(a, b, c, d = false) { return d; } })['with(draw']",
      "(a, b, c, { schedule = false } = {}) => schedule",
    ]
  ) assertEquals(resultOf(compile(source)), false, source);
});

Deno.test("a machine with initial passes three arguments", () => {
  assertEquals(resultOf((...all: unknown[]) => all.length, { name: "purse", initial: {} }), 3);
});

Deno.test("wrappers, and commands with other defaults, get the timers", () => {
  const plain = compile("(a, b, c, timers) => typeof timers.schedule");
  const wrappers = [
    withSchema({ "~standard": { version: 1, validate: (value) => ({ value }) } }, plain),
    plain.bind(null),
    (...all: unknown[]) => plain(...all),
    compile("(a, b, c, ...rest) => typeof rest[0].schedule"),
    compile("(a, b = {}, c = {}, timers, e = 1) => typeof timers.schedule"),
    compile("(a, b = 1, c, { schedule = 1 }) => typeof schedule"),
    compile("function (a, b, c) { const d = 1, e = 2; return typeof arguments[3].schedule; }"),
  ];
  for (const run of wrappers) assertEquals(resultOf(run), "function", String(run));
});

Deno.test("commas, brackets and equals signs in other defaults and in comments do not count", () => {
  const values = ["')'", '"\\",="', "`,${1}(`", "/[/,)]\\/=/", "4 / 2", "[1, 2]", "{ x: 1, y: 2 }", "(x, y = 1) => x"];
  const comments = ["", "/* it's, (= */", "// a, b) =\n"];
  const random = new Random(1);
  for (let round = 0; round < 300; round++) {
    const defaults = Array.from({ length: 5 }, () => random.chance(0.5) ? `= ${random.pick(values)}` : "");
    const parameters = defaults.map((text, index) => `p${index} ${random.pick(comments)} ${text}`);
    const source = `function (${parameters.join(",")}) { return arguments.length; }`;
    assertEquals(resultOf(compile(source)), defaults[3] === "" ? 4 : 3, source);
  }
});

Deno.test("the fourth parameter of a migration keeps its default", () => {
  const First = defineMachine({ ...KEYED, commands: {} });
  const cluster = new MachineCluster(First);
  const upgrade = compile("({ notes }, old, moment, text = 'default') => notes.set('a', text)");
  cluster.Machine = defineMachine({ ...First.definition, version: 2, previous: First, upgrade });
  cluster.restart(NAMES);
  assertEquals(cluster.node("A").state.read("_machine/notes/a"), '"default"');
});
