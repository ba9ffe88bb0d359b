import { action, claimActions, machine, Refusal, setTime } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertMatch, assertThrows } from "../../assert.ts";
import { POST, Post, standalone, StandalonePost } from "./post.ts";

const create = (changes: object): unknown => new (machine({ ...POST, ...changes }))();

Deno.test("action() refuses invalid options, and a function as its argument", () => {
  for (const value of [0, -1, 1.5, NaN, Infinity, "3", null]) {
    for (const name of ["attempts", "retryMs"]) assertThrows(() => action({ [name]: value }), Error, "a whole number");
  }
  assertThrows(() => action({ retries: 3 } as never), Error, "no option retries");
  assertThrows(() => action({ sample: ["record"] } as never), Error, "must be a function");
  assertThrows(() => action((() => {}) as never), Error, "pass the function to work");
});

Deno.test("actions need names that fit into keys and differ from those of commands", () => {
  for (const name of ["record", "", "a/b", ".mail", "1st", "x".repeat(101)]) {
    assertThrows(() => create({ actions: { [name]: action() } }), Error, "an action cannot be called");
  }
});

Deno.test("a command that throws schedules no action", () => {
  const post = standalone();
  assertThrows(() => post.do("orderAndThrow"), Error, "sold out");
  assertEquals(post.listed(), []);
});

Deno.test("no action runs without a worker, and clients cannot call one", () => {
  const post = standalone();
  post.order();
  post.wait(86_400_000);
  assertEquals(post.states(), ["waiting"]);
  assertThrows(() => post.do("mail", "hi"), Error, "mail");
});

Deno.test("claimActions takes all due actions of one name, in order, each with its own UUID", () => {
  const post = new Post();
  const ids = [...post.do("order", { count: 70 }), ...post.do("order", {})];
  post.do("order", { name: "mailAll" });
  post.do("order", { inMs: 1 });
  assertEquals(claimActions(post, "mail").map(({ id }) => id), ids);
  assertEquals(new Set(ids).size, 71);
  for (const id of ids) assertMatch(id, /^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
  assertEquals(claimActions(post, "mail"), []);
  setTime(post, 1);
  assertEquals(claimActions(post, "mail").length, 1);
});

Deno.test("finish() on an action from claimActions runs its result command at once, and only once", () => {
  const post = new Post();
  post.do("order", { name: "ping" });
  const ping = claimActions(post, "ping")[0]!;
  assertEquals(ping.argument, undefined);
  assert(ping.finish(["recordType"]));
  assert(!ping.finish(["recordType"]));
  assert(!ping.fail());
  assertEquals(post.ask("log"), ["undefined"]);
});

Deno.test("fail() on an action from claimActions stores the error, and is final only for a Refusal", () => {
  const machine = new Post();
  const post = new StandalonePost(machine);
  const errors = [new Error("fetch failed", { cause: new Error("reset") }), "x".repeat(999), new Refusal("spam")];
  post.order({ count: errors.length });
  claimActions(machine, "mail").forEach((mail, index) => mail.fail(errors[index]));
  assertEquals(post.states(), ["pending", "pending", "failed"]);
  const [withCause, long, refusal] = post.listed();
  assertEquals(withCause!.error, "fetch failed: reset");
  assertEquals(long!.error, "x".repeat(300));
  assertMatch(refusal!.error!, /spam/);
});

Deno.test("claimActions throws for an unknown action, and finish for a command that throws", () => {
  const post = new Post();
  assertThrows(() => claimActions(post, "fax" as never), Error, "fax is no action");
  post.do("order", {});
  assertThrows(() => claimActions(post, "mail")[0]!.finish(["orderAndThrow"]), Error, "sold out");
});
