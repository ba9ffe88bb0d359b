import { DEFAULT_SETTINGS, describeEntry, EffectLoop, PlainNode } from "@paxos/paxos";

const founders = new Map([["A", "here"], ["B", "here"], ["C", "here"]]);
const loops = new Map<string, EffectLoop>();
const chosen = Promise.withResolvers<string>();
for (const name of founders.keys()) {
  const env = { now: () => performance.now(), random: Math.random };
  const timers = new Map<string, ReturnType<typeof setTimeout>>();
  const node = new PlainNode({ name, founders, env, settings: DEFAULT_SETTINGS });
  const store = { save: (_state: unknown, done: (error: Error | null) => void) => done(null) };
  const loop = new EffectLoop(node, store, {
    send: (to, message) => queueMicrotask(() => loops.get(to)?.push({ kind: "message", from: name, message })),
    respond: (_to, response) =>
      response.result === "proposed" && chosen.resolve(`instance ${response.instanceNumber}`),
    setTimer(name, delayMs, fire) {
      clearTimeout(timers.get(name));
      timers.set(name, setTimeout(fire, delayMs));
    },
    cancelTimer: (name) => clearTimeout(timers.get(name)),
    announce: (event) => event.kind === "chosen" && console.log(name, "learns", describeEntry(event.entry)),
    stopped: (error) => chosen.reject(error),
  });
  loops.set(name, loop);
}
for (const loop of loops.values()) loop.push({ kind: "start" });

// The session ID makes the request safe to retry at any node. `PaxosClient` manages sessions for you.
const update = { value: "hello", session: [0, "example", 1] } as const;
const request = { operation: "propose", requestId: "1", update, timeoutMs: 5000 } as const;
loops.get("A")?.push({ kind: "request", from: "client", request });
console.log("hello was chosen by", await chosen.promise);
for (const loop of loops.values()) loop.stop();
