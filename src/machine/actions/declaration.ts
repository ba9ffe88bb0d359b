import { isActionName } from "./rows.ts";
import type { Schema } from "../define/collection_types.ts";
import type { KeyedDefinition } from "../define/option_types.ts";
import { isSchema } from "../define/schema.ts";
import type { ActionDeclaration, ActionOptions } from "./definition.ts";

export type RetryPolicy = Readonly<{ attempts: number; retryMs: number }>;

const POLICY: unique symbol = Symbol.for("paxos.action") as never;
const MAXIMUM: RetryPolicy = { attempts: 1_000_000, retryMs: 86_400_000 };

/**
 * Declares a side effect with a schema for its argument, as in `action({ argument: Mail })`, or only with its type. A
 * command schedules it as it does a timer, and `work` of a client runs it, at least once. {@link claimActions} has an
 * example.
 */
export function action<Argument = void>(options: ActionOptions<Argument> = {}): ActionDeclaration<Argument> {
  if (isSchema(options)) throw new Error("action needs an object with options: use action({ argument: SCHEMA })");
  if (typeof options !== "object") throw new Error("action takes only options: pass the function to work, in a client");
  const { sample, argument, ...policy } = options;
  // An `undefined` is refused too, because it is what a circular import gives, and would turn the check off.
  if ("argument" in options && !isSchema(argument)) {
    throw new Error("argument of an action must be a Standard Schema of version 1, such as one of Zod or Valibot");
  }
  if (sample !== undefined && typeof sample !== "function") throw new Error("sample of an action must be a function");
  for (const [name, value] of Object.entries(policy)) {
    if (!Object.hasOwn(MAXIMUM, name)) {
      throw new Error(`an action has no option ${name}: use argument, attempts, retryMs or sample`);
    }
    const max = MAXIMUM[name as keyof RetryPolicy];
    if (value === undefined || (Number.isInteger(value) && value >= 1 && value <= max)) continue;
    throw new Error(`${name} of an action is ${String(value)}: use a whole number from 1 to ${max}`);
  }
  const { attempts = 20, retryMs = 1000 } = options;
  return { [POLICY]: { attempts, retryMs }, argument, sample } as ActionDeclaration<Argument>;
}

export function isAction(value: unknown): boolean {
  return POLICY in Object(value);
}

/** Validates the `actions` of a definition. */
export function policiesOf(definition: KeyedDefinition<Schema, object, object>): ReadonlyMap<string, RetryPolicy> {
  return new Map(
    Object.entries(Object(definition.actions)).map(([name, declaration]) => {
      if (!isActionName(name) || Object.hasOwn(definition.commands, name)) {
        throw new Error(
          `an action cannot be called ${JSON.stringify(name)}: ` +
            "use a letter followed by up to 99 letters, digits, - or _, but not the name of a command",
        );
      }
      return [name, Object(declaration)[POLICY]];
    }),
  );
}
