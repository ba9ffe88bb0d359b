import { Timers } from "../../../src/system/platform/timers.ts";
import { assertEquals } from "../../assert.ts";
import { FakeSystem } from "./fake_system.ts";

function fixture(): {
  system: FakeSystem;
  timers: Timers;
  fired: string[];
  set: (name: string, delayMs: number) => void;
} {
  const system = new FakeSystem();
  const timers = new Timers(system);
  const fired: string[] = [];
  const set = (name: string, delayMs: number) =>
    timers.set(name, delayMs, () => fired.push(`${name} set for ${delayMs} at ${system.nowMs}`));
  return { system, timers, fired, set };
}

Deno.test("each named timer fires once, at its deadline", () => {
  const { system, fired, set } = fixture();
  set("a", 50);
  set("b", 20);
  set("b", 30);
  system.run(200);
  assertEquals(fired, ["b set for 30 at 30", "a set for 50 at 50"]);
});

Deno.test("resetting a timer moves its deadline earlier or later", () => {
  const { system, fired, set } = fixture();
  set("a", 50);
  system.run(40);
  set("a", 50);
  set("b", 500);
  set("b", 10);
  system.run(1000);
  assertEquals(fired, ["b set for 10 at 50", "a set for 50 at 90"]);
  set("a", 7);
  system.run(2000);
  assertEquals(fired.at(-1), "a set for 7 at 1007");
});

Deno.test("a cancelled timer does not fire unless it is set again", () => {
  const { system, timers, fired, set } = fixture();
  set("a", 50);
  timers.cancel("a");
  timers.cancel("unknown");
  system.run(20);
  set("a", 60);
  system.run(1000);
  assertEquals(fired, ["a set for 60 at 80"]);
});

Deno.test("clear cancels all timers and releases the system timer", () => {
  const { system, timers, fired, set } = fixture();
  set("a", 50);
  set("b", 50);
  timers.cancel("b");
  timers.clear();
  assertEquals(system.waiting.size, 0);
  system.run(100);
  assertEquals(fired, []);
});

Deno.test("named timers share one system timer, which is released when none is pending", () => {
  const { system, timers, fired, set } = fixture();
  for (let i = 0; i < 100; i++) set(`${i % 3}`, 50);
  assertEquals(system.sets, 1);
  timers.set("0", 50, () => {
    timers.cancel("1");
    set("2", 5);
  });
  system.run(100);
  assertEquals([fired, system.waiting.size], [["2 set for 5 at 55"], 0]);
});

Deno.test("a delay that is not a number holds up no other timer", () => {
  const { system, fired, set } = fixture();
  set("late", 500);
  set("wrong", NaN);
  set("text", "20" as never);
  set("early", 10);
  system.run(100);
  assertEquals(fired, ["wrong set for NaN at 1", "early set for 10 at 10", "text set for 20 at 20"]);
});
