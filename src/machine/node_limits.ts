// The limits that clients and nodes check around a call. A machine checks all others itself.
import {
  jsonBytes,
  MAX_COMMAND_BYTES,
  MAX_READ_BYTES,
  MAX_STATE_BYTES,
  MAX_UPDATE_BYTES,
  queryTooLong,
} from "../node/state/limits.ts";
import { fromJson } from "../node/state/json.ts";
import { programOf } from "../node/machine/replicated/program.ts";
import { type Applied, type StateMachine, VERSIONS } from "../node/state/state_machine.ts";

const LIMITED = Symbol.for("paxos.limited");
/** A node counts the client's session as part of a command. This one is a little longer than a real one. */
const SESSION = "x".repeat(80);

/**
 * Makes `do` and `ask` of a machine without a cluster throw if a node would refuse the size of a command, query, answer
 * or state. Returns the machine. It does not limit the time of a call.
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
export function enforceLimits<M extends StateMachine>(machine: M): M {
  if (VERSIONS in machine && "do" in machine) return Object.assign(machine, { [LIMITED]: true });
  throw new Error("pass an instance of a machine with collections or initial");
}

export function isLimited(machine: StateMachine): boolean {
  return LIMITED in machine;
}

/** Like `machine.apply`. The caller must restore the state of a machine with `initial` if this throws. */
export function applyWithinLimits(machine: StateMachine, value: string, instanceNumber: number): Applied {
  if (!isLimited(machine)) return machine.apply({ value }, instanceNumber);
  const isKeyed = programOf(machine) !== null;
  checkSize(
    "command",
    { value, session: SESSION },
    isKeyed ? MAX_UPDATE_BYTES : MAX_COMMAND_BYTES,
    "split its argument",
  );
  const outcome = machine.apply({ value }, instanceNumber);
  if (isKeyed) return outcome;
  checkSize("state", machine.save(), MAX_STATE_BYTES, "use collections");
  // A node keeps only what survives as JSON.
  machine.restore(fromJson(JSON.stringify(machine.save())));
  return outcome;
}

export function readWithinLimits(machine: StateMachine, query: string): string | null {
  if (!isLimited(machine)) return machine.read(query);
  const problem = queryTooLong(query);
  if (problem !== null) throw new Error(problem);
  const answer = machine.read(query);
  checkSize("answer", answer, programOf(machine) === null ? MAX_READ_BYTES : MAX_UPDATE_BYTES, "return it in pages");
  return answer;
}

function checkSize(what: string, data: unknown, maxBytes: number, advice: string): void {
  const bytes = jsonBytes(data);
  if (bytes <= maxBytes) return;
  throw new Error(`the ${what} takes ${bytes} bytes as JSON, and ${maxBytes} is the limit: ${advice}`);
}
