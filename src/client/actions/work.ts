// Checks the arguments of `work`. The client loads this module with its first worker.
import type { WorkOptions } from "./types.ts";
import { ActionWorker, type Calls } from "./worker.ts";
import type { Handler } from "./attempt.ts";
import { isActionName } from "../../machine/actions/rows.ts";
import type { StandardSchema } from "../../machine/define/schema.ts";

/** What a worker reads of a machine's definition. */
type Outline = Readonly<{ version?: number; commands: object; actions?: unknown }>;

const OPTIONS: Readonly<Record<string, readonly [expected: string, isValid: (value: never) => boolean]>> = {
  concurrency: [
    "a whole number from 1 to 1000",
    (count: number) => Number.isInteger(count) && count >= 1 && count <= 1000,
  ],
  graceMs: ["a number from 0 to 86400000", (ms: number) => typeof ms === "number" && ms >= 0 && ms <= 86_400_000],
  timeoutMs: ["a number from 1 to 2000000000", (ms: number) => typeof ms === "number" && ms >= 1 && ms <= 2e9],
  signal: ["an AbortSignal", (signal: AbortSignal) => typeof signal?.addEventListener === "function"],
  onError: ["a function", (callback: unknown) => typeof callback === "function"],
};

/** `definition` is absent if the connection has only the machine's type. */
export function work(
  { calls, definition, version }: Readonly<{ calls: Calls; definition: Outline | undefined; version: number }>,
  name: string,
  handler: Handler,
  options: WorkOptions = {},
): Promise<void> {
  if (!isActionName(name) || (definition !== undefined && !Object.hasOwn(definition.actions ?? {}, name))) {
    throw new TypeError(`${JSON.stringify(name)} is no action of this machine: add it to actions`);
  }
  if (typeof handler !== "function") throw new TypeError("work needs a function after the name of the action");
  for (const [option, value] of Object.entries(options)) {
    if (!Object.hasOwn(OPTIONS, option)) {
      throw new TypeError(`work has no option ${JSON.stringify(option)}: use ${Object.keys(OPTIONS).join(", ")}`);
    }
    const [expected, isValid] = OPTIONS[option]!;
    if (value !== undefined && !isValid(value as never)) throw new TypeError(`${option} of work must be ${expected}`);
  }
  const own = version === (definition?.version ?? 1) ? definition : undefined;
  const schema: StandardSchema | undefined = Object(own?.actions)[name]?.argument;
  return new ActionWorker(calls, { name, version, commands: own?.commands, schema }, handler, options).run();
}
