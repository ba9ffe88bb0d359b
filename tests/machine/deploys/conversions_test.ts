// What the functions in `calls` get, and what they may return.
import type { CallChanges } from "../../../src/machine/migrations/call_changes.ts";
import { collection, machine } from "../../../src/machine/machine.ts";
import { MAX_MACHINE_RESULT_BYTES } from "../../../src/store/limits.ts";
import { assertEquals, assertStringIncludes } from "../../assert.ts";
import { DeployCluster } from "./deploy_cluster.ts";

function clusterWith(calls: CallChanges) {
  return new DeployCluster(machine({
    name: "echo",
    versions: { 2: { calls: calls[2] ?? {} }, 3: { calls: calls[3] ?? {} } },
    collections: { runs: collection<number, true>() },
    commands: {
      echo: ({ runs }, given: unknown) => (runs.set(runs.count(), true), given),
      typeOf: (_, given: unknown) => typeof given,
      toString: () => "own",
    },
    queries: { echo: (_, given: unknown) => given },
  }));
}

const marking = (mark: string) => ({
  argument: (text: string) => `${text} >${mark}`,
  answer: (text: string) => `${text} <${mark}`,
});

Deno.test("arguments are converted forwards and answers backwards, separately for a command and a query", () => {
  const cluster = clusterWith({
    2: { "commands.echo": marking("2"), "queries.echo": marking("q") },
    3: { "commands.echo": marking("3") },
  });
  assertEquals(cluster.do('["echo","x"]@1'), "x >2 >3 <3 <2");
  assertEquals(cluster.do('["echo","x"]@2'), "x >3 <3");
  assertEquals(cluster.do('["echo","x"]@3'), "x");
  assertEquals(cluster.ask('["echo","x"]@1'), "x >q <q");
  assertEquals(cluster.ask('["echo","x"]@2'), "x");
  assertEquals(cluster.do('["toString"]@1'), "own");
  assertEquals(cluster.do('["absent"]@1'), "unknown_name");
});

Deno.test("a call follows several renames, also if two commands swap their names", () => {
  const cluster = clusterWith({
    2: { say: { as: "typeOf" } },
    3: { "typeOf": { as: "toString" }, ["toString" as string]: { as: "typeOf" } },
  });
  assertEquals(cluster.do('["say",1]@1'), "own");
  assertEquals(cluster.do('["toString",1]@2'), "number");
  assertEquals(cluster.do('["toString",1]@3'), "own");
  assertEquals(cluster.do('["say",1]@2'), "unknown_name");
});

Deno.test("after commands are merged, old callers of the target work only if `calls` lists it too", () => {
  const say = { as: "typeOf", argument: String };
  assertEquals(clusterWith({ 2: { say } }).do('["typeOf",1]@1'), "outdated_call");
  assertEquals(clusterWith({ 2: { say, typeOf: { as: "typeOf" } } }).do('[["say",1],["typeOf",1]]@1'), [
    "string",
    "number",
  ]);
});

Deno.test("an absent argument or answer stays absent, unless a conversion supplies one", () => {
  const cluster = clusterWith({
    2: { "typeOf": { argument: (old = 1) => old }, "commands.echo": { answer: (answer = "none") => answer } },
    3: { "typeOf": { argument: (old) => old }, "commands.echo": { answer: (answer) => answer } },
  });
  assertEquals(cluster.do('["typeOf"]@2'), "undefined");
  assertEquals(cluster.do('["typeOf",null]@2'), "object");
  assertEquals(cluster.do('["typeOf"]@1'), "number");
  assertEquals(cluster.do('["echo"]@2'), null);
  assertEquals(cluster.do('["echo"]@1'), "none");
});

Deno.test("each conversion gets JSON, as it would from a caller of its version", () => {
  const cluster = clusterWith({
    2: { "commands.echo": { argument: (ms: number) => ({ ms, zone: undefined }) } },
    3: { "commands.echo": { argument: (time: object) => Object.entries(time).join() } },
  });
  assertEquals(cluster.do('["echo",0]@1'), "ms,0");
});

const MISTAKES = {
  "throws": [() => JSON.parse("{"), "SyntaxError"],
  "returns nothing": [() => {}, "has returned nothing"],
  "returns a promise": [() => Promise.resolve(1), "the conversion of an"],
  "makes the result too long": [() => "x".repeat(MAX_MACHINE_RESULT_BYTES - 1), "is the limit"],
} as const;

for (const [mistake, [convert, error]] of Object.entries(MISTAKES)) {
  Deno.test(`a command fails and changes nothing if a conversion ${mistake}`, () => {
    for (const part of ["argument", "answer"]) {
      const cluster = clusterWith({ 2: { "commands.echo": { [part]: convert } } });
      const { outcome, text } = cluster.write({ value: '["echo",1]@1' });
      assertEquals(outcome, "not_chosen", part);
      assertStringIncludes(text!, error);
      assertEquals(cluster.stored("runs"), []);
    }
  });
}
