import process from "node:process";
import { collection, defineMachine, Refusal, withSchema } from "@paxos/client/machine";
import { z } from "zod";

const HOLD_MS = 60_000;
const RESEND_MS = 15_000;
const SEATS = [..."ABCDE"].flatMap((row) => Array.from({ length: 10 }, (_, index) => `${row}${index + 1}`));

const Seat = z.enum(SEATS, "no such seat");
const Email = z.email().max(100).toLowerCase();
/** A random secret of the buyer. Whoever knows it can buy or release their holds, so no query returns it. */
const Token = z.string().min(16).max(64);
const Hold = z.object({ seat: Seat, token: Token });
const Seats = z.array(Seat).min(1).refine((seats) => new Set(seats).size === seats.length, "a seat is listed twice");
const Purchase = z.object({ seats: Seats, token: Token, name: z.string().min(1).max(80), email: Email });

export type Order = { id: string; seats: string[]; name: string; email: string; at: number; confirmed: boolean };
type MailKey = [queuedAt: number, orderId: string];

export default defineMachine({
  name: "tickets",
  version: 1,
  migrations: {},
  // Set this to the commit in each deploy, so that an abandoned build cannot migrate the data.
  buildId: process.env.PAXOS_BUILD_ID,
  timeLimitMs: 1000,
  idempotencyTtlMs: 3_600_000,
  collections: {
    holds: collection<string, { token: string; until: number; timer: string }>(),
    sold: collection<string, { orderId: string }>(),
    orders: collection<string, Order>().index("byEmail", (order) => [order.email, order.at]),
    outbox: collection<MailKey, true>(),
  },
  commands: {
    hold: withSchema(Hold, ({ holds, sold }, { seat, token }, { now }, timers) => {
      if (holds.get(seat) || sold.get(seat)) throw new Refusal({ code: "taken", seat });
      const until = now + HOLD_MS;
      holds.set(seat, { token, until, timer: timers.schedule(until, "expire", seat) });
      return { until };
    }),
    expire: ({ holds }, seat: string) => holds.delete(seat),
    release: withSchema(Hold, ({ holds }, { seat, token }, _, timers) => {
      if (holds.get(seat)?.token !== token) throw new Refusal({ code: "not_held", seat });
      timers.cancel(holds.get(seat)?.timer);
      holds.delete(seat);
    }),
    buy: withSchema(Purchase, ({ holds, sold, orders, outbox }, { seats, token, name, email }, { now }, timers) => {
      const id = crypto.randomUUID();
      for (const seat of seats) {
        // A refusal also undoes the writes for the earlier seats.
        if (holds.get(seat)?.token !== token) throw new Refusal({ code: "not_held", seat });
        timers.cancel(holds.get(seat)?.timer);
        holds.delete(seat);
        sold.set(seat, { orderId: id });
      }
      orders.set(id, { id, seats, name, email, at: now, confirmed: false });
      outbox.set([now, id], true);
      return { id };
    }),
    /** Gives a mail to the first worker that asks. It returns to the outbox unless that worker confirms it in time. */
    claimMail({ orders, outbox }, [queuedAt, id]: MailKey, { now }, timers) {
      if (!outbox.delete([queuedAt, id]) || orders.get(id)?.confirmed) return null;
      timers.schedule(now + RESEND_MS, "requeueMail", id);
      return orders.get(id);
    },
    requeueMail({ orders, outbox }, id: string, { now }) {
      if (!orders.get(id)?.confirmed) outbox.set([now, id], true);
    },
    confirmMail: ({ orders }, id: string) => orders.set(id, { ...orders.get(id)!, confirmed: true }),
  },
  queries: {
    seatMap: ({ holds, sold }) =>
      SEATS.map((seat) => ({ seat, sold: !!sold.get(seat), until: holds.get(seat)?.until })),
    orders: withSchema(Email, ({ orders }, email) => {
      return orders.byEmail.scan({ prefix: [email], reverse: true, limit: 50 }).map(([, order]) => order);
    }),
    nextMail: ({ outbox }) => outbox.scan({ limit: 1 }).at(0)?.[0],
  },
});
