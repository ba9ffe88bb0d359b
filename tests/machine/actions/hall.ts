import { action, collection, machine } from "@paxos/paxos/machine";
import type { PaxosClient } from "../../../src/client/client.ts";
import { until } from "../../support/until.ts";

export const HOSTILE = "<img src=x onerror=alert(1)> \x1b[2J $(id)";

export const Hall = machine({
  name: "hall",
  collections: { seats: collection<[string, number], { guest: string }>(), notes: collection<string, string>() },
  actions: { mail: action<string>({ attempts: 1 }), hook: action<string>({ retryMs: 3_600_000 }) },
  commands: {
    seat({ seats }, { hall, count, guest = "ann" }: { hall: string; count: number; guest?: string }) {
      for (let number = 1; number <= count; number++) seats.set([hall, number], { guest });
      return count;
    },
    send: (_, { name, count }: { name: "mail" | "hook"; count: number }, { now, timers }) => {
      for (let sent = 0; sent < count; sent++) timers.schedule(now, name, HOSTILE);
    },
    later: (_, ms: number, { now, timers }): string => timers.schedule(now + ms, "crash"),
    crash() {
      throw new TypeError("a secret");
    },
  },
  queries: { echo: (_, argument: unknown) => argument },
});

/** Leaves actions of this name after one failed attempt, which is the last for a mail. */
export async function failOnce(client: PaxosClient, name: "mail" | "hook", count: number): Promise<void> {
  const hall = client.connect(Hall);
  await hall.do("send", { name, count });
  const stop = new AbortController();
  const work = hall.work(name, () => Promise.reject(new Error(HOSTILE)), { signal: stop.signal, onError() {} });
  await until("all have failed", async () => {
    const listed = await hall.timers.list({ name, state: name === "mail" ? "failed" : "pending" });
    return listed.length === count;
  });
  stop.abort();
  await work;
}

export default Hall;
