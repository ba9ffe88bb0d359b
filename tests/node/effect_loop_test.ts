import { EffectLoop, type Steppable } from "../../src/node/effect_loop.ts";
import type { NodeState } from "../../src/node/node_state.ts";
import type { Effect, Input } from "../../src/node/ports.ts";
import { PlainNode } from "../../src/mod.ts";
import { assert, assertEquals } from "../assert.ts";
import { optionsFor } from "../support/alone.ts";

const BLANK = new PlainNode(optionsFor("A")).save();

/** A node that does what the names of its timers say: `save, send` changes the state and sends. */
class Scripted implements Steppable {
  instanceNumber = 0;
  readonly seen: string[] = [];
  effects: Effect[] = [];

  step(input: Input): void {
    if (input.kind !== "timer") return;
    this.seen.push(input.name);
    const message = { type: "sync", instanceNumber: 0 } as const;
    for (const word of input.name.split(", ")) {
      const [verb, name = ""] = word.split(" ");
      if (verb === "save") this.instanceNumber++;
      if (verb === "send") this.effects.push({ kind: "send", to: "B", message });
      if (verb === "hurry") this.effects.push({ kind: "send", to: "C", message, beforeSave: true });
      if (verb === "forward") {
        const message = { type: "forward", instanceNumber: 0, updates: [] } as const;
        this.effects.push({ kind: "send", to: "D", message, ...(name === "early" && { beforeSave: true }) });
      }
      if (verb === "set") this.effects.push({ kind: "set_timer", name, delayMs: 5 });
      if (verb === "cancel") this.effects.push({ kind: "cancel_timer", name });
      if (verb === "tell") this.effects.push({ kind: "trouble", text: "scripted" });
    }
  }

  takeEffects(): Effect[] {
    return this.effects.splice(0);
  }

  save(): NodeState {
    return { ...BLANK, instanceNumber: this.instanceNumber };
  }
}

/** An effect loop around a scripted node, with a log of its effects. The test completes each save. */
function scripted() {
  const node = new Scripted();
  const log: string[] = [];
  const timers = new Map<string, () => void>();
  const saves: ((error: Error | null) => void)[] = [];
  const loop = new EffectLoop(node, {
    save: (state, done) => {
      log.push(`save ${state.instanceNumber}`);
      saves.push(done);
    },
  }, {
    send: (to) => log.push(`send ${to}`),
    respond: (to) => log.push(`respond ${to}`),
    setTimer: (name, _delayMs, fire) => {
      log.push(`set ${name}`);
      timers.set(name, fire);
    },
    cancelTimer: (name) => log.push(`cancel ${name}`),
    announce: (event) => log.push(`announce ${event.kind}`),
    stopped: (error) => log.push(`stopped: ${error.message}`),
  });
  const push = (...names: string[]) => loop.push(...names.map((name): Input => ({ kind: "timer", name })));
  return { node, loop, log, push, saved: (error: Error | null = null) => saves.shift()!(error), timers };
}

Deno.test("the effect loop saves before it sends, sets timers or announces events (S1)", () => {
  const { log, push, saved } = scripted();
  push("send, set t, tell, save");
  assertEquals(log.splice(0), ["save 1"]);
  saved();
  assertEquals(log, ["send B", "set t", "announce trouble"]);
});

Deno.test("a state change is not saved until a message reveals it", () => {
  const { log, push, saved } = scripted();
  push("save, set t");
  push("save");
  assertEquals(log.splice(0), ["set t"]);
  push("send");
  assertEquals(log.splice(0), ["save 2"]);
  saved();
  push("send");
  assertEquals(log, ["send B", "send B"], "and not saved again");
});

Deno.test("a forward causes no save if it is marked beforeSave, and otherwise waits for one", () => {
  const { log, push, saved } = scripted();
  push("save, forward early, set t");
  assertEquals(log.splice(0), ["send D", "set t"]);
  push("forward late");
  assertEquals(log.splice(0), ["save 1"]);
  saved();
  assertEquals(log, ["send D"]);
});

Deno.test("an effect marked beforeSave is performed once, before the save", () => {
  const { log, push, saved } = scripted();
  push("send, hurry, save");
  assertEquals(log, ["send C", "save 1"]);
  saved();
  assertEquals(log, ["send C", "save 1", "send B"]);
});

Deno.test("a sync marked beforeSave causes no save by itself", () => {
  const { log, push } = scripted();
  push("hurry, save");
  assertEquals(log, ["send C"]);
});

Deno.test("inputs wait while a save is under way, and then share the next one", () => {
  const { node, log, push, saved } = scripted();
  push("save, send");
  for (let i = 0; i < 100; i++) push("save, send");
  assertEquals([node.seen.length, log.splice(0)], [1, ["save 1"]]);
  saved();
  assertEquals(log.splice(0), ["send B", "save 101"]);
  saved();
  assertEquals(log, Array(100).fill("send B"));
});

Deno.test("a failed save stops the node before it sends anything (S1)", () => {
  const { loop, log, push, saved } = scripted();
  push("set t");
  push("save, send, tell");
  push("send");
  log.length = 0;
  saved(new Error("the disk is full"));
  push("send");
  assertEquals(log, ["cancel t", "stopped: the disk is full"]);
  assert(loop.stopped);
});

Deno.test("a node stopped during a save sends nothing when the save completes", () => {
  const { loop, log, push, saved } = scripted();
  push("save, send");
  loop.stop();
  saved();
  assertEquals(log, ["save 1"]);
});

Deno.test("a timer fires once, and not at all after it is cancelled or replaced", () => {
  const { node, push, timers } = scripted();
  push("set t");
  const first = timers.get("t")!;
  push("set t");
  first();
  timers.get("t")!();
  timers.get("t")!();
  assertEquals(node.seen, ["set t", "set t", "t"]);
});

Deno.test("a timer that expires during a save is ignored if the saved step cancelled or reset it", () => {
  for (const [verb, isVoid] of [["cancel t", true], ["set t", true], ["cancel other", false]] as const) {
    const { node, push, timers, saved } = scripted();
    push("set t");
    push(`save, send, ${verb}`);
    timers.get("t")!();
    saved();
    assertEquals(node.seen.includes("t"), !isVoid, verb);
  }
});
