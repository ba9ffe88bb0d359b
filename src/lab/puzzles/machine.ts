// One machine of a puzzle on its own: the real node, effect loop and disk. What it does follows from what has happened to it.
import type { PeerMessage } from "../../node/messages.ts";
import { decodeState } from "../../node/node_state.ts";
import { SimClient } from "../../sim/world/client.ts";
import { worldOf } from "../../sim/world/cluster.ts";
import { Host, type HostOptions } from "../../sim/world/host.ts";
import type { Schedule } from "../../sim/shrink/schedule.ts";
import type { Subject } from "../../sim/subject.ts";
import { drinkIn } from "../model/look.ts";

/** Something that happens to a machine. */
export type Happening =
  | { readonly kind: "tell"; readonly drink: string }
  | { readonly kind: "message"; readonly from: string; readonly message: PeerMessage }
  | { readonly kind: "again" }
  | { readonly kind: "restart" }
  /** It starts with this copy of another machine's disk. */
  | { readonly kind: "copy"; readonly from: string; readonly disk: string };

/** A machine after some happenings. */
export interface MachineState {
  /** Equal for machines that will behave alike. */
  readonly key: string;
  /** What it has sent since the last happening. */
  readonly sent: readonly { readonly to: string; readonly message: PeerMessage }[];
  /** The drink that it knows to be chosen. */
  readonly certainOf: string | null;
  /** Whether it may ask again. */
  readonly canAskAgain: boolean;
  /** The content of its disk. */
  readonly disk: string;
}

/** The timers after which a machine asks again. */
const RETRIES = ["backoff", "retransmit"];

/** Plays the happenings from the start of the machine. */
export function playMachine(
  name: string,
  happenings: readonly Happening[],
  schedule: Schedule,
  subject: Subject,
): MachineState {
  const { hosts, hostClass = Host } = worldOf(schedule, subject);
  const timers = new Map<string, { readonly dueMs: number; readonly fire: () => void }>();
  const client = new SimClient(0);
  let nowMs = 0;
  let sent: MachineState["sent"][number][] = [];
  const create = (name: string, initial?: HostOptions["initial"]): Host => {
    const isWatched = initial === undefined;
    const host = new hostClass({
      ...hosts.find((host) => host.name === name)!,
      ...(initial !== undefined && { initial }),
      trueNow: () => nowMs,
      saving: () => host.disk.complete(),
    }, {
      send: (to, message) => void (isWatched && sent.push({ to, message })),
      respond: (_to, response) => {
        const next = client.receive(response, 0);
        if (next !== null) host.push({ kind: "request", from: client.address, request: next.request });
      },
      setTimer: (timer, delayMs, fire) => void (isWatched && timers.set(timer, { dueMs: nowMs + delayMs, fire })),
      cancelTimer: (timer) => void (isWatched && timers.delete(timer)),
      announce: () => {},
      stopped: (error) => {
        throw error;
      },
    });
    return host;
  };
  const host = create(name);
  host.start();
  for (const happening of happenings) {
    sent = [];
    if (happening.kind === "tell") {
      const request = client.call({ type: "compareAndSet", expected: null, value: happening.drink }, 0);
      host.push({ kind: "request", from: client.address, request });
    } else if (happening.kind === "message") host.push({ ...happening, kind: "message" });
    else if (happening.kind === "again") {
      const retry = RETRIES.find((timer) => timers.has(timer))!;
      const { dueMs, fire } = timers.get(retry)!;
      timers.delete(retry);
      nowMs = Math.max(nowMs, dueMs);
      fire();
    } else {
      timers.clear();
      if (happening.kind === "restart") host.crash(false);
      else {
        // The bug looks for a neighbour that is up.
        const { owner } = create(happening.from);
        create(happening.from, decodeState(happening.disk, owner)).start();
        host.wipe();
      }
      host.start();
    }
  }
  const node = host.node!;
  const drink = drinkIn(node.save());
  const canAskAgain = RETRIES.some((timer) => timers.has(timer));
  const disk = host.disk.durable!;
  const { proposer, ...roles } = node.paxos.save();
  // After the accept, the promises no longer matter.
  const asks = proposer.accept === null ? proposer : { ...proposer, promises: [], proposedValue: null };
  return {
    key: JSON.stringify([node.save(), asks, roles, RETRIES.find((timer) => timers.has(timer))]),
    sent,
    certainOf: drink !== null && drink.chosenBy !== null ? drink.value : null,
    canAskAgain,
    disk,
  };
}
