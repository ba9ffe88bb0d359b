// The limits that clients and nodes check around a call. A machine checks all others itself.
import { jsonBytes, MAX_UPDATE_BYTES, queryTooLong } from "../../store/limits.ts";

/** A node counts the client's session as part of a command. This one is a little longer than a real one. */
const SESSION = "x".repeat(80);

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
