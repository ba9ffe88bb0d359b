import {
  type Applied,
  type Command,
  type CommandPlace,
  PLACE,
  type PlacedMachine,
  type StateMachine,
  USUAL_MACHINE,
  type VersionedMachine,
  VERSIONS,
} from "../node/state/state_machine.ts";

/** The name and the versions of a machine. */
export interface Edition {
  /** Its name. Nodes with different machines do not work together. */
  readonly name: string;
  /** Its version. Any change of what commands do needs the next one, even a new command. The default is 1. */
  readonly version?: number;
  /** The class of the version before. The cluster runs it until all members have this one. */
  readonly previous?: new () => StateMachine;
  /** Returns the state of this version, from that of the version before. By default they are alike. */
  upgrade?(old: never): unknown;
}

/** A machine that can also run its earlier versions. The newest one runs until a node says otherwise. */
export class Versions implements VersionedMachine, PlacedMachine {
  readonly [VERSIONS]: VersionedMachine[typeof VERSIONS];
  readonly #previous: Partial<VersionedMachine & PlacedMachine> & StateMachine | null;
  #place: CommandPlace = { instanceNumber: 0, position: 0, now: 0 };

  constructor({ name, version = 1, previous, upgrade }: Edition, readonly own: StateMachine) {
    // Peers would drop the messages that carry such a name or version.
    if (typeof name !== "string" || !/^.{1,100}$/.test(name) || name === USUAL_MACHINE.name) {
      throw new Error(`the name is ${JSON.stringify(name)}: use 1 to 100 characters, but not "${USUAL_MACHINE.name}"`);
    }
    const least = previous === undefined ? 1 : 2;
    if (!Number.isSafeInteger(version) || version < least) {
      throw new Error(`the version of ${name} is ${JSON.stringify(version)}: use a whole number from ${least}`);
    }
    const before: Partial<VersionedMachine> & StateMachine | null = previous === undefined ? null : new previous();
    const older = before?.[VERSIONS] ??
      { oldest: version - 1, newest: version - 1, current: version - 1, upgrade() {} };
    if (before !== null && older.newest !== version - 1) {
      throw new Error(`version ${version} of ${name} needs version ${version - 1} as previous, not ${older.newest}`);
    }
    this.#previous = before;
    let current = version;
    this[VERSIONS] = {
      name,
      oldest: before === null ? version : older.oldest,
      newest: version,
      get current() {
        return current < version ? older.current : version;
      },
      set current(next) {
        current = next;
        if (next < version) older.current = next;
      },
      upgrade() {
        if (older.current < version - 1) return older.upgrade();
        const old = JSON.parse(JSON.stringify(before!.save())) as never;
        own.restore(JSON.parse(JSON.stringify(upgrade === undefined ? old : upgrade(old))));
        current = version;
      },
    };
  }

  /** Where the next command stands. */
  get [PLACE](): CommandPlace {
    return this.#place;
  }
  set [PLACE](place: CommandPlace) {
    this.#place = place;
    const acting: Partial<PlacedMachine> = this.#acting;
    if (PLACE in acting) acting[PLACE] = place;
  }

  /** Applies a command by the version that the chain runs. */
  apply(command: Command, instanceNumber: number): Applied {
    return this.#acting.apply(command, instanceNumber);
  }

  /** Returns the value for this key. */
  read(key: string): string | null {
    return this.#acting.read(key);
  }

  /** Returns the instance that set this value, if the machine knows it. */
  decidedBy(key: string): number | null {
    return this.#acting.decidedBy?.(key) ?? null;
  }

  /** Returns the state. */
  save(): unknown {
    return this.#acting.save();
  }

  /** Restores what `save` returned. */
  restore(state: unknown): void {
    this.#acting.restore(state);
  }

  get #acting(): StateMachine {
    return this[VERSIONS].current < this[VERSIONS].newest ? this.#previous! : this.own;
  }
}
