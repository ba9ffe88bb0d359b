import type { Update } from "../node/state/entry.ts";
import { DEFAULT_TIME_LIMIT_MS } from "../node/state/limits.ts";
import {
  type Applied,
  type Command,
  type CommandPlace,
  PLACE,
  type PlacedMachine,
  type Policy,
  type StateMachine,
  USUAL_MACHINE,
  type VersionedMachine,
  VERSIONS,
} from "../node/state/state_machine.ts";
import { PROGRAM, type Program, programOf } from "../node/machine/replicated/program.ts";
import type { Edition, RunPolicy } from "./definition.ts";
import { FunctionMachine } from "./older/functions.ts";
import { KeyedMachine } from "./keyed/keyed_machine.ts";
import { fromJson } from "../node/state/json.ts";
import { DUE } from "./timers/due.ts";

/** The highest allowed `timeLimitMs`, one day. The runtime's timeout must fit in 32 bits. */
const MAX_TIME_LIMIT_MS = 86_400_000;
const MAX_IDEMPOTENCY_TTL_MS = 365 * 86_400_000;

function checkIdempotency(name: string, ttlMs: number, isSupported: boolean): void {
  if (!isSupported) throw new Error(`${name} cannot have idempotencyTtlMs: that needs collections, and no everyNode`);
  if (Number.isInteger(ttlMs) && ttlMs >= 1000 && ttlMs <= MAX_IDEMPOTENCY_TTL_MS) return;
  const advice = `use a whole number from 1000 to ${MAX_IDEMPOTENCY_TTL_MS}`;
  throw new Error(`idempotencyTtlMs of ${name} is ${JSON.stringify(ttlMs)}: ${advice}`);
}

/**
 * With `migrations`, the version is in the data. The chain's version is 1, or what it was before, and never changes.
 */
function anyVersion(name: string, policy: Policy): VersionedMachine[typeof VERSIONS] {
  return {
    name,
    oldest: 1,
    current: 1,
    get newest() {
      return this.current;
    },
    policyOf: () => policy,
    upgrade() {},
  };
}

/** Delegates to the active version of a machine: the newest, until the node selects another. */
export class Versions implements VersionedMachine, PlacedMachine {
  readonly [VERSIONS]: VersionedMachine[typeof VERSIONS];
  readonly #previous: Partial<VersionedMachine & PlacedMachine> & StateMachine | null;
  #place: CommandPlace = { instanceNumber: 0, position: 0, now: 0 };

