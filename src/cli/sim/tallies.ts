import { Call } from "../../machine/run/call.ts";

export interface Tally {
  chosen: number;
  refused: number;
  /** How many calls changed the state. */
  changed: number;
  firstRefusal?: string;
  /** Set if it has had two outputs on one state, with the same global clocks and random sources. */
  varies?: boolean;
}

export function newTally(): Tally {
  return { chosen: 0, refused: 0, changed: 0 };
}

/** The calls of an earlier version get their own tally, such as `buy@1`. */
export function tallyOf(tallies: Map<string, Tally>, command: string): Tally | undefined {
  const { name, binding } = new Call("command", command);
  return binding === null ? tallies.get(name) : tallies.getOrInsertComputed(`${name}@${binding.version}`, newTally);
}

export function count(tallies: Map<string, Tally>, command: string, refusal: string | null, hasChanged: boolean): void {
  const tally = tallyOf(tallies, command);
  if (tally === undefined) return;
  tally[refusal === null ? "chosen" : "refused"]++;
  if (refusal !== null) tally.firstRefusal ??= refusal.replace(/\s+/g, " ");
  if (hasChanged) tally.changed++;
}

/** Formats the outcome counts per command. A zero reveals an untested case. */
export function tallyLines(tallies: ReadonlyMap<string, Tally>): string[] {
  const width = Math.max(0, ...[...tallies.keys()].map((name) => name.length));
  return [...tallies].map(([name, { chosen, refused, changed, firstRefusal }]) =>
    `  ${name.padEnd(width)}  ${chosen} chosen, ${refused} refused, ${changed} changed the state` +
    (chosen === 0 && refused > 0 ? `; first refusal: ${firstRefusal}` : "")
  );
}
