// Compares the two files of a deploy on the same data, to find what breaks although no command and no `check` fails.
import { attempt } from "../../common/error_text.ts";
import { fromJson } from "../../common/json.ts";
import { parseCommands } from "../../machine/define/calls.ts";
import { Random } from "../../machine/define/random.ts";
import { type StandardSchema, validate } from "../../machine/define/schema.ts";
import { schemaOf } from "../../machine/define/with_schema.ts";
import { standaloneOf } from "../../machine/define/standalone.ts";
import { callAfter, CallConversions } from "../../machine/migrations/call_conversions.ts";
import { type IndexFunction, programOf, type Replicable } from "../../machine/program.ts";
import { Call } from "../../machine/run/call.ts";
import { describeThrown } from "../../machine/run/machine_errors.ts";
import { excerpt } from "../../protocol/describe_messages.ts";
import { withStubbedGlobals } from "../../server/user_code/stubbed_globals.ts";
import { bulkLimitMs, describeItems, machineView } from "../../sim/storms/machine_view.ts";
import { kindOfCode } from "../../store/refusals.ts";
import type { CommandPlace } from "../../store/state_machine.ts";
import type { Row } from "../../store/steps.ts";
import { type Diagnosis, unknownTimerAdvice } from "./diagnosis.ts";
import { boundSampleOf, definitionOf, type TestedDefinition } from "./machine_definition.ts";
import { itemsByCollection, lostCollections, ONLY_IF_NEW, versionExample } from "./old_data.ts";
import { commandCall, Replica } from "./replica.ts";
import { endsInTime } from "./time_limit.ts";

/** How many commands of the deployed build are tried on each state. */
const OLD_CALLS = 50;
const SCHEMA_RULE = "A node would stop the deploy. Add a version that converts the items";
const DUPLICATE_RULE = "A node would stop the deploy if the deployed file has written duplicates. " +
  "First deploy commands that refuse them, or add a version that resolves them";
const BUG_RULE = "Fix this mistake in the new file. If the call or its items have changed, convert them in a version";

export class DeployCheck {
  /** One warning for each dropped field. */
  readonly warnings = new Map<string, Diagnosis>();
  readonly #newest: TestedDefinition;
  readonly #deployed: TestedDefinition;

  constructor(private readonly createMachine: () => Replicable, private readonly createDeployed: () => Replicable) {
    this.#newest = definitionOf(createMachine());
    this.#deployed = definitionOf(createDeployed());
  }

