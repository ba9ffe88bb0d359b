import { collection, machine } from "@paxos/paxos/machine";
import Bank from "../machine/examples/bank.ts";

/** The bank, beside seat maps that its transfers do not touch. */
export default machine({
  name: "live",
  collections: { ...Bank.definition.collections, guests: collection<[show: number, seat: number], string>() },
  commands: {
    ...Bank.definition.commands,
    book({ guests }, { show, seats, guest }: { show: number; seats: number; guest: string }) {
      for (let seat = 0; seat < seats; seat++) guests.set([show, seat], guest);
    },
  },
  queries: { seatMap: ({ guests }, show: number) => guests.scan({ prefix: [show] }).map(([, guest]) => guest) },
});
