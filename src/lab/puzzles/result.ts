// The shareable summary of a solved puzzle.
import type { Run } from "../model/run.ts";

const [QUESTION, TEA, COFFEE, RESTART] = ["⬜", "🟦", "🟧", "⬛"];

/** Returns a square per move: coloured by value, white for phase 1, black for a restart. */
export function squaresOf({ events, moments }: Run, from: number): string {
  return moments.slice(from + 1).map(({ index, flight }) => {
    const { act } = events[index - 1]!;
    if (act.kind === "call" && act.operation.type !== "read") return act.operation.value === "tea" ? TEA : COFFEE;
    if (act.kind === "crash" || act.kind === "wipe") return RESTART;
    if (act.kind === "timer") return QUESTION;
    if (act.kind !== "deliver") return "";
    const hasDrink = flight!.type === "accept" || flight!.type === "accepted";
    return hasDrink ? (flight!.drink === "tea" ? TEA : COFFEE) : QUESTION;
  }).join("");
}

/** Returns the score in words. */
export function scoreOf(moves: number, fewest: number): string {
  return moves <= fewest ? `${moves} moves, the fewest possible` : `${moves} moves (${fewest} are possible)`;
}
