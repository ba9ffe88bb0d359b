// Tries a state machine without a cluster: two nodes get the same commands, and must say and hold the same.
import { wordsOf } from "../../machine/calls.ts";
import { Random } from "../../machine/random.ts";
import { MachineRunner } from "../../node/state/machine_runner.ts";
import { NEWEST_VERSION, type Rules, rulesOf } from "../../node/versions/rules.ts";
import type { StateMachine } from "../../node/state/state_machine.ts";
import { elsewhere } from "./elsewhere.ts";
import { definitionOf, type TestedDefinition } from "./own_machine.ts";

/** How many commands to try on new machines: some mistakes need an empty state, and others a full one. */
const ROUNDS = [...Array<number>(10).fill(20), 1_800];
/** How often to try a shorter list. */
const MAX_TRIES = 400;
/** A state machine of any kind must bear these. */
const ODD_VALUES = ["", "abc", "{", "-1", "1e999", "null", "\u{1f600}", "x".repeat(2_000)];

/** The first node keeps its machine. The second one creates it again from its JSON before each command, as after a restart. */
const KEEPS: Rules = { ...rulesOf(NEWEST_VERSION), restoresState: false };

/** What became of the commands of one name. */
export interface Tally {
  chosen: number;
  refused: number;
  /** How many have changed the state. */
  changed: number;
}

/** A mistake in a machine, with the commands that show it. */
export interface Mistake {
  /** The commands. The last one shows the mistake. */
  readonly commands: readonly string[];
  /** What is wrong after the last command. */
  readonly what: string;
  /** What may be the reason. */
  readonly why: string;
}

/** What a rehearsal has shown. */
export interface Rehearsal {
  readonly mistake: Mistake | null;
  /** Whether the mistake needs a command that no client of this machine would send. */
  readonly isOdd: boolean;
  readonly tallies: ReadonlyMap<string, Tally>;
}

/** Tries a machine. A machine with a definition gets the commands that it makes itself, and others get numbers and then odd texts. */
export function rehearse(createMachine: () => StateMachine): Rehearsal {
  const definition = definitionOf(createMachine());
  const random = new Random(1, 6);
  const tallies = new Map<string, Tally>(Object.keys(definition?.commands ?? {}).map((name) => [name, newTally()]));
  const { upgradeFailure: what } = upgraded(createMachine());
  if (what !== null) {
    const why = "upgrade(old) must take every state of the version before, also its initial one";
    return { mistake: { commands: ["upgrade"], what, why }, isOdd: false, tallies };
  }
  for (const [round, length] of ROUNDS.entries()) {
    const pair = new Pair(createMachine);
    const commands: string[] = [];
    while (commands.length < length) {
      const isOdd = definition === null ? round === ROUNDS.length - 1 : !definition.makesCommands;
      const command = definition?.sample(() => random.unit(), pair.state) ??
        (isOdd && random.chance(0.2) ? random.pick(ODD_VALUES) : String(random.below(1_000)));
      commands.push(command);
      const mistake = pair.run(command, tallies);
      if (mistake !== null) return { mistake: shortened(createMachine, commands, mistake), isOdd, tallies };
    }
  }
  return { mistake: null, isOdd: false, tallies };
}

/** A cluster begins with the oldest version, and goes through all of them. */
function upgraded(machine: StateMachine): MachineRunner {
  const guard = new MachineRunner(machine);
  while (guard.version < guard.identity.newest && guard.upgradeFailure === null) guard.upgrade(KEEPS);
  return guard;
}

type Found = Pick<Mistake, "what" | "why">;

/** Two nodes with the same commands. */
class Pair {
  readonly #definition: TestedDefinition | null;
  readonly #first: MachineRunner;
  #second: MachineRunner;
  #count = 0;
  #asked = new Set<string>();

  constructor(readonly createMachine: () => StateMachine) {
    this.#definition = definitionOf(createMachine());
    this.#first = upgraded(createMachine());
    this.#second = upgraded(createMachine());
  }

