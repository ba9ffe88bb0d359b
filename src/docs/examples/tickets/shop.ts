import { action, collection, machine, Refusal, withSchema } from "@paxos/client/machine";
import { z } from "zod";

const HOLD_MS = 60_000;
const SEATS = [..."ABCDE"].flatMap((row) => Array.from({ length: 10 }, (_, index) => `${row}${index + 1}`));

const Seat = z.enum(SEATS, "no such seat");
const Email = z.email().max(100).toLowerCase();
/** A random secret of the buyer. Whoever knows it can buy or release their holds, so no query returns it. */
const Token = z.string().min(16).max(64);
const Hold = z.object({ seat: Seat, token: Token });
const Seats = z.array(Seat).min(1).refine((seats) => new Set(seats).size === seats.length, "a seat is listed twice");
const Name = z.string().trim().min(1).max(80);
const Purchase = z.object({ seats: Seats, token: Token, name: Name, email: Email });

const Order = z.object({
  id: z.string(),
  seats: z.array(z.string()),
  name: z.string(),
  email: z.string(),
  at: z.number(),
  confirmed: z.boolean(),
});

export default machine({
  name: "tickets",
  collections: {
    holds: collection({ key: z.string(), value: z.object({ token: Token, until: z.number(), timer: z.string() }) }),
    sold: collection({ key: z.string(), value: z.object({ orderId: z.string() }) }),
    orders: collection({ key: z.string(), value: Order }).index("byEmail", (order) => [order.email, order.at]),
  },
  actions: { sendMail: action({ argument: Order }) },
  commands: {
    hold: withSchema(Hold, ({ holds, sold }, { seat, token }, { now, timers }) => {
      if (holds.get(seat) || sold.get(seat)) throw new Refusal({ code: "taken", seat });
      const until = now + HOLD_MS;
      holds.set(seat, { token, until, timer: timers.schedule(until, "expire", seat) });
      return { until };
    }),
    expire: ({ holds }, seat: string) => holds.delete(seat),
    release: withSchema(Hold, ({ holds }, { seat, token }, { timers }) => {
      if (holds.get(seat)?.token !== token) throw new Refusal({ code: "not_held", seat });
      timers.cancel(holds.get(seat)?.timer);
      holds.delete(seat);
    }),
    buy: withSchema(Purchase, ({ holds, sold, orders }, { seats, token, name, email }, { now, timers }) => {
      const id = crypto.randomUUID();
      for (const seat of seats) {
        // A refusal also undoes the writes for the earlier seats.
        if (holds.get(seat)?.token !== token) throw new Refusal({ code: "not_held", seat });
        timers.cancel(holds.get(seat)?.timer);
        holds.delete(seat);
        sold.set(seat, { orderId: id });
      }
      const order = { id, seats, name, email, at: now, confirmed: false };
      orders.set(id, order);
      timers.schedule(now, "sendMail", order);
      return { id };
    }),
    confirmMail: ({ orders }, id: string) => orders.set(id, { ...orders.get(id)!, confirmed: true }),
  },
  queries: {
    seatMap: ({ holds, sold }) =>
      SEATS.map((seat) => ({ seat, sold: !!sold.get(seat), until: holds.get(seat)?.until })),
    orders: withSchema(Email, ({ orders }, email) => {
      return orders.byEmail.scan({ prefix: [email], reverse: true, limit: 50 }).map(([, order]) => order);
    }),
  },
});
