// An independent reference search. It replays every path from the start in the simulator, without caching.
import type { Model } from "../../../src/sim/model_checker/model.ts";
import type { Entry } from "../../../src/store/entry.ts";
import type { PaxosInstance } from "../../../src/paxos/instance/instance.ts";
import { Replay } from "../../../src/sim/shrink/replay.ts";
import type { Act, Letter } from "../../../src/sim/shrink/schedule.ts";

/** One input, optionally followed by a crash and restart that interrupt its save. */
type Move = readonly Act[];

/** Counts the model's reachable states. */
export function countStates(model: Model): number {
  const visited = new Set([new Run(model, []).key()]);
  const open: Move[][] = [[]];
  for (let path = open.pop(); path !== undefined; path = open.pop()) {
    for (const move of new Run(model, path).moves()) {
      const extended = [...path, move];
      const run = new Run(model, extended);
      const key = run.key();
      if (run.crashes > model.bounds.crashes || visited.has(key)) continue;
      visited.add(key);
      open.push(extended);
    }
  }
  return visited.size;
}

class Run {
  crashes = 0;
  #crashed = new Map<string, number>();
  #replay: Replay;
  #sent = new Map<string, Letter>();
  #count = 0;

  constructor(readonly model: Model, path: readonly Move[]) {
    const empty = { clients: 0, shortcuts: [], judge: "agreement", calmFromMs: 0, events: [] } as const;
    this.#replay = new Replay({ ...model.cluster, ...empty }, model.subject);
    this.#save();
    for (const move of path) this.#play(move);
  }

  /** Returns the moves enabled in the current state. */
  moves(): Move[] {
    const { nodes, bounds: { reach, crashes } } = this.model;
    const datagrams = [...this.#sent.values()].filter(({ type, to }) =>
      reach[type as "accepted"]?.includes(to) ?? true
    );
    const acts: Act[] = [
      ...datagrams.map((letter): Act => ({ kind: "deliver", letter, again: true })),
      ...nodes.filter((node) => this.#replay.world.timers(node).has("drive"))
        .map((node): Act => ({ kind: "timer", node, name: "drive" })),
    ];
    const whole = acts.map((act): Move => [act]);
    if (crashes === 0) return whole;
    const crash = (node: string): Move => [{ kind: "crash", node, saved: false }, { kind: "restart", node }];
    const interrupted = acts.map((act): Move => [act, ...crash(act.kind === "deliver" ? act.letter.to : nodeOf(act))]);
    return [...whole, ...nodes.map(crash), ...interrupted];
  }

  /** Serializes everything that can affect future behaviour. */
  key(): string {
    const hosts = this.model.nodes.map((name) => {
      const { node, disk } = this.#replay.world.hosts.get(name)!;
      return [this.#crashed.get(name) ?? 0, disk.durable, node!.save(), normalizeRoles(node!.paxos)];
    });
    return JSON.stringify([hosts, [...this.#sent.keys()].sort()]);
  }

  #play(move: Move): void {
    for (const [index, act] of move.entries()) {
      this.#step(act);
      if (act.kind === "crash") {
        this.crashes++;
        this.#crashed.set(act.node, (this.#crashed.get(act.node) ?? 0) + 1);
      }
      if (move[index + 1]?.kind !== "crash") this.#save();
    }
  }

  #save(): void {
    for (const node of this.model.nodes) {
      while (this.#replay.world.hosts.get(node)!.disk.writing !== null) this.#step({ kind: "saved", node });
    }
    this.#collectSent();
  }

  #step(act: Act): void {
    this.#replay.step({ id: ++this.#count, atMs: this.#count * 1000, act });
    this.#collectSent();
  }

  #collectSent(): void {
    for (const { from, to, type, text } of this.#replay.world.inFlight.values()) {
      this.#sent.set(`${to} ${text}`, { from, to, type, text, sentBy: 0 });
    }
  }
}

function nodeOf(act: Act): string {
  return "node" in act ? act.node : "";
}

/** Drops promises once the accept is sent and votes once a value is chosen, and ignores the order of both. */
function normalizeRoles({ proposer, acceptor, learner }: PaxosInstance<Entry>): unknown {
  const { promises, proposedValue, accept, ...rest } = proposer.save();
  const { chosenId, votes } = learner.save();
  const lines = (list: readonly unknown[]): string[] => list.map((one) => JSON.stringify(one)).sort();
  const driving = accept ?? [proposedValue, lines(promises)];
  return [rest, driving, acceptor.save(), chosenId ?? lines(votes)];
}
