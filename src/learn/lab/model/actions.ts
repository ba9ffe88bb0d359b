// Helpers for scripting a run: actions, and predicates for `Run.until`.
import type { Flight, Moment } from "./moment.ts";
import type { Run } from "./run.ts";
import { ANNOUNCE } from "../../../node/strategies/distinguished_learner.ts";

/** Submits a client write to a node. Unless `again` is set, it applies only if no value was chosen before. */
export function submit(run: Run, node: string, value: string, again = false): boolean {
  // Use a new client if possible, because earlier ones may still wait for an answer.
  const { clients } = run.world;
  const fresh = clients.findIndex(({ calls }) => calls === 0);
  const client = Math.max(fresh >= 0 ? fresh : clients.findIndex(({ busy }) => !busy), 0);
  if (clients[client]?.busy) run.act({ kind: "give_up", client });
  const operation = again
    ? { type: "write", value } as const
    : { type: "compareAndSet", expected: null, value } as const;
  return run.act({ kind: "call", client, operation, node }) !== null;
}

/** Simulates a power failure, which loses any unfinished save. */
export function switchOff(run: Run, node: string): void {
  run.act({ kind: "crash", node, saved: false });
}

export function switchOn(run: Run, node: string): void {
  run.act({ kind: "restart", node });
}

export function restart(run: Run, node: string): void {
  switchOff(run, node);
  switchOn(run, node);
}

/** Cuts the link between two nodes in both directions. */
export function cut(run: Run, a: string, b: string): void {
  run.act({ kind: "cut", from: a, to: b });
  run.act({ kind: "cut", from: b, to: a });
}

export function mend(run: Run, a: string, b: string): void {
  run.act({ kind: "mend", from: a, to: b });
  run.act({ kind: "mend", from: b, to: a });
}

/** Delivers, in order, the latest message of each type, such as "A>B accept". */
export function deliver(run: Run, ...names: readonly string[]): void {
  for (const name of names) {
    const letter = run.last.flights.findLast(({ from, to, type }) => `${from}>${to} ${type}` === name);
    if (letter !== undefined) run.act({ kind: "deliver", letter, again: false });
  }
}

/** Advances time to the node's retransmit or backoff timer and fires it. */
export function retryNow(run: Run, node: string): boolean {
  const name = run.last.nodes.get(node)?.retry ?? null;
  return name !== null && run.act({ kind: "timer", node, name }) !== null;
}

/** Cuts or repairs all links of a node. */
export function wires(run: Run, node: string, change: typeof cut): void {
  for (const other of run.last.nodes.keys()) if (other !== node) change(run, node, other);
}

/** Lets virtual time pass. */
export function wait(run: Run, ms: number): void {
  const untilMs = run.last.atMs + ms;
  run.until(({ atMs }) => atMs >= untilMs, 2000);
}

/** Writes a value, and runs until it is chosen and its messages have arrived. */
export function decide(run: Run, node: string, drink: string): void {
  submit(run, node, drink, true);
  run.until(knows(node, drink));
  settle(run);
}

/** Runs until no message is in flight. A master announces its decision a little later, so that is awaited too. */
export function settle(run: Run): void {
  const willAnnounce = (name: string) => run.world.timers(name).has(ANNOUNCE);
  run.until(({ flights, nodes }) => flights.length === 0 && ![...nodes.keys()].some(willAnnounce));
}

/** Runs until the node is master. The election timers of its rivals are held back, so that no seed matters. */
export function elect(run: Run, node: string): void {
  run.network.onlyCandidate = node;
  run.until((moment) => masters(moment).includes(node), 2000);
  run.network.onlyCandidate = null;
  settle(run);
}

export function dropAll(run: Run, matches: (flight: Flight) => boolean = () => true): void {
  for (const letter of run.last.flights.filter(matches)) run.act({ kind: "drop", letter });
}

/** Loses, holds or releases all messages of these types, such as "A>B accept". */
export function handle(run: Run, kind: "lose" | "drop" | "hold" | "release", ...names: readonly string[]): void {
  for (const flight of run.last.flights) {
    if (names.includes(`${flight.from}>${flight.to} ${flight.type}`)) run.act({ kind, letter: flight });
  }
}

/** Returns whether the node knows that the value is chosen. */
export function knows(name: string, drink: string): (moment: Moment) => boolean {
  return ({ nodes }) => {
    const known = nodes.get(name)?.drink;
    return known?.value === drink && known.chosenBy !== null;
  };
}

/** Returns whether the node has accepted the value or knows that it is chosen. */
export function holds(name: string, drink: string): (moment: Moment) => boolean {
  return ({ nodes }) => nodes.get(name)?.drink?.value === drink;
}

/** Returns whether a message of that type has just arrived, such as "A>B accept". */
export function arrived(name: string): (moment: Moment) => boolean {
  return ({ flight }) => flight !== null && `${flight.from}>${flight.to} ${flight.type}` === name;
}

export function isChosen(drink: string): (moment: Moment) => boolean {
  return ({ decided }) => decided.some((decision) => decision.drink === drink);
}

/** Returns the nodes that believe they are master. */
export function masters({ nodes }: Moment): string[] {
  return [...nodes.values()].filter(({ lease }) => lease !== null).map(({ name }) => name);
}

/** Returns two nodes that learned different values for the same instance, or `null`. */
export function disagreement({ nodes }: Moment): readonly [string, string] | null {
  const hasLearned = [...nodes.values()].filter(({ drink }) => drink !== null && drink.chosenBy !== null);
  for (const { name, drink } of hasLearned) {
    const other = hasLearned.find((one) =>
      one.drink!.chosenBy === drink!.chosenBy && one.drink!.value !== drink!.value
    );
    if (other !== undefined) return [name, other.name];
  }
  return null;
}
