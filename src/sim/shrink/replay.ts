import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import type { SessionTag } from "../../store/operations.ts";
import type { Checker, Running } from "../checkers/checker.ts";
import { claimsIn, isOfWorker } from "../storms/action_workers.ts";
import { LIVENESS_CLIENTS, LivenessPhase } from "../storms/liveness.ts";
import type { Subject } from "../storms/subject.ts";
import { worldOf } from "../world/cluster.ts";
import type { Datagram } from "../world/datagram.ts";
import type { Scheduler, Violation } from "../world/events.ts";
import { getOrInsert } from "../world/get_or_insert.ts";
import { World } from "../world/world.ts";
import { type Act, type Letter, letterOf, type Schedule, type ScheduledEvent } from "./schedule.ts";

interface Sent {
  readonly number: number;
  readonly letter: Letter;
}

/** Plays a schedule. Events that are not possible are skipped, because the cluster may differ from the recorded one. */
export class Replay implements Scheduler {
  /** The world of the replay. */
  readonly world: World;
  /** The datagrams that the last event has sent. */
  sent: Letter[] = [];
  #channels = new Map<string, Sent[]>();
  readonly #workers = new WorkerRequests();
  #currentEventId = 0;
  #liveness: LivenessPhase | null = null;

  /** Starts the hosts. */
  constructor(readonly schedule: Schedule, readonly subject: Subject) {
    const options = worldOf(schedule, subject);
    this.world = new World({
      ...options,
      checkers: [...options.checkers, this.#workers],
      clients: schedule.clients + LIVENESS_CLIENTS,
      scheduler: this,
      shortcuts: new Set(schedule.shortcuts),
    });
    this.world.start();
  }

  /** Applies an event. Returns it as it happened; `null` if it was not possible. */
  step({ id, atMs, act }: ScheduledEvent): ScheduledEvent | null {
    this.#currentEventId = id;
    this.sent = [];
    const happened = act.kind === "deliver" ? this.#deliver(act, atMs) : this.#apply(act, atMs);
    return happened === null ? null : { id, atMs: this.world.nowMs, act: happened };
  }

  /**
   * The datagrams that no event has delivered so far, in the order in which they were sent.
   *
   * @internal
   */
  get undelivered(): Letter[] {
    return [...this.#channels.values()].flat().sort((a, b) => a.number - b.number).map(({ letter }) => letter);
  }

  /** Runs the final liveness or linearizability check, if the schedule asks for one. */
  finish(): Violation | null {
    const { world, schedule } = this;
    if (world.violation === null && schedule.judge === "liveness") {
      world.nowMs = Math.max(world.nowMs, schedule.calmFromMs);
      this.#liveness = new LivenessPhase(world, this.subject);
      this.#liveness.run();
    }
    if (world.violation === null && schedule.judge === "linearizability") world.checkHistory();
    return world.violation;
  }

  /** Records a datagram. Only the schedule delivers it. */
  datagram(datagram: Datagram): void {
    if (this.#liveness !== null) return this.#liveness.datagram(datagram);
    const letter = letterOf(datagram, this.#currentEventId);
    this.sent.push(letter);
    getOrInsert(this.#channels, channelOf(letter), () => []).push({ number: datagram.id, letter });
  }

  /** Timers fire only when the schedule says so. */
  timer(node: string, name: string, dueMs: number, ticket: number): void {
    this.#liveness?.timer(node, name, dueMs, ticket);
  }

  /** Saves finish only when the schedule says so. */
  saving(node: string): void {
    this.#liveness?.saving(node);
  }

  #deliver(act: Extract<Act, { kind: "deliver" }>, atMs: number): Act | null {
    const waiting = this.#channels.get(channelOf(act.letter)) ?? [];
    const index = bestMatch(waiting, act.letter);
    const sent = waiting[index];
    if (sent === undefined) return null;
    waiting.splice(index, 1);
    if (act.again) this.#duplicate(sent, atMs);
    this.world.step({ kind: "deliver", datagram: sent.number }, atMs);
    return { ...act, letter: sent.letter };
  }

  /** Duplicates a datagram for a later delivery. The copy keeps the original's `sentBy`. */
  #duplicate({ number, letter }: Sent, atMs: number): void {
    const before = this.#currentEventId;
    this.#currentEventId = letter.sentBy;
    this.world.step({ kind: "duplicate", datagram: number }, atMs);
    this.#currentEventId = before;
    this.sent = [];
  }

  #apply(act: Exclude<Act, { kind: "deliver" }>, atMs: number): Act | null {
    if (act.kind === "request") act = { ...act, request: this.#workers.adapt(act.request) };
    // No timer fires early.
    const dueMs = act.kind === "timer" ? this.world.timers(act.node).get(act.name)?.dueMs ?? 0 : 0;
    return this.world.step(act, Math.max(atMs, dueMs)) ? act : null;
  }
}

function channelOf({ from, to, type }: Letter): string {
  return `${from}>${to} ${type}`;
}

/** Prefer the datagram with this text, then one from the same event, then the latest one of its type. */
function bestMatch(waiting: readonly Sent[], { text, sentBy }: Letter): number {
  const same = waiting.findIndex(({ letter }) => letter.text === text);
  if (same >= 0) return same;
  const cause = waiting.findIndex(({ letter }) => letter.sentBy === sentBy);
  return cause >= 0 ? cause : waiting.length - 1;
}

/** The result of a replay. */
interface ReplayResult {
  /** The broken rule, if any. */
  readonly violation: Violation | null;
  /** The schedule as it was played, up to the violation. */
  readonly schedule: Schedule;
  /** The number of events, including those of a liveness phase. */
  readonly events: number;
}

/** Plays a schedule to its end. */
export function replay(schedule: Schedule, subject: Subject): ReplayResult {
  const run = new Replay(schedule, subject);
  const events: ScheduledEvent[] = [];
  for (const event of schedule.events) {
    if (run.world.violation !== null) break;
    const happened = run.step(event);
    if (happened !== null) events.push(happened);
  }
  const violation = run.finish();
  return { violation, schedule: { ...schedule, events }, events: run.world.events };
}

/**
 * Gives the recorded requests of workers and of `BatchWorkload` the claims, sessions and tokens of a replay, which any
 * removed event may change.
 */
class WorkerRequests implements Checker {
  #newestInstance = 0;
  readonly #claims = new Map<string, string>();
  readonly #adapted = new Map<string, ClientRequest>();
  /** The adapted tag of each session, for the requests that name it as their predecessor. */
  readonly #tags = new Map<string, SessionTag>();

  moment(hosts: Iterable<Running>): null {
    for (const { node } of hosts) this.#newestInstance = Math.max(this.#newestInstance, node?.instanceNumber ?? 0);
    return null;
  }

  answered(response: ClientResponse): null {
    for (const { label, claim } of claimsIn(response) ?? []) this.#claims.set(label, claim);
    return null;
  }

  adapt(request: ClientRequest): ClientRequest {
    if (request.operation === "get" && request.atLeast !== undefined) {
      return { ...request, atLeast: Math.min(request.atLeast, Math.max(this.#newestInstance - 1, 0)) };
    }
    if (request.operation !== "propose" || !(isOfWorker(request) || request.update.batch)) return request;
    const { requestId, update: { value, session: [openedAt, ...rest] } } = request;
    const claims = (requestId.split("/")[1] ?? "").split(",").map((label) => this.#claims.get(label) ?? "none");
    let used = 0;
    const update = {
      ...request.update,
      value: value!.replace(/(?<="claims?":\[?")[^"]*/g, (text) => claims[used++] ?? text)
        .replace(/(?<=^\["\.timers\.cancel",\{"id":")[^"]*/, claims[0]!.split(".")[0]!),
      session: [Math.min(openedAt, this.#newestInstance || openedAt), ...rest] as const,
    };
    const { after } = request;
    const order = after && { after: { ...after, session: this.#tags.get(after.session[1]) ?? after.session } };
    getOrInsert(this.#tags, update.session[1], () => update.session);
    return getOrInsert(this.#adapted, requestId, () => ({ ...request, update, ...order }));
  }
}
