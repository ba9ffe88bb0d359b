import { collection, machine } from "@paxos/paxos/machine";

export default machine({
  name: "holds",
  collections: { seats: collection<string, { guest: string; ticket?: string; timer?: string }>() },
  commands: {
    hold({ seats }, { seat, guest, forMs }: { seat: string; guest: string; forMs: number }, { now, timers }) {
      if (seats.get(seat) !== undefined) throw new Error(`${seat} is taken`);
      seats.set(seat, { guest, timer: timers.schedule(now + forMs, "release", seat) });
    },
    buy({ seats }, { seat, guest }: { seat: string; guest: string }, { timers }) {
      const hold = seats.get(seat);
      if (hold?.guest !== guest || !timers.cancel(hold.timer)) throw new Error(`${guest} does not hold ${seat}`);
      const ticket = crypto.randomUUID();
      seats.set(seat, { guest, ticket });
      return ticket;
    },
    release({ seats }, seat: string, { timers }) {
      timers.cancel(seats.get(seat)?.timer);
      seats.delete(seat);
    },
  },
  queries: { guest: ({ seats }, seat: string) => seats.get(seat)?.guest },
});
