// Another search, which shares nothing with the real one but the cluster: it plays every path anew from the start, in the simulator's
// world, and keeps the texts of the states that it has met.
import type { Model } from "../../src/check/model.ts";
import type { Entry } from "../../src/node/entry.ts";
import type { PaxosInstance } from "../../src/paxos/instance.ts";
import { Replay } from "../../src/sim/shrink/replay.ts";
import type { Act, Letter } from "../../src/sim/shrink/schedule.ts";

/** Acts that belong together: something happens, and the saves that it begins end, or the machine crashes and restarts. */
type Move = readonly Act[];

/** How many states there are. */
export function countStates(model: Model): number {
  const met = new Set([new Run(model, []).key()]);
  const open: Move[][] = [[]];
  for (let path = open.pop(); path !== undefined; path = open.pop()) {
    for (const move of new Run(model, path).moves()) {
      const further = [...path, move];
      const run = new Run(model, further);
      const key = run.key();
      if (run.crashes > model.bounds.crashes || met.has(key)) continue;
      met.add(key);
      open.push(further);
    }
  }
  return met.size;
}

class Run {
  crashes = 0;
  #crashed = new Map<string, number>();
  #replay: Replay;
  #sent = new Map<string, Letter>();
  #count = 0;

  constructor(readonly model: Model, path: readonly Move[]) {
    const calm = { clients: 0, shortcuts: [], judge: "agreement", calmFromMs: 0, events: [] } as const;
    this.#replay = new Replay({ ...model.cluster, ...calm }, model.subject);
    this.#save();
    for (const move of path) this.#play(move);
  }

  /** Everything that can happen now. */
  moves(): Move[] {
    const { nodes, bounds: { reach, crashes } } = this.model;
    const letters = [...this.#sent.values()].filter(({ type, to }) => reach[type as "accepted"]?.includes(to) ?? true);
    const acts: Act[] = [
      ...letters.map((letter): Act => ({ kind: "deliver", letter, again: true })),
      ...nodes.filter((node) => this.#replay.world.timers(node).has("drive"))
        .map((node): Act => ({ kind: "timer", node, name: "drive" })),
    ];
    const whole = acts.map((act): Move => [act]);
    if (crashes === 0) return whole;
    const crash = (node: string): Move => [{ kind: "crash", node, saved: false }, { kind: "restart", node }];
    const cut = acts.map((act): Move => [act, ...crash(act.kind === "deliver" ? act.letter.to : nodeOf(act))]);
    return [...whole, ...nodes.map(crash), ...cut];
  }

  /** All that can matter for what comes. */
  key(): string {
    const machines = this.model.nodes.map((name) => {
      const { node, disk } = this.#replay.world.hosts.get(name)!;
      return [this.#crashed.get(name) ?? 0, disk.durable, node!.save(), whatMatters(node!.paxos)];
    });
    return JSON.stringify([machines, [...this.#sent.keys()].sort()]);
  }

  #play(move: Move): void {
    for (const [index, act] of move.entries()) {
      this.#happen(act);
      if (act.kind === "crash") {
        this.crashes++;
        this.#crashed.set(act.node, (this.#crashed.get(act.node) ?? 0) + 1);
      }
      if (move[index + 1]?.kind !== "crash") this.#save();
    }
  }

  #save(): void {
    for (const node of this.model.nodes) {
      while (this.#replay.world.hosts.get(node)!.disk.writing !== null) this.#happen({ kind: "saved", node });
    }
    this.#note();
  }

  #happen(act: Act): void {
    this.#replay.step({ id: ++this.#count, atMs: this.#count * 1000, act });
    this.#note();
  }

  #note(): void {
    for (const { from, to, type, text } of this.#replay.world.inFlight.values()) {
      this.#sent.set(`${to} ${text}`, { from, to, type, text, sentBy: 0 });
    }
  }
}

function nodeOf(act: Act): string {
  return "node" in act ? act.node : "";
}

/** Promises count until there is an accept, votes until a proposal is chosen, and the order of either is no matter. */
function whatMatters({ proposer, acceptor, learner }: PaxosInstance<Entry>): unknown {
  const { promises, proposedValue, accept, ...rest } = proposer.save();
  const { chosenId, votes } = learner.save();
  const lines = (list: readonly unknown[]): string[] => list.map((one) => JSON.stringify(one)).sort();
  const driving = accept ?? [proposedValue, lines(promises)];
  return [rest, driving, acceptor.save(), chosenId ?? lines(votes)];
}
