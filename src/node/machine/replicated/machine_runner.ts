import { type Program, programOf } from "./program.ts";
import { DEFAULT_TIME_LIMIT_MS } from "../../state/limits.ts";
import type { Rules } from "../../state/rules.ts";
import {
  type MachineIdentity,
  NAMELESS_MACHINE,
  PLACE,
  type Policy,
  type RunningMachine,
  type StateMachine,
  USUAL_MACHINE,
  type VersionedMachine,
  VERSIONS,
} from "../../state/state_machine.ts";
import { overrides, storeOf, Values } from "../../state/values.ts";
import type { Refusal } from "../../state/refusals.ts";
import { describeBuiltInError, refusalOf } from "../../state/machine_errors.ts";

const DEFAULT_POLICY: Policy = { timeLimitMs: DEFAULT_TIME_LIMIT_MS, everyNode: false };

/** Knows the versions of a state machine and which of them is active, and collects its mistakes for the log. */
export class MachineRunner {
  /**
   * Holds the state of the active version: a plain `Values` if that version is keyed, otherwise the `given` machine.
   */
  machine!: StateMachine;
  program: Program | null = null;
  /** What the log should say about the machine in the last entry, besides its mistakes. */
  warnings: readonly string[] = [];
  /** The last upgrade by `previous` that has failed. */
  failedUpgrade: { readonly from: number; readonly text: string } | null = null;
  readonly #mistakes: string[] = [];
  /**
   * Whether the machine uses the `save` and `restore` of the built-in `Values`. Those lose nothing, so `Checkpoints`
   * skips the JSON round trip.
   */
  #isBuiltIn!: boolean;
  /** The store that all keyed versions share. */
  #keyedValues: Values | undefined;
  readonly versions: VersionedMachine[typeof VERSIONS] | null;

  constructor(readonly given: StateMachine) {
    const versions = this.versions = (given as Partial<VersionedMachine>)[VERSIONS] ?? null;
    // All nodes start at the oldest version, and upgrade only through the chain.
    this.select(versions?.oldest ?? 1);
  }

  /** Activates a version without migrating to it. */
  select(version: number): void {
    if (this.versions !== null) this.versions.current = version;
    this.program = programOf(this.given);
    // A node can return to a version that is not keyed, as after a failed upgrade. The next upgrade to a keyed version
    // must then find an empty store.
    if (this.program === null) this.#keyedValues = undefined;
    const machine = this.program === null ? this.given : this.#keyedValues ??= new Values();
    if (machine !== this.machine) this.#isBuiltIn = storeOf(machine) !== null && !overrides(machine, "save", "restore");
    this.machine = machine;
  }

  get keyedVersions(): NonNullable<VersionedMachine[typeof VERSIONS]["keyed"]> {
    return this.versions?.keyed ?? [];
  }

  isKeyed(version: number = this.versions?.newest ?? 1): boolean {
    return version >= (this.program?.build === undefined ? this.versions?.keyed?.[0]?.version ?? Infinity : 1);
  }

  /** Returns how to run a version's calls; `null` for a class, which runs on every node and has no time limit. */
  policyOf(version: number = this.version): Policy | null {
    return this.versions?.policyOf?.(version) ?? (this.isKeyed(version) ? DEFAULT_POLICY : null);
  }

  /**
   * The value that the newest version in this node's file declares, or 0. The active version is not used, because it
   * may be older while the node lags.
   */
  get idempotencyTtlMs(): number {
    return this.policyOf(this.versions?.newest)?.idempotencyTtlMs ?? 0;
  }

  /** Returns whether the newest version in this node's file has a command or query, whichever version is active. */
  declares(kind: "commands" | "queries", name: string): boolean {
    const { definition } = this.given as { readonly definition?: Partial<Record<typeof kind, object>> };
    return Object.hasOwn(definition?.[kind] ?? {}, name);
  }

  programOf(version: number): Program | null {
    const versions = this.versions!;
    const current = this.version;
    versions.current = version;
    const program = programOf(this.given);
    versions.current = current;
    return program;
  }

  /** Whether the machine saves and restores its state itself, so that it needs a checkpoint. */
  get hasOwnState(): boolean {
    return !this.#isBuiltIn;
  }

  /** The machine's name and the versions that this node supports. */
  get identity(): MachineIdentity {
    if (this.versions === null) return this.machine instanceof Values ? USUAL_MACHINE : NAMELESS_MACHINE;
    const { name, oldest, newest } = this.versions;
    return { name, oldest, newest };
  }

  get version(): number {
    return this.versions?.current ?? 1;
  }

  /** Returns the machine's name and active version, if snapshots record them. */
  running({ namesMachine }: Rules): RunningMachine | undefined {
    const { identity: { name }, version } = this;
    return namesMachine && name !== USUAL_MACHINE.name ? { name, version } : undefined;
  }

  get wantsTime(): boolean {
    return PLACE in this.given;
  }

  /** Why the upgrade from the active version failed; `null` if it has not failed. */
  get upgradeFailure(): string | null {
    return this.failedUpgrade?.from === this.version ? this.failedUpgrade.text : null;
  }

  /** Returns the result of a command that has thrown, and notes a programming mistake for the log. */
  refusalFor(error: unknown, rules: Rules): Refusal {
    const description = describeBuiltInError(error);
    if (description !== null) this.noteMistake(description);
    return refusalOf(error, rules);
  }

  noteMistake(description: string): void {
    this.#mistakes.push(description);
  }

  /** Returns and clears the mistakes collected for the log. */
  takeMistakes(): readonly string[] {
    return this.#mistakes.splice(0);
  }
}

/**
 * Returns whether the machine has commands and queries. Any other machine would mistake a call for a value or a key.
 */
export function takesCalls({ state }: { state: { runner: MachineRunner; machine: object } }): boolean {
  return state.runner.program !== null || "definition" in state.machine;
}