  /** Takes the saved state before and after the migrations, as JSON. Returns what fails the run, if anything does. */
  run(before: string, after: string, place: CommandPlace): Diagnosis | null {
    // The data comes first, because a mistake in it may also be why a call is rejected.
    const [lost] = lostCollections(after, this.#newest);
    if (lost !== undefined) return lost;
    const { checks = [], indexes = [] } = programOf(this.createMachine())!;
    for (const rule of [...checks, ...indexes.filter(({ splitUnique }) => splitUnique)]) {
      const misfit = this.#firstMisfit(rule, fromJson(after));
      if (misfit !== null) return misfit;
    }
    this.#warnOfDropped("data", droppedFromItems(this.createDeployed(), this.createMachine(), before, after));
    return this.#firstRejectedCall(before, after, place);
  }

  /** Never fails the run, because a field may be removed on purpose. */
  #warnOfDropped(part: "data" | "calls", fields: readonly DroppedField[]): void {
    for (const [name, path] of fields) {
      const [subject, change] = part === "data"
        ? [`old items of ${name}`, `each("${name}", convert)`]
        : [`old calls of ${name}`, `{ ${name}: { argument: convert } }`];
      const example = versionExample(this.#newest, this.#deployed, part, change);
      // The start of the path may have the keys of a record, which would each give a warning.
      this.warnings.getOrInsert(`${subject} ${path.split(".").at(-1)}`, {
        what: `${subject} have the field ${path}, which the new schema ignores`,
        why: `If it was renamed, add a version that converts it and removes the old name: ${example}`,
      });
    }
  }

  /** Takes a collection's schemas, or a unique index whose function is known to accept these items. */
  #firstMisfit({ name, prefix, open, splitUnique }: IndexFunction, rows: readonly Row[]): Diagnosis | null {
    const collection = name.split(".")[0]!;
    const advice = (step: string) =>
      versionExample(this.#newest, this.#deployed, "data", `${step}("${collection}", convert)`);
    const entryOf = open({ peek: () => null });
    const owners = new Map<string, string>();
    for (const row of rows.filter(([key]) => key.startsWith(prefix))) {
      const [key, text] = row;
      try {
        const entry = entryOf(key, text);
        const owner = entry === null ? key : owners.getOrInsert(splitUnique!(entry)[0], key);
        if (owner === key) continue;
        const what = `the unique index ${name} has the same key for ${owner} and ${key}`;
        return { what, why: `${DUPLICATE_RULE}: ${advice("walk")}` };
      } catch (error) {
        const what = `an old item does not fit the schema of ${collection}, because ${describeThrown(error)}`;
        return { what: `${what}: ${describeItems([row])}`, why: `${SCHEMA_RULE}: ${advice("each")}. ${ONLY_IF_NEW}` };
      }
    }
    return null;
  }

  /** Runs each call on copies of both states. A call that the deployed build refuses too has never worked. */
  #firstRejectedCall(before: string, after: string, place: CommandPlace): Diagnosis | null {
    const { createMachine, createDeployed } = this;
    const deployed = createDeployed();
    const newest = createMachine();
    const sample = boundSampleOf(deployed);
    const view = machineView({ createMachine: createDeployed })(fromJson(before));
    const tryNew = trial(createMachine, after, place);
    const tryOld = trial(createDeployed, before, place);
    // The seed depends on the state, so that the rounds try different calls, and a replay tries the same ones.
    const random = new Random(before.length, 157);
    for (let count = 0; view !== null && count < OLD_CALLS; count++) {
      const call = new Call("command", sample(() => random.unit(), view));
      const { applied, code, error } = tryNew(call.text);
      const kind = kindOfCode(code);
      if (applied || kind === "refusal") this.#warnOfDropped("calls", droppedFromCall(deployed, newest, call.unbound));
      if ((kind !== "argument" && kind !== "bug") || !tryOld(call.unbound).applied) continue;
      const what = `the new file rejects a call of ${call.name} that the deployed one accepts: ` +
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

/** Returns a function that runs a command on a copy of the state. */
function trial(create: () => Replicable, state: string, place: CommandPlace) {
  const machine = create();
  const replica = new Replica(machine);
  const limitMs = bulkLimitMs(machine);
  return (value: string) => {
    replica.restore(state);
    let outcome: ReturnType<Replica["apply"]> = { applied: false };
    const apply = () => outcome = replica.apply(commandCall(value), place);
    withStubbedGlobals(0, () => {}, () => endsInTime(limitMs, apply));
    return { ...outcome, error: replica.thrown };
  };
}

// Finds the fields that the deployed build's schemas keep and the new build's drop. That is the only trace of a renamed
// field that is optional or has a default: old values still fit, and seem to lack it. Other checks report a schema or
// conversion that throws.

/** The stored name of a collection or the old name of a command, and a path in its values such as `lines[].price`. */
export type DroppedField = readonly [name: string, path: string];

/** Takes the saved state before and after the migrations, as JSON. */
function droppedFromItems(old: Replicable, next: Replicable, before: string, after: string): DroppedField[] {
  const oldItems = itemsByCollection(before);
  const schemaIn = (machine: Replicable, name: string) =>
    standaloneOf(machine).catalog.collections.get(name)?.schemas?.value;
  return [...itemsByCollection(after)].flatMap(([name, items]) => {
    const kept = fieldsOf(schemaIn(old, name), oldItems.get(name) ?? []).kept;
    return [...fieldsOf(schemaIn(next, name), items).dropped.intersection(kept)].map((path) => [name, path] as const);
  });
}

/** Takes an unbound command, or list of commands, that the new build has run. */
export function droppedFromCall(old: Replicable, next: Replicable, value: string): DroppedField[] {
  const { commands, version } = Object(old).definition;
  const newest = Object(next).definition;
  return attempt(() =>
    parseCommands(value, Object.keys(commands)).calls.flatMap(([name, argument]) => {
      const [newName, converted] = callAfter(new CallConversions(newest).pathOf("commands", name, version), argument);
      const { kept } = fieldsOf(schemaOf(commands[name]), [argument]);
      const { dropped } = fieldsOf(schemaOf(newest.commands[newName]), [converted]);
      return [...dropped.intersection(kept)].map((path) => [name, path] as const);
    })
  ) ?? [];
}

/** Sorts the fields of the values that pass the schema by whether its output has them. */
function fieldsOf(schema: StandardSchema | undefined, values: readonly unknown[]) {
  const fields = { kept: new Set<string>(), dropped: new Set<string>() };
  if (schema === undefined) return fields;
  for (const value of values) {
    const outputWithout = (holder?: object, field?: string) =>
      attempt(() => {
        const text = JSON.stringify(value, function (name, part) {
          return this === holder && name === field ? undefined : part;
        });
        const result = validate(schema, fromJson(text));
        return result.issues ? undefined : JSON.stringify(result.value);
      });
    const whole = outputWithout();
    const visit = (input: unknown, output: unknown, parent: string): void => {
      if (typeof input !== "object" || input === null || typeof output !== "object" || output === null) return;
      for (const [name, part] of Object.entries(input)) {
        const path = Array.isArray(input) ? `${parent}[]` : parent === "" ? name : `${parent}.${name}`;
        if (Object.hasOwn(output, name)) fields.kept.add(path);
        // A transform may have moved the field.
        else if (!fields.dropped.has(path) && outputWithout(input, name) === whole) fields.dropped.add(path);
        visit(part, Object(output)[name], path);
      }
    };
    if (whole !== undefined) visit(value, fromJson(whole), "");
  }
  return fields;
}
