// The first build of a booking service: its machine, and the callers and workers that are deployed with it.
// releases.ts makes the other builds by editing this text, so that their functions differ as those of real builds do.
import type { PaxosClient } from "@paxos/paxos/client";
import { action, collection, machine, withSchema } from "@paxos/paxos/machine";
import { z } from "zod";

/** What the service's users send and see. No release renames these fields. */
export type Fields = { id: string; seats: number; guest?: string; note?: string; phone?: string; code?: string };
/** `code` is a field that the command has chosen. */
export type Receipt = { build: string; code?: string };
export type ActionName = "confirm" | "survey";
export type Service = ReturnType<typeof serviceOf>;

const BUILD = "first";

const Booking = z.object({ guest: z.string(), seats: z.int(), note: z.string().optional() });
const Order = z.object({ id: z.string(), guest: z.string(), seats: z.int(), note: z.string().optional() });
const Letter = z.object({ id: z.string(), note: z.string().optional() });

const Bookings = machine({
  name: "bookings",
  collections: { bookings: collection({ key: z.string(), value: Booking }) },
  actions: { confirm: action({ argument: Letter }), survey: action({ argument: Letter }) },
  commands: {
    book: withSchema(Order, (state, order, { now, timers }): Receipt => {
      state.bookings.set(order.id, { guest: order.guest, seats: order.seats, note: order.note });
      const letter = { id: order.id, note: order.note };
      timers.schedule(now, "confirm", letter);
      timers.schedule(now, "survey", letter);
      return { build: BUILD };
    }),
    // It lists the fields instead of copying the item, so it omits those of a later build.
    resize(state, [id, seats]: [string, number]): Receipt {
      const old = state.bookings.get(id)!;
      state.bookings.set(id, { guest: old.guest, seats, note: old.note });
      return { build: BUILD };
    },
  },
  queries: {
    build: () => BUILD,
    bookings: (state, ids: string[]) =>
      ids.map((id) => {
        const item = state.bookings.get(id);
        return item === undefined ? null : { id, guest: item.guest, seats: item.seats, note: item.note };
      }),
  },
});

export default Bookings;

export function serviceOf(client: PaxosClient, options: { timeoutMs?: number } = {}) {
  const calls = client.connect(Bookings, options);
  return {
    book: (form: Fields) => calls.do("book", { id: form.id, guest: form.guest!, seats: form.seats, note: form.note }),
    resize: (form: Fields) => calls.do("resize", [form.id, form.seats]),
    build: () => calls.ask("build"),
    bookings: (ids: string[]) => calls.ask("bookings", ids),
    work: (name: ActionName, send: (id: string, note?: string) => void, signal: AbortSignal) =>
      calls.work(name, (letter) => send(letter.id, letter.note), { signal }),
  };
}
