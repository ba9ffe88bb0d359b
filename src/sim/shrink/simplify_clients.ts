// Simplifies the requests of clients. What matters about a request is when a node receives it, not when it was sent.
import type { Act, Schedule, ScheduledEvent } from "./schedule.ts";
import { shortcutFor } from "../world/world_options.ts";

/** How many other seeds to try for a node. */
const ALTERNATIVE_SEEDS = 12;

type Call = Extract<Act, { kind: "call" }>;

/** A client call and each of its arrivals at a node. */
interface TrackedCall {
  readonly call: Call;
  readonly arrivals: { readonly event: ScheduledEvent; readonly node: string }[];
}

/** Uses a new client for each request, so that none has to give up. */
export function clientForEachCall(schedule: Schedule): Schedule | null {
  if (!schedule.shortcuts.includes("clients")) return null;
  const latest = new Map<number, number>();
  let clients = 0;
  const events = schedule.events.filter(({ act }) => act.kind !== "give_up").map((event) => {
    const { act } = event;
    if (act.kind === "call") latest.set(act.client, clients++);
    if (act.kind !== "call" && act.kind !== "retry") return event;
    return { ...event, act: { ...act, client: latest.get(act.client) ?? act.client } };
  });
  return { ...schedule, clients, events };
}

/**
 * Makes requests arrive immediately. Variants: at the last arrival of each request, at the first, at each of them, or
 * at each of them from a new client.
 */
export function callOnArrival(which: "last" | "first" | "each" | "apart"): (schedule: Schedule) => Schedule | null {
  return (schedule) => {
    if (schedule.shortcuts.includes("clients")) return null;
    const moved = new Map<ScheduledEvent, Act>();
    for (const { call, arrivals } of trackCalls(schedule)) {
      const kept = which === "each" || which === "apart"
        ? arrivals
        : arrivals.slice(which === "last" ? -1 : 0).slice(0, 1);
      kept.forEach(({ event, node }, index) => moved.set(event, actForArrival(call, node, index, which === "apart")));
    }
    const events = schedule.events.flatMap((event) => {
      const act = moved.get(event);
      if (act !== undefined) return [{ ...event, act }];
      return isClientAct(event.act) ? [] : [event];
    });
    return clientForEachCall({ ...schedule, events, shortcuts: [...schedule.shortcuts, "clients"] });
  };
}

/** The first arrival becomes a call. Later ones become retries or, with `apart`, separate calls. */
function actForArrival(call: Call, node: string, index: number, apart: boolean): Act {
  if (index === 0) return { ...call, node };
  const { client, operation } = call;
  if (!apart) return { kind: "retry", client, node };
  if (operation.type === "read") return { ...call, node };
  return { ...call, node, operation: { ...operation, value: `${operation.value}.${index}` } };
}

/** Returns one variant per retry, in which that retry replaces the original call. */
export function retriesAsCalls({ shortcuts, events }: Schedule): ((schedule: Schedule) => Schedule | null)[] {
  if (!shortcuts.includes("clients")) return [];
  return events.filter(({ act }) => act.kind === "retry").map(({ id }) => (schedule) => {
    const retry = schedule.events.find((event) => event.id === id);
    if (retry?.act.kind !== "retry") return null;
    const { client, node } = retry.act;
    const before = schedule.events.filter(({ act, id }) => "client" in act && act.client === client && id < retry.id);
    const call = before.findLast(({ act }) => act.kind === "call")?.act;
    if (call?.kind !== "call") return null;
    const rest = schedule.events.filter((event) => !before.includes(event));
    return { ...schedule, events: rest.map((event) => event === retry ? { ...retry, act: { ...call, node } } : event) };
  });
}

/**
 * Removes all requests and reseeds one node. Session IDs consume random numbers, so removing requests alone would
 * change the later delays that the violation may depend on.
 */
export function withoutClients({ hosts, events }: Schedule): ((schedule: Schedule) => Schedule | null)[] {
  if (!events.some(({ act }) => isClientAct(act))) return [];
  const seeds = Array.from({ length: ALTERNATIVE_SEEDS }, (_, seed) => seed);
  return hosts.flatMap(({ name }) =>
    seeds.map((seed) => (schedule: Schedule) => {
      const rest = schedule.events.filter(({ act }) => !isClientAct(act));
      if (rest.length === schedule.events.length) return null;
      const reseeded = schedule.hosts.map((one) => one.name === name ? { ...one, seed } : one);
      return { ...schedule, events: rest, hosts: reseeded };
    })
  );
}

/** Groups request deliveries by client call. Opening a session does not count. */
function trackCalls({ events }: Schedule): TrackedCall[] {
  const calls: TrackedCall[] = [];
  const open = new Map<string, TrackedCall>();
  for (const event of events) {
    const { act } = event;
    if (act.kind === "call") {
      const tracked = { call: act, arrivals: [] };
      calls.push(tracked);
      open.set(`client${act.client}`, tracked);
    }
    if (act.kind !== "deliver" || act.letter.type !== "requests") continue;
    if (act.letter.text.includes(`"operation":"open"`)) continue;
    open.get(act.letter.from)?.arrivals.push({ event, node: act.letter.to });
  }
  return calls;
}

function isClientAct(act: Act): boolean {
  return act.kind === "deliver" ? shortcutFor(act.letter.type) === "clients" : "client" in act;
}
