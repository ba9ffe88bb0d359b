import { Random } from "../../src/machine/define/random.ts";
import { bind, Call, callOf, nextPageCall, withoutArgument } from "../../src/machine/run/call.ts";
import { assert, assertEquals } from "../assert.ts";

const PIECES = ["]", "]@", "]@1", "@", "-", "0", "2", "2-3", '"', "\\", "\n", " ", "[", "😀"];
const VERSIONS = [1, 2, 10, 999, Number.MAX_SAFE_INTEGER];

function unbind(text: string) {
  const { unbound, binding } = new Call("command", text);
  return [unbound, binding];
}

Deno.test("unbind returns the versions given to bind, and never mistakes an argument for a version suffix", () => {
  const random = new Random(1);
  for (let turn = 0; turn < 3000; turn++) {
    const text = Array.from({ length: random.below(30) }, () => random.pick(PIECES)).join("");
    const call = JSON.stringify(random.pick<unknown>([[text], ["add", text], [["add", { [text]: [1] }]]]));
    const version = random.pick(VERSIONS);
    const binding = { since: Math.min(version, random.pick(VERSIONS)), version };
    assertEquals(unbind(bind(call, binding)), [call, binding]);
    for (const json of [call, `${call} `, JSON.stringify(text)]) assertEquals(unbind(json), [json, null]);
  }
});

Deno.test("bind appends a version range only if the call is unchanged since an earlier version", () => {
  assertEquals(bind('["add",1]', { since: 3, version: 3 }), '["add",1]@3');
  assertEquals(bind('["add",1]', { since: 2, version: 3 }), '["add",1]@2-3');
});

Deno.test("unbind leaves a malformed version suffix in the call's text", () => {
  const suffixes = ["", "0", "01", "-1", "1-", "0-1", "1-2-3", "1.5", "1e3", " 1", "1\n", "1@2", "9".repeat(17)];
  for (const text of [...suffixes.map((suffix) => `["add"]@${suffix}`), "add@1", ""]) {
    assertEquals(unbind(text), [text, null]);
  }
});

Deno.test("errors and metrics name a bound call without its argument", () => {
  assertEquals(withoutArgument('["find","private"]@1-2'), '["find"]');
  assertEquals(new Call("command", '[["add","private"],["take"]]@2').names, ["add", "take"]);
});

Deno.test("Call finds the same name, argument and form as a full JSON parse", () => {
  const random = new Random(2);
  const space = () => random.pick(["", "", " ", "\n\t"]);
  for (let turn = 0; turn < 3000; turn++) {
    const name = Array.from({ length: random.below(6) }, () => random.pick([...PIECES, ".", "add"])).join("");
    const argument = random.pick<unknown>([1, name, [name], { [name]: null }]);
    const single = `[${space()}${JSON.stringify(name)}${space()},${JSON.stringify(argument)}]`;
    const isList = random.chance(0.3);
    const call = new Call("command", space() + (isList ? `[${space()}${single},["other"]]` : single));
    assertEquals([call.name, call.argument, call.isSingle], [name, argument, !isList]);
    assertEquals(call.names, isList ? [name, "other"] : [name]);
    assertEquals(call.form, isList ? "list" : name.startsWith(".") ? "reserved" : "single");
  }
});

Deno.test("Call has at least one name for any text", () => {
  const random = new Random(3);
  const pieces = [...PIECES, '["', '"]', ",", "[]", "null", '{"toString":1}', "\\u12"];
  for (let turn = 0; turn < 10_000; turn++) {
    const call = new Call("query", Array.from({ length: random.below(8) }, () => random.pick(pieces)).join(""));
    assertEquals(new Set([call.name, ...call.names].map((name) => typeof name)), new Set(["string"]), call.text);
    assert(call.names.length > 0 && (!call.isSingle || call.names[0] === call.name), call.text);
  }
});

Deno.test("an update is parsed once, and keeps its token and idempotency key", () => {
  const text = '["add",{"a":1}]@2';
  const update = { kind: "command", text, session: [0, "s", 1], token: "t", idempotencyKey: "k" } as const;
  const { kind, token, idempotencyKey, binding, argument } = callOf(update);
  assertEquals([kind, token, idempotencyKey, binding?.version], ["command", "t", "k", 2]);
  assert(callOf(update).argument === argument);
  assertEquals(callOf({ kind: "maintenance", text }).kind, "maintenance");
  assertEquals(callOf({ kind: "timer", key: "t", text }).kind, "timer");
});

Deno.test("only the last parsed call keeps its argument in memory", () => {
  const first = new Call("command", '["add",{"a":1}]');
  const second = new Call("command", '["add",{"a":2}]');
  const { argument } = first;
  assertEquals([second.argument, first.argument], [{ a: 2 }, { a: 1 }]);
  assert(first.argument !== argument);
});

Deno.test("nextPageCall continues only the built-in calls that are paged", () => {
  const next = (kind: "query" | "command", name: string) =>
    nextPageCall(kind, JSON.stringify([name, { state: "all" }]), '{"after":"k"}');
  assertEquals(next("command", ".timers.cancel"), '[".timers.cancel",{"state":"all","after":"k"}]');
  assertEquals(next("query", ".timers"), '[".timers",{"state":"all","after":"k"}]');
  assertEquals([next("command", ".bump"), next("command", ".timers"), next("query", "list")], [null, null, null]);
});
