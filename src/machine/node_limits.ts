// The limits that clients and nodes check around a call. A machine checks all others itself.
import { jsonBytes, MAX_UPDATE_BYTES, queryTooLong } from "../node/state/limits.ts";
import type { Replicable } from "../node/machine/replicated/program.ts";
import { standaloneOf } from "./keyed/standalone.ts";
/** A node counts the client's session as part of a command. This one is a little longer than a real one. */
const SESSION = "x".repeat(80);

/**
 * Makes `do` and `ask` of a machine without a cluster throw if a node would refuse the size of a command, query or
 * answer. Returns the machine. It does not limit the time of a call.
 *
 * ```ts
 * import { collection, enforceLimits, machine } from "@paxos/paxos/machine";
 *
 * const Notes = machine({
 *   name: "notes",
 *   collections: { notes: collection<string, string>() },
 *   commands: { add: ({ notes }, text: string, { id }) => notes.set(id, text) },
 * });
 * try {
 *   enforceLimits(new Notes()).do("add", "x".repeat(3_000_000));
 * } catch (error) {
 *   console.log(String(error).includes("split its argument")); // true
 * }
 * ```
 */
export function enforceLimits<M extends Replicable>(machine: M): M {
  standaloneOf(machine).hasNodeLimits = true;
  return machine;
}

export function checkCommand(value: string): void {
  checkSize("command", { value, session: SESSION }, "split its argument");
}

export function checkQuery(query: string): void {
  const problem = queryTooLong(query);
  if (problem !== null) throw new Error(problem);
}

export function checkAnswer(answer: string | null): void {
  checkSize("answer", answer, "return it in pages");
}

function checkSize(what: string, data: unknown, advice: string): void {
  const bytes = jsonBytes(data);
  if (bytes <= MAX_UPDATE_BYTES) return;
  throw new Error(`the ${what} takes ${bytes} bytes as JSON, and ${MAX_UPDATE_BYTES} is the limit: ${advice}`);
}
