// `EffectLoop` runs a hand-written node, and the unions of inputs, effects and messages have exactly these cases.
import {
  type Announcement,
  type Effect,
  EffectLoop,
  type Input,
  type NodeState,
  type Outside,
  type PeerMessage,
  PlainNode,
  type Steppable,
  type Store,
} from "@paxos/paxos";
import { check, checkEqual, Cluster } from "../cluster.ts";

function unreachable(value: never): never {
  throw new Error(`unknown case: ${JSON.stringify(value)}`);
}

function describeMessage(message: PeerMessage): string {
  switch (message.type) {
    case "prepare":
    case "nack":
    case "accepted":
      return `${message.type} ${message.instanceNumber} ${message.proposalId.number}`;
    case "promise":
      return `promise ${message.acceptedValue?.updates?.length}`;
    case "accept":
      return `accept ${message.value.updates?.[0]?.value}`;
    case "sync":
      return `sync ${message.instanceNumber}${message.hello?.memory ?? ""}`;
    case "snapshot":
      return `snapshot ${message.snapshot.members.members.length} ${message.lease} ${message.answers}`;
    case "join":
      return `join ${message.memory} ${message.address} ${message.instead}`;
    case "position_request":
      return `position_request ${message.poll}`;
    case "position":
      return `position ${message.poll} ${message.voter} ${message.clusterId}`;
    default:
      return unreachable(message);
  }
}

function describeInput(input: Input): string {
  switch (input.kind) {
    case "start":
      return "start";
    case "message":
      return `${input.from}: ${describeMessage(input.message)}`;
    case "timer":
      return `timer ${input.name}`;
    case "request":
      return `${input.from}: ${input.request.operation}`;
    default:
      return unreachable(input);
  }
}

function describeEffect(effect: Effect): string {
  switch (effect.kind) {
    case "send":
      return `to ${effect.to}: ${describeMessage(effect.message)}`;
    case "respond":
      return `to ${effect.to}: ${effect.response.result}`;
    case "set_timer":
      return `set ${effect.name} ${effect.delayMs}`;
    case "cancel_timer":
      return `cancel ${effect.name}`;
    case "chosen":
      return `chosen ${effect.entry.updates?.[0]?.value} ${effect.results[0]?.applied}`;
    case "caught_up":
      return `caught up to ${effect.instanceNumber} from ${effect.from}`;
    case "lease":
      return `lease ${effect.change} ${effect.holder} ${effect.forMs}`;
    case "trouble":
      return `trouble ${effect.text}`;
    case "dropped":
      return `dropped ${effect.reason}`;
    case "retired":
      return `retired ${effect.text} ${effect.isReplaced}`;
    default:
      return unreachable(effect);
  }
}

// A wrapper around a real node sees every input and effect.
const traffic: string[] = [];
const cluster = new Cluster((options) => {
  const node = new PlainNode(options);
  return {
    step(input: Input): void {
      traffic.push(describeInput(input));
      node.step(input);
    },
    takeEffects(): Effect[] {
      const effects = node.takeEffects();
      traffic.push(...effects.map(describeEffect));
      return effects;
    },
    save: (): NodeState => node.save(),
    restore: (state: NodeState): void => node.restore(state),
  };
});
cluster.write("A", "blue");
for (const line of ["client: propose", "to B: accept blue", "A: accept blue", "chosen blue true"]) {
  check(traffic.includes(line), `the traffic includes "${line}"`);
}

/** Counts its timers in the instance number, and reports each one to node B. */
class Ticker implements Steppable {
  #effects: Effect[] = [];

  constructor(private state: NodeState) {}

  step(input: Input): void {
    if (input.kind === "timer") {
      const instanceNumber = this.state.instanceNumber + 1;
      this.state = { ...this.state, instanceNumber };
      this.#effects.push({ kind: "send", to: "B", message: { type: "sync", instanceNumber } });
      this.#effects.push({ kind: "send", to: "C", message: { type: "position_request", poll: 7 }, beforeSave: true });
    }
    this.#effects.push({ kind: "set_timer", name: "tick", delayMs: 5 }, { kind: "trouble", text: input.kind });
  }

  takeEffects(): Effect[] {
    return this.#effects.splice(0);
  }

  save(): NodeState {
    return this.state;
  }
}

const log: string[] = [];
let finishSave: (error: Error | null) => void = () => {};
let fireTimer = () => {};

class SlowStore implements Store {
  save(state: NodeState, done: (error: Error | null) => void): void {
    log.push(`save ${state.instanceNumber}`);
    finishSave = done;
  }
}

class Logging implements Outside {
  send(to: string, message: PeerMessage): void {
    log.push(describeEffect({ kind: "send", to, message }));
  }
  respond(): void {}
  setTimer(_name: string, _delayMs: number, fire: () => void): void {
    fireTimer = fire;
  }
  cancelTimer(): void {}
  announce(event: Announcement): void {
    log.push(describeEffect(event));
  }
  stopped(error: Error): void {
    log.push(`stopped: ${error.message}`);
  }
}

const ticker = new Ticker({ ...cluster.nodes.A.save(), instanceNumber: 0 });
const loop: EffectLoop = new EffectLoop(ticker, new SlowStore(), new Logging());
loop.push({ kind: "start" });
fireTimer();
checkEqual(log.splice(0), ["trouble start", "to C: position_request 7", "save 1"], "what happens before the save");
finishSave(null);
checkEqual(log.splice(0), ["to B: sync 1", "trouble timer"], "what happens after the save");
fireTimer();
finishSave(new Error("disk full"));
checkEqual(log, ["to C: position_request 7", "save 2", "stopped: disk full"], "what happens when the save fails");
const { node, store, outside }: { node: Steppable; store: Store; outside: Outside } = loop;
check(loop.stopped && node === ticker && store instanceof SlowStore && outside instanceof Logging, "the loop stops");
