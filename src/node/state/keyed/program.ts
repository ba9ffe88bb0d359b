// How a node calls a keyed machine. The user's file may import another copy of the library, so the two share only these
// interfaces.
import type { Update } from "../entry.ts";
import type { CommandPlace, RunningMachine } from "../state_machine.ts";
import type { Row } from "../store/steps.ts";

/** The prefix of a keyed machine's items. The key itself is the header, which names the machine that they belong to. */
export const MACHINE_PREFIX = "_machine/";

export function headerOf({ name, version }: RunningMachine): string {
  return JSON.stringify({ name, version });
}

/** Returns whether a keyed machine takes this update as a command. */
export function isCommand({ key, steps }: Pick<Update, "key" | "steps">): boolean {
  return !key && steps === undefined;
}

/** Returns whether a keyed machine takes a read of this key as a query. */
export function isQuery(key: string): boolean {
  return /^\[\s*"/.test(key);
}

export type Item = readonly [key: string, value: string, ...rest: unknown[]];

/** The store as one call sees it, with its own writes. */
export interface Keys {
  /** Set before protocol version 5. A command that uses timers must then fail, as it does on a node of 0.5. */
  readonly lacksTimers?: boolean;
  get(key: string): string | null;
  set(key: string, value: string | null): void;
  /** Returns the items from `start` on, as long as their keys are `within` the range. */
  scan(start: string, within: (key: string) => boolean, limit: number): readonly Item[];
}

/** The property that has a machine's `Program` while a keyed version is active. */
export const PROGRAM: unique symbol = Symbol.for("paxos.program") as never;

/** The recurring commands of a machine. */
export type Periods = readonly (readonly [name: string, everyMs: number])[];

/** One version of a keyed machine. Results are JSON. */
export interface Program {
  /** Reads from the node that runs the machine, if one does. */
  readAtNode?: (key: string) => string | null;
  /** Absent if the machine has a copy of the library from before 0.7. */
  readonly recurring?: Periods;
  /** Absent in the same case. */
  hasCommand?(name: string): boolean;
  command(keys: Keys, update: Omit<Update, "session">, place: CommandPlace): string | undefined;
  query(keys: Keys, key: string, place: CommandPlace): string | null;
  /** `old` is the state of a previous version that was not keyed. */
  upgrade(keys: Keys, old: unknown, place: CommandPlace): void;
  /** Returns saved rows as read-only collections. */
  inspect(rows: readonly Row[]): unknown;
}

export function programOf(machine: object | null): Program | null {
  return (machine as { readonly [PROGRAM]?: Program } | null)?.[PROGRAM] ?? null;
}