  constructor(
    edition: Edition & RunPolicy & Pick<Policy, "idempotencyTtlMs" | "cutsLongArguments">,
    readonly own: StateMachine,
  ) {
    const { name, version = 1, previous, upgrade, timeLimitMs = DEFAULT_TIME_LIMIT_MS, everyNode = false } = edition;
    // Peers would reject messages with an invalid name or version as malformed.
    if (typeof name !== "string" || !/^.{1,100}$/.test(name) || name === USUAL_MACHINE.name) {
      throw new Error(`the name is ${JSON.stringify(name)}: use 1 to 100 characters, but not "${USUAL_MACHINE.name}"`);
    }
    const isKeyed = own instanceof KeyedMachine;
    const minVersion = previous === undefined ? 1 : 2;
    if (!Number.isSafeInteger(version) || version < minVersion) {
      throw new Error(`the version of ${name} is ${JSON.stringify(version)}: use a whole number from ${minVersion}`);
    }
    if (!(typeof timeLimitMs === "number" && timeLimitMs >= 1 && timeLimitMs <= MAX_TIME_LIMIT_MS)) {
      throw new Error(
        `timeLimitMs of ${name} is ${JSON.stringify(timeLimitMs)}: use a number from 1 to ${MAX_TIME_LIMIT_MS}`,
      );
    }
    if (typeof everyNode !== "boolean") {
      throw new Error(`everyNode of ${name} is ${JSON.stringify(everyNode)}: use true or false`);
    }
    const { idempotencyTtlMs, cutsLongArguments = false } = edition;
    if (typeof cutsLongArguments !== "boolean") {
      throw new Error(`cutsLongArguments of ${name} is ${JSON.stringify(cutsLongArguments)}: use true or false`);
    }
    if (cutsLongArguments && (!isKeyed || everyNode)) {
      throw new Error(`cutsLongArguments of ${name} needs collections, and no everyNode: remove it`);
    }
    if (idempotencyTtlMs !== undefined) checkIdempotency(name, idempotencyTtlMs, isKeyed && !everyNode);
    const policy = isKeyed || own instanceof FunctionMachine
      ? { timeLimitMs, everyNode, idempotencyTtlMs, cutsLongArguments }
      : null;
    const before: Partial<VersionedMachine> & StateMachine | null = previous === undefined ? null : new previous();
    const older = before?.[VERSIONS] ??
      { oldest: version - 1, newest: version - 1, current: version - 1, upgrade() {} };
    if (before !== null && older.newest !== version - 1) {
      throw new Error(`version ${version} of ${name} needs version ${version - 1} as previous, not ${older.newest}`);
    }
    const wasKeyed = programOf(before) !== null;
    const isWrapped = !isKeyed || this.apply !== Versions.prototype.apply || this.read !== Versions.prototype.read;
    if (isWrapped && programOf(own) !== null) {
      throw new Error(
        `${name} has collections, so nodes would bypass a class around it: spread its definition instead`,
      );
    }
    if (wasKeyed && !isKeyed) {
      throw new Error(`version ${version} of ${name} needs collections, as the previous one has`);
    }
    if (before !== null && isKeyed && !wasKeyed && upgrade === undefined) {
      throw new Error(`version ${version} of ${name} needs upgrade(collections, old) to copy the previous state`);
    }
    this.#previous = before;
    if (programOf(before)?.build !== undefined) {
      throw new Error(`the previous version of ${name} has migrations, so this one needs them in place of previous`);
    }
    if (programOf(own)?.build !== undefined) {
      this[VERSIONS] = anyVersion(name, policy!);
      return;
    }
    let current = version;
    this[VERSIONS] = {
      name,
      oldest: before === null ? version : older.oldest,
      newest: version,
      ...(isKeyed && { keyed: [...before?.[VERSIONS]?.keyed ?? [], { version, ...(own as KeyedMachine).code }] }),
      get current() {
        return current < version ? older.current : version;
      },
      set current(next) {
        current = next;
        if (next < version) older.current = next;
      },
      policyOf: (wanted) => {
        // A subclass may rely on seeing every command on every node.
        const { apply, save, restore } = Versions.prototype;
        if (!isKeyed && (this.apply !== apply || this.save !== save || this.restore !== restore)) return null;
        return wanted < version ? before?.[VERSIONS]?.policyOf?.(wanted) ?? null : policy;
      },
      upgrade: () => {
        if (older.current < version - 1) return older.upgrade();
        const old = fromJson(JSON.stringify(before!.save())) as never;
        if (own instanceof KeyedMachine) own.upgradeFrom(old, wasKeyed, this.#place);
        else own.restore(fromJson(JSON.stringify(upgrade === undefined ? old : upgrade(old))));
        current = version;
      },
    };
  }

  get [PLACE](): CommandPlace {
    return this.#place;
  }
  set [PLACE](place: CommandPlace) {
    this.#place = place;
    const active: Partial<PlacedMachine> = this.#active;
    if (PLACE in active) active[PLACE] = place;
  }

  get [PROGRAM](): Program | null {
    return programOf(this.#active);
  }

  [DUE](now: number): Update[] {
    const active: StateMachine & Partial<Pick<Versions, typeof DUE>> = this.#active;
    return active instanceof KeyedMachine ? active.dueTimers(now) : active[DUE]?.(now) ?? [];
  }

  apply(command: Command, instanceNumber: number): Applied {
    return this.#active.apply(command, instanceNumber);
  }

  read(key: string): string | null {
    return this.#active.read(key);
  }

  decidedBy(key: string): number | null {
    return this.#active.decidedBy?.(key) ?? null;
  }

  save(): unknown {
    return this.#active.save();
  }

  restore(state: unknown): void {
    this.#active.restore(state);
  }

  get #active(): StateMachine {
    return this[VERSIONS].current < this[VERSIONS].newest ? this.#previous! : this.own;
  }
}
