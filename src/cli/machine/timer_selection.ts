// How the command line names timers and actions.
import { BACKLOG_STATES, type Backlogs } from "../../protocol/backlogs.ts";
import { UsageError } from "../../system/platform/errors.ts";
import type { MachineSession } from "./shared.ts";

/** In the order in which an operator wants to see them. */
export const STATES = ["failed", "running", "waiting", "pending", "held"] as const;
export const STATE_NAMES = `${STATES.join(", ")} or all`;

/** A timer's ID begins with its time, and an action's is a UUID. */
const ID = /^\d{15}|^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

export type Selection = Readonly<{ id?: string; name?: string; state?: string }>;

export function selectionOf(word: string | undefined, state: string | undefined): Selection {
  // An unset shell variable must not select everything.
  if (word === "") throw new UsageError("NAME_OR_ID is empty");
  if (state !== undefined && ![...STATES, "all"].includes(state)) {
    throw new UsageError(`--state is ${JSON.stringify(state)}: use ${STATE_NAMES}`);
  }
  return { ...(word !== undefined && { [ID.test(word) ? "id" : "name"]: word }), ...(state && { state }) };
}

/** Says that nothing was selected, and what there is instead. */
export async function noteNothing(
  session: MachineSession,
  what: string,
  { id, name, state }: Selection,
): Promise<void> {
  const which = id ? ` with the ID ${id}` : name ? ` named ${name}` : "";
  session.note(`there are no ${state && state !== "all" ? `${state} ` : ""}${what}${which}`);
  if (id !== undefined) return;
  if (what === "timers") return session.suggest("actions have their own list", "actions");
  const { actions = [] } = await session.queryIfAllowed<Backlogs>(".timers.counts") ?? {};
  const named = actions.filter((action) => action.name === (name ?? action.name));
  const counts = BACKLOG_STATES.flatMap((state) => {
    const count = named.reduce((sum, backlog) => sum + backlog[state], 0);
    return count > 0 ? [`${count} ${state}`] : [];
  });
  if (counts.length > 0) {
    session.note(`other states have actions: ${counts.join(", ")}. Between two attempts, an action is pending`);
  }
  if (named.length === 0 && actions.length > 0) {
    session.note(`the machine's actions are: ${actions.map(({ name }) => name).join(", ")}`);
  }
}
