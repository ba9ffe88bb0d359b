import type { Flight } from "./moment.ts";

/** Counts messages and round trips, in words. Each sending of a prepare or an accept, to any number of nodes, starts a round trip. */
export function costOf(flights: readonly Flight[]): string {
  const requests = flights.filter(({ type }) => type === "prepare" || type === "accept");
  const { size } = new Set(requests.map(({ from, type, sentBy }) => `${from} ${type} ${sentBy}`));
  const count = (number: number, noun: string) => `${number} ${noun}${number === 1 ? "" : "s"}`;
  return `${count(flights.length, "message")}, ${count(size, "round trip")}`;
}
