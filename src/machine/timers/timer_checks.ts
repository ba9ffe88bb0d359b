// Compares the arguments of timers and actions with the schemas of a build.
import { fromJson, tryParse } from "../../common/json.ts";
import { isBefore } from "../../common/key_order.ts";
import { RefusalError } from "../../store/refusals.ts";
import { ACTION_PREFIX, parseAction } from "../actions/rows.ts";
import type { Catalog } from "../define/catalog.ts";
import type { Call } from "../define/calls.ts";
import { copyOf } from "../define/dropped_fields.ts";
import { check } from "../define/item_schemas.ts";
import { type Misfit, misfitError } from "../define/misfits.ts";
import { formatPath, type Path, type StandardSchema } from "../define/schema.ts";
import { validateArgument } from "../define/with_schema.ts";
import { parseLayout, stepsAhead, versionIn } from "../deploys/layout.ts";
import { LAYOUT_KEY, MACHINE_PREFIX, TIMER_PREFIX } from "../machine_keys.ts";
import type { CallConversions } from "../migrations/call_conversions.ts";
import { isLostField } from "../migrations/lost_fields.ts";
import type { IndexFunction, Keys } from "../program.ts";
import { isRecurrenceKey } from "./recurrences.ts";
import { ALL_TIMERS } from "./timer_rows.ts";
import { TimerCall } from "./timer_versions.ts";

/** Maximum number of unknown fields that are reported for one argument. */
const MAX_UNKNOWN = 10;
const MAX_MESSAGE_LENGTH = 100;

/** Returns what is wrong with the argument of a timer or action. A call without a schema takes any. */
export function misfitsOfCall(calls: CallConversions, [name, argument]: Call): Misfit[] {
  const schema = calls.schemas.get(name);
  if (schema === undefined) return [];
  // A worker gets the stored argument, so the schema of an action only checks, like that of a collection.
  const misfits = calls.actions.has(name)
    ? check(schema, () => copyOf(argument), "value")
    : checkArgument(schema, argument);
  return misfits.map((one) => ({
    ...one,
    kind: `${name} ${one.kind}`,
    text: `in the argument of ${name}, ${one.text}`,
  }));
}

function checkArgument(schema: StandardSchema, argument: unknown): Misfit[] {
  const misfit = (path: Path, problem: string, detail = ""): Misfit => {
    const field = formatPath(path) || "the value";
    return { kind: `${field.split(".").at(-1)} ${problem}`, text: `${field} is ${problem}${detail}` };
  };
  const { issues, unknownFields } = validateArgument(schema, argument);
  if (issues) {
    const { message = "", path = [] } = issues[0] ?? {};
    return [misfit(path, "invalid", message && ` (${String(message).slice(0, MAX_MESSAGE_LENGTH)})`)];
  }
  return unknownFields.slice(0, MAX_UNKNOWN).map((path) => ({
    ...misfit(path, "not in the schema"),
    isUnknownField: true,
  }));
}

/** Throws if a command schedules an argument that its timer or action would not take. */
export function checkScheduled(calls: CallConversions, name: string, value: string): void {
  if (!calls.schemas.has(name)) return;
  const [, argument, stated] = fromJson<unknown[]>(value);
  const [misfit] = misfitsOfCall(calls, [name, Object(stated).omitted ? undefined : argument]);
  if (misfit === undefined) return;
  const textWith = (why: string): string => `${name} cannot be scheduled, because ${why}: correct it, or the schema`;
  const { text, isUnknownField = false } = misfit;
  const redactedText = textWith("<hidden>");
  throw new RefusalError({ code: "machine_failed", text: textWith(text), redactedText, isUnknownField });
}

/** Returns the checks of the waiting timers and actions, for `Program.checks`. */
export function timerChecks(catalog: Catalog): IndexFunction[] {
  const { calls, model } = catalog;
  const converts = model.steps.length > 0 ||
    Object.values(calls.changes).some((list) => Object.values(list).some((change) => change?.argument));
  const kinds = [
    { name: ".timers.(schema)", prefix: TIMER_PREFIX, names: calls.names.commands },
    { name: ".actions.(schema)", prefix: ACTION_PREFIX, names: [...calls.actions.keys()] },
  ];
  return kinds.flatMap(({ name, prefix, names }) => {
    const hasSchemas = names.some((name) => calls.schemas.has(name));
    if (!hasSchemas && !(converts && names.length > 0)) return [];
    return { name, prefix, isForMigration: !hasSchemas, open: (keys) => openCheck(catalog, keys) };
  });
}

function openCheck(
  catalog: Catalog,
  keys: Pick<Keys, "peek">,
): ReturnType<IndexFunction["open"]> {
  const { calls, model } = catalog;
  const version = versionIn(keys.peek(MACHINE_PREFIX)) ?? model.version;
  const layout = parseLayout(keys.peek(LAYOUT_KEY));
  const deploy = { ...layout.deploy, timerVersion: layout.deploy?.timerVersion ?? version };
  const ahead = stepsAhead(layout, version, model).filter(({ kind }) => kind === "eachTimer");

  /** Returns the call as the build's conversions will leave it; `null` if the timer will wait for a conversion. */
  function converted(key: string, timer: TimerCall): Call | null {
    for (const { id, after } of ahead) {
      const step = model.steps.find((declared) => declared.id === id)!;
      const isDue = (after === undefined || isBefore(ALL_TIMERS + after, key)) && timer.isTargetOf(step);
      if (isDue && !timer.pass(step, model.steps)) return null;
    }
    return timer.in(model.version, model.steps);
  }

  function misfitsOf(key: string, row: unknown): Misfit[] {
    const timer = new TimerCall(calls, deploy, row);
    let call: Call | null;
    try {
      call = converted(key, timer);
    } catch (error) {
      // Any other failure halts the migration or fails the timer, which keeps its argument.
      const [name] = Array.isArray(row) ? row : [];
      return isLostField(error) ? [{ kind: `${name} lost`, text: `for ${name}, ${error.message}` }] : [];
    }
    if (call === null) return [];
    const text = timer.unlisted.filter((unlisted) => unlisted.version > version)
      .map((unlisted) => catalog.suspicionOf("commands", unlisted)).find(Boolean);
    return text ? [{ kind: `${call[0]} unlisted`, text }] : misfitsOfCall(calls, call);
  }

  return (key, text) => {
    const action = key.startsWith(ACTION_PREFIX) ? parseAction("", text) : undefined;
    // A failed action runs only when an operator retries it, and is checked when a worker claims it.
    if (action === null || action?.state === "failed" || isRecurrenceKey(key)) return null;
    const misfits = misfitsOf(key, action?.call ?? tryParse(text));
    if (misfits.length > 0) throw misfitError(misfits);
    return null;
  };
}
