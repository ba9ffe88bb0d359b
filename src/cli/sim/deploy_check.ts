// Compares the two files of a deploy on the same data, to find what breaks although no command and no `check` fails.
import { fromJson } from "../../common/json.ts";
import { Random } from "../../machine/define/random.ts";
import { standaloneOf } from "../../machine/define/standalone.ts";
import { listMisfits } from "../../machine/deploys/build_record.ts";
import { objectionTo } from "../../machine/deploys/objections.ts";
import { describeObjection, misfitsIn } from "../../machine/indexes/misfits.ts";
import { programOf, type Replicable } from "../../machine/program.ts";
import type { MachineData } from "../../machine/run/machine_data.ts";
import { Call } from "../../machine/run/call.ts";
import { describeThrown } from "../../machine/run/machine_errors.ts";
import { excerpt } from "../../protocol/describe_messages.ts";
import { bulkLimitMs, machineView } from "../../sim/storms/machine_view.ts";
import { kindOfCode } from "../../store/refusals.ts";
import type { CommandPlace } from "../../store/state_machine.ts";
import { type Diagnosis, unknownTimerAdvice } from "./diagnosis.ts";
import { boundSampleOf, definitionOf, type TestedDefinition } from "./machine_definition.ts";
import { versionExample } from "./old_data.ts";
import { commandCall, Replica } from "./replica.ts";

/** How many commands of the deployed build are tried on each state. */
const OLD_CALLS = 50;
const UNLISTED_RULE = "The nodes would refuse such calls, which old processes send during the deploy";
const BUG_RULE = "Fix this mistake in the new build. If the call or its items have changed, convert them in a version";

export class DeployCheck {
  readonly #newest: TestedDefinition;
  readonly #deployed: TestedDefinition;

  constructor(private readonly createMachine: () => Replicable, private readonly createDeployed: () => Replicable) {
    this.#newest = definitionOf(createMachine());
    this.#deployed = definitionOf(createDeployed());
  }

  /** Takes the saved state before and after the migrations, as JSON. Returns what fails the run, if anything does. */
  run(before: string, after: string, place: CommandPlace): Diagnosis | null {
    // The data comes first, because a mistake in it may also be why a call is rejected.
    return this.#objection(before, after) ?? this.#unlistedCall() ?? this.#firstRejectedCall(before, after, place);
  }

  /** A node checks the data at its start, and again after each step whose result it cannot predict. */
  #objection(before: string, after: string): Diagnosis | null {
    const { program: { collections }, indexes } = checkedData(this.createDeployed, before);
    const record = { collections, misfits: listMisfits(undefined, misfitsIn(indexes.tasks), false) };
    const objectionIn = (state: string) => objectionTo(checkedData(this.createMachine, state), record);
    const found = objectionIn(before) ?? objectionIn(after);
    return found && { what: describeObjection(found), why: `The new build does not fit the data: ${found.next}` };
  }

  /** This also covers queries, which `sample` does not make. */
  #unlistedCall(): Diagnosis | null {
    const text = programOf(this.createMachine())!.calls.suspicion(this.#deployed.version);
    return text === undefined ? null : { what: text, why: UNLISTED_RULE };
  }

  /** A call that a version lists without a conversion is refused on purpose. */
  #isUnlisted({ name }: Call): boolean {
    const { calls } = standaloneOf(this.createMachine()).catalog;
    const { version } = this.#deployed;
    return calls.unlisted("commands", name, version).length === this.#newest.version - version;
  }

  /** Runs each call on copies of both states. A call that the deployed build refuses too has never worked. */
  #firstRejectedCall(before: string, after: string, place: CommandPlace): Diagnosis | null {
    const { createMachine, createDeployed } = this;
    const sample = boundSampleOf(createDeployed());
    const view = machineView({ createMachine: createDeployed })(fromJson(before));
    const tryNew = trial(createMachine, after, place);
    const tryOld = trial(createDeployed, before, place);
    // The seed depends on the state, so that the rounds try different calls, and a replay tries the same ones.
    const random = new Random(before.length, 157);
    for (let count = 0; view !== null && count < OLD_CALLS; count++) {
      const call = new Call("command", sample(() => random.unit(), view));
      const { code, error } = tryNew(call.text);
      if (code === "outdated_call" && this.#isUnlisted(call)) {
        return { what: describeThrown(error), why: UNLISTED_RULE };
      }
      const kind = kindOfCode(code);
      if ((kind !== "argument" && kind !== "bug") || !tryOld(call.unbound).applied) continue;
      const what = `the new build rejects a call of ${call.name} that the deployed one accepts: ` +
        `${describeThrown(error)}, for ${excerpt(call.unbound, 100)}`;
      const change = code === "unknown_name" ? "{ as: NEW_NAME }" : "{ argument: convert }";
      const example = versionExample(this.#newest, this.#deployed, "calls", `{ ${call.name}: ${change} }`);
      const why = `Old processes send such calls during the deploy. If the call has changed, convert it: ${example}`;
      const bug = { what, why: unknownTimerAdvice(error) ?? BUG_RULE, cause: error, migrated: after };
      return kind === "bug" ? bug : { what, why };
    }
    return null;
  }
}

function checkedData(create: () => Replicable, state: string): MachineData {
  const machine = standaloneOf(create());
  machine.restore(fromJson(state));
  return machine.checkedData();
}

/** Returns a function that runs a command on a copy of the state. */
function trial(create: () => Replicable, state: string, place: CommandPlace) {
  const replica = new Replica(create);
  const limitMs = bulkLimitMs(create());
  return (value: string) => {
    replica.restore(state);
    const outcome = replica.applyInTime(commandCall(value), place, { state, limitMs, seed: 0 });
    if (outcome === null) replica.restart(state);
    return { applied: false, ...outcome, error: replica.thrown };
  };
}