  /** The state, as after a restart. */
  get state(): unknown {
    return JSON.parse(JSON.stringify(this.#second.save(KEEPS)));
  }

  /** Gives both nodes a command. Returns what is wrong afterwards; `null` if nothing is. */
  run(command: string, tallies = new Map<string, Tally>()): Found | null {
    this.#asked.clear();
    const before = JSON.stringify(this.state);
    const restarted = new MachineRunner(this.createMachine());
    restarted.restore(JSON.parse(before), this.#first.version);
    this.#second = restarted;
    const [one, other] = [this.#apply(this.#first, command, 1), this.#apply(restarted, command, 2)];
    this.#count++;
    count(tallies, command, other.isChosen, before !== other.state);
    const where = this.#asked.size > 0 ? "on another node" : "once the state was saved and restored";
    if (one.told !== other.told) return { what: `${one.told}, but ${other.told} ${where}`, why: this.#reason };
    if (one.state !== other.state) {
      return { what: `leaves ${one.state}, but ${other.state} ${where}`, why: this.#reason };
    }
    // For a command that the machine has made itself, a built-in error is no refusal.
    const [fault] = this.#definition?.makesCommands ? other.mistakes : [];
    if (fault !== undefined) {
      return { what: fault, why: "To refuse a command, throw an Error with a message for the client" };
    }
    return this.#judge(other.state);
  }

  #apply(guard: MachineRunner, value: string, node: number) {
    const place = { instanceNumber: this.#count + 1, position: 0, now: 1_700_000_000_000 + this.#count * 1_000 };
    return elsewhere(2 * this.#count + node, (what) => this.#asked.add(what), () => {
      const { applied, result } = guard.apply({ value }, place, KEEPS);
      const trouble = guard.keep(KEEPS);
      if (trouble !== null) guard.drop();
      const told = trouble ?? (applied ? result ?? "nothing" : `refused: ${result}`);
      const mistakes = guard.takeMistakes();
      return { told, isChosen: applied && trouble === null, state: JSON.stringify(guard.save(KEEPS)), mistakes };
    });
  }

  /** Queries must change nothing, and the author's own check must hold. */
  #judge(state: string): Found | null {
    const place = this.#count + 1;
    for (const key of ["", ...Object.keys(this.#definition?.queries ?? {})]) {
      try {
        this.#first.read(key, { instanceNumber: place, position: 0, now: 0 });
      } catch {
        // This query needs an argument.
      }
      if (JSON.stringify(this.#first.save(KEEPS)) === state) continue;
      const what = key === "" ? "read" : `the query ${key}`;
      return {
        what: `then ${what} changes the state`,
        why: "Only commands may change the state: copy what you sort or cut",
      };
    }
    try {
      this.#definition?.check(JSON.parse(state));
      return null;
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      return { what: `leaves ${state}`, why: `The check of the machine fails: ${message}` };
    }
  }

  get #reason(): string {
    if (this.#asked.size === 0) return "The state must be plain data, and save() must return all of it";
    const instead = this.#definition === null
      ? "and a machine may not depend on that"
      : "use now, id and random() of the third argument";
    return `The command asked for ${[...this.#asked].join(" and ")}, which differs between nodes: ${instead}`;
  }
}

/** Leaves out all commands without which the mistake still shows. */
function shortened(createMachine: () => StateMachine, commands: readonly string[], found: Found): Mistake {
  let best: Mistake = { commands, ...found };
  let tries = 0;
  for (let size = Math.ceil(commands.length / 2); size >= 1;) {
    const before = best.commands.length;
    for (let at = 0; at < best.commands.length && tries < MAX_TRIES; tries++) {
      const shorter = firstMistake(createMachine, best.commands.toSpliced(at, size));
      if (shorter === null) at += size;
      else best = shorter;
    }
    // Without one command, another may not be needed either.
    if (size > 1) size = Math.ceil(size / 2);
    else if (best.commands.length === before) size = 0;
  }
  return best;
}

function firstMistake(createMachine: () => StateMachine, commands: readonly string[]): Mistake | null {
  const pair = new Pair(createMachine);
  for (const [index, command] of commands.entries()) {
    const found = pair.run(command);
    if (found !== null) return { commands: commands.slice(0, index + 1), ...found };
  }
  return null;
}

function newTally(): Tally {
  return { chosen: 0, refused: 0, changed: 0 };
}

function count(tallies: Map<string, Tally>, command: string, isChosen: boolean, hasChanged: boolean): void {
  const [name = ""] = wordsOf(command).split(" ");
  const tally = tallies.get(name);
  if (tally === undefined) return;
  tally[isChosen ? "chosen" : "refused"]++;
  if (hasChanged) tally.changed++;
}

/** The commands in words, with what is wrong beside the last one. */
export function mistakeLines({ commands, what, why }: Mistake): string[] {
  const words = commands.map((command) => excerpt(wordsOf(command)));
  const last = words.pop()!;
  return [...words.map((text) => `  ${text}`), `  ${last}    ${excerpt(what, 300)}`, `${why}.`];
}

/** How often each command was tried. A zero means that something was not tested. */
export function tallyLines(tallies: ReadonlyMap<string, Tally>): string[] {
  const width = Math.max(0, ...[...tallies.keys()].map((name) => name.length));
  return [...tallies].map(([name, { chosen, refused, changed }]) =>
    `  ${name.padEnd(width)}  ${chosen} chosen, ${refused} refused, ${changed} changed the state`
  );
}

function excerpt(text: string, length = 100): string {
  return text.length <= length ? text : `${text.slice(0, length)}...`;
}
