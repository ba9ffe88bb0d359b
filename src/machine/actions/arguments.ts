// Validates the arguments of the workers' built-in calls.
import { CLAIM_MS, isResultCall, MAX_ACTION_BATCH, MAX_CLAIM_MS } from "./worker_protocol.ts";
import { invalidArgument } from "../../store/refusals.ts";
import { isActionName, QUEUE_PREFIX } from "./rows.ts";

type Check = readonly [expected: string, isValid: (value: unknown) => boolean];

const TEXT: Check = ["text", (value) => typeof value === "string"];
const BOOLEAN: Check = ["true or false", (value) => typeof value === "boolean"];
const COUNT: Check = ["a whole number from 1", (value) => Number.isSafeInteger(value) && Number(value) >= 1];
const BATCH: Check = [
  `a list of at most ${MAX_ACTION_BATCH}`,
  (value) => Array.isArray(value) && value.length <= MAX_ACTION_BATCH,
];

const FIELDS = {
  name: ["the name of an action", isActionName],
  limit: COUNT,
  version: COUNT,
  suspects: BOOLEAN,
  lease_ms: [
    `a whole number from ${CLAIM_MS} to ${MAX_CLAIM_MS}`,
    (value) => Number.isInteger(value) && Number(value) >= CLAIM_MS && Number(value) <= MAX_CLAIM_MS,
  ],
  claims: BATCH,
  results: BATCH,
  claim: ["the text that .actions.claim has returned", (value) => typeof value === "string" && value.length <= 100],
  error: TEXT,
  retry: BOOLEAN,
  release: BOOLEAN,
  command: ['["NAME", ARGUMENT], with a command of the machine', isResultCall],
} satisfies Record<string, Check>;

type Fields = readonly (keyof typeof FIELDS)[];

/** Refuses unknown fields too, because a misspelled `error` would count as a success. */
export function checkFields(given: unknown, required: Fields, optional: Fields = []): void {
  const known = [...required, ...optional];
  const fields = Object(given);
  if (fields !== given || Object.keys(fields).some((key) => !known.includes(key as never))) {
    throw invalidArgument(`give an object with only these fields: ${known.join(", ")}`);
  }
  for (const name of known) {
    const [expected, isValid] = FIELDS[name];
    if (fields[name] === undefined && optional.includes(name)) continue;
    if (!isValid(fields[name])) throw invalidArgument(`"${name}" must be ${expected}`);
  }
}

/**
 * Returns the key that a worker's HTTP token must have the right to. An invalid name needs the right to all actions.
 */
export function rightToAction({ name }: Readonly<{ name?: unknown }>): string {
  return QUEUE_PREFIX + (isActionName(name) ? `${name}/` : "");
}

/** Returns the names of the commands with which a worker records its results. Its token needs their rights too. */
export function resultCommands({ results }: Readonly<{ results?: unknown }>): unknown[] {
  const commands = (Array.isArray(results) ? results : []).map((result) => result?.command);
  return commands.filter(Array.isArray).map(([name]) => name);
}
