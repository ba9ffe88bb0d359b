import { type ChainState, DEFERS_UPGRADE } from "../../apply/chain_state.ts";
import { type CommandPlace, OLDER_KINDS } from "../../state/state_machine.ts";
import { Contents } from "../../state/store/contents.ts";
import type { Entry, Output } from "../../state/entry.ts";
import { REFUSALS, refusedOutput } from "../../state/refusals.ts";
import type { RunParts } from "../calls/entry_run.ts";
import { Workspace } from "../replicated/workspace.ts";
import { describeThrown } from "../../state/machine_errors.ts";
import { outputBytes } from "../../state/sizes.ts";
import { runUpgrade, withinLimit } from "../replicated/outputs.ts";
import { savedText } from "./speculation.ts";
import { keysOf } from "../indexes/derived/all_keys.ts";
import { assertCurrent, assertNoEffect } from "../calls/invariants.ts";
import { Call } from "../../state/calls.ts";

/** Adds the output of `upgrade` to an entry that moves a machine with `previous` to its next version. */
export class UpgradeOutput {
  /**
   * The output of the last run of `upgrade`, kept so that a slow one need not run again. Every node proposes the
   * upgrade before any command, so the output stays valid until some node has proposed the upgrade.
   */
  #known: { readonly instanceNumber: number; readonly now: number; readonly output: Output } | null = null;

  constructor(
    private readonly parts: RunParts,
    private readonly isUnchangedSince: (instanceNumber: number) => boolean,
  ) {}

  /**
   * If the entry has an upgrade that cannot share an instance with updates, returns the entry without its updates, and
   * with the upgrade's output unless every node runs the upgrade. Otherwise returns `null`.
   */
  complete(entry: Entry, now: number): Entry | null {
    const { state, state: { runner } } = this.parts.node;
    if (entry.machineVersion !== runner.version + 1 || state[DEFERS_UPGRADE]) return null;
    const { updates: _, ...rest } = entry;
    if (runner.policyOf(entry.machineVersion)?.everyNode === false) return { ...rest, ...this.#migrate(now) };
    return runner.isKeyed(entry.machineVersion) ? rest : null;
  }

  /** Call this after each entry. */
  applied({ machineVersion }: Entry): void {
    if (machineVersion !== undefined) this.#known = null;
  }

  #migrate(now: number): Pick<Entry, "migration" | "now"> {
    const { node, node: { instanceNumber, options: { callGuard }, state, state: { rules, runner } } } = this.parts;
    let known = this.#known;
    if (known === null || !this.isUnchangedSince(known.instanceNumber)) {
      const call = `to version ${runner.version + 1}`;
      const fatal = callGuard?.refusalOf("migration", call);
      if (fatal) return { migration: refusedOutput(fatal) };
      known = { instanceNumber, now, output: assertNoEffect(state, () => upgradeOutput(this.parts, call, now)) };
      if (rules.carriesOutputs) this.#known = known;
    }
    assertCurrent(node, known.instanceNumber);
    return { migration: known.output, ...(known.now > now && { now: known.now }) };
  }
}

/** Runs the `upgrade` of a machine with `previous`, within its time limit. `call` names it for the call guard. */
function upgradeOutput({ node, room, scheduler, timeLimit }: RunParts, call: string, now: number): Output {
  const { instanceNumber, options: { callGuard }, state, state: { runner, runner: { version } } } = node;
  const limitMs = runner.policyOf(version + 1)!.timeLimitMs;
  callGuard?.announce("migration", [call], limitMs);
  callGuard?.starts("migration", call);
  let output: Output = refusedOutput(REFUSALS.overlong("upgrade", limitMs));
  const tookMs = timeLimit.run(limitMs, () => {
    state[OLDER_KINDS].checkpoints.revert(version);
    output = speculateUpgrade(state, { instanceNumber, now });
  });
  scheduler.charge(new Call("migration", call), Math.min(tookMs, limitMs));
  state[OLDER_KINDS].checkpoints.revert(version);
  if (room.refusalToSave(outputBytes(output)) === null) return output;
  return { refusal: "no majority has room for its writes, so free disk space first" };
}

/** Runs the migration to the machine's next version. Call `Checkpoints.revert` afterwards. */
function speculateUpgrade(state: ChainState, place: Omit<CommandPlace, "position">): Output {
  const { runner, rules, [OLDER_KINDS]: { checkpoints } } = state;
  checkpoints.begin(rules);
  try {
    const program = runner.programOf(runner.version + 1);
    if (program === null) {
      runner.versions!.upgrade();
      return { patch: [savedText(state)] };
    }
    const [rows, old] = runner.program === null ? [new Contents().rows, checkpoints.save(rules)] : [state.store!.rows];
    const keys = new Workspace(rows, true);
    keys.indexes = { open: () => keysOf(rows) };
    return withinLimit(runUpgrade(program, keys, old, place));
  } catch (error) {
    return { refusal: describeThrown(error) };
  }
}
