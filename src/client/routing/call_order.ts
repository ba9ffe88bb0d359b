// Keeps a client's writes in the order of their calls (C22 in safety.md).
//
// A write takes a turn when it is called, behind the open turns of its lanes: its keys, or its connection. It need not
// wait for the outcome of the write before it, because its request names that one, and the nodes enforce the order.
// If they refuse it for that, it is sent again once its predecessor has been. A write that cannot name its predecessor
// waits until that has ended.
import { InFlightMap } from "../../common/in_flight_map.ts";
import type { EarlierUpdate } from "../../store/operations.ts";
import type { Step } from "../../store/steps.ts";
import { within } from "../../system/platform/within.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";

/** Minimum interval between the sessions that are opened only to learn whether requests may name a predecessor. */
const ASK_AGAIN_MS = 1000;
/** Each write is compared with every open prefix. Beyond this many, a deletion takes the place of one of all keys. */
const MAX_PREFIXES = 256;

/** A key, or an object that stands for a connection. */
type Lane = string | object;

/** How far an attempt has come. One that is `preparing` has a slot, and may lack a session. */
type Progress = "idle" | "preparing" | EarlierUpdate;

/** The place of one write in the order. It is open until the write and all earlier turns have ended. */
export class Turn {
  /** While this returns a refusal, the write is not sent. It gets that refusal once it is first. */
  detour: (() => ProposeOutcome | undefined) | undefined;
  /** Set if the write will probably be refused again, so that later ones should wait for its outcome. */
  isStalled = false;
  /** The functions to call when the turn closes. */
  readonly closed: ((turn: Turn) => void)[] = [];
  #earlier = new Set<Turn>();
  readonly #later = new Set<Turn>();
  #progress: Progress = "idle";
  /** The predecessor of the last attempt. An attempt that names it again would be refused again. */
  #lastNamed: EarlierUpdate | undefined;
  #hasEnded = false;
  #wake: (() => void) | undefined;

  constructor(private readonly order: CallOrder, readonly lanes: readonly Lane[] = []) {}

  follow(earlier: Turn | undefined): void {
    if (earlier === undefined || earlier === this) return;
    this.#earlier.add(earlier);
    earlier.#later.add(this);
  }

  /** Returns a new turn just before this one, for a part of this write. */
  insertBefore(): Turn {
    const part = new Turn(this.order);
    for (const earlier of this.#earlier) {
      earlier.#later.delete(this);
      part.follow(earlier);
    }
    this.#earlier = new Set();
    this.follow(part);
    return part;
  }

  get isFollowed(): boolean {
    return this.#later.size > 0;
  }

  /** `first` if nothing is before this write; otherwise the progress of the attempt that it can follow. */
  get ahead(): Progress | "first" {
    if (this.#earlier.size === 0) return "first";
    // A request can name only one predecessor.
    if (this.#earlier.size > 1 || !this.order.takesAfter || this.detour?.() !== undefined) return "idle";
    const earlier = this.#earlier.values().next().value!;
    return earlier.isStalled || earlier.#progress === this.#lastNamed ? "idle" : earlier.#progress;
  }

  /** Waits while `ahead` has this value. Returns `false` if it still has at the deadline. */
  async waitWhile(progress: "idle" | "preparing", untilMs: number): Promise<boolean> {
    const changed = new Promise<boolean>((resolve) => {
      this.#wake = () => this.ahead !== progress && resolve(true);
    });
    this.#wake!();
    const hasChanged = await within(untilMs - performance.now(), changed);
    this.#wake = undefined;
    return hasChanged ?? false;
  }

  /** Records how far the current attempt has come, and which predecessor it has named. */
  report(progress: Progress, named?: EarlierUpdate): void {
    this.#progress = progress;
    this.#lastNamed = named ?? this.#lastNamed;
    for (const later of this.#later) later.#wake?.();
  }

  /** Call this once the write will make no further attempt. */
  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#progress = "idle";
    // Thousands of later writes may have timed out, which is too many for recursion.
    const closing: Turn[] = this.#earlier.size === 0 ? [this] : [];
    for (const turn of closing) {
      for (const notify of turn.closed) notify(turn);
      for (const later of turn.#later) {
        later.#earlier.delete(turn);
        if (later.#hasEnded && later.#earlier.size === 0) closing.push(later);
        else later.#wake?.();
      }
    }
  }
}

/** Hands out the turns of one client. */
export class CallOrder {
  /** Unset for a client that acts for many callers, or that orders its requests itself. */
  isEnabled = true;
  /** Whether a request may name a predecessor. A node that does not know the field would drop the whole datagram. */
  takesAfter = false;
  #askedAtMs = -Infinity;
  /** The last open turn of each lane, and of each deleted prefix. */
  readonly #last = new InFlightMap<Lane, Turn>();
  readonly #lastOfPrefix = new Map<string, Turn>();

  /** Returns whether to open a session for this write, because others wait for it, and the nodes may have changed. */
  shouldAskAgain(turn: Turn | null, nowMs: number): boolean {
    if (this.takesAfter || !turn?.isFollowed || nowMs < this.#askedAtMs + ASK_AGAIN_MS) return false;
    this.#askedAtMs = nowMs;
    return true;
  }

  /** The caller must `end` the turn. */
  take(lanes: readonly Lane[], prefixes: readonly string[] = []): Turn | null {
    if (!this.isEnabled || lanes.length + prefixes.length === 0) return null;
    const turn = new Turn(this, lanes);
    turn.closed.push(this.#forget);
    for (const [prefix, earlier] of this.#lastOfPrefix) {
      const isInside = (lane: Lane): boolean => isKeyIn(prefix, lane);
      if (lanes.some(isInside) || prefixes.some(isInside)) turn.follow(earlier);
    }
    const hasTooMany = prefixes.length > 0 && this.#lastOfPrefix.size >= MAX_PREFIXES;
    for (const prefix of hasTooMany ? [""] : prefixes) this.#takeOver(prefix, turn);
    for (const lane of lanes) {
      turn.follow(this.#last.get(lane));
      this.#last.set(lane, turn);
    }
    return turn;
  }

  /** Takes a turn for the keys that a transaction checks or changes. */
  takeForSteps(steps: readonly Step[]): Turn | null {
    const keys: string[] = [];
    const prefixes: string[] = [];
    for (const step of steps) {
      // The steps are not validated yet.
      if (!("key" in step) || typeof step.key !== "string") continue;
      (step.op === "delete" && step.prefix ? prefixes : keys).push(step.key);
    }
    return this.take(keys, prefixes);
  }

  /** Puts a turn behind all that is open under a prefix. Later writes there need then follow only that turn. */
  #takeOver(prefix: string, turn: Turn): void {
    for (const [inner, earlier] of this.#lastOfPrefix) {
      if (!inner.startsWith(prefix)) continue;
      turn.follow(earlier);
      this.#lastOfPrefix.delete(inner);
    }
    for (const earlier of new Set(this.#last.values())) {
      for (const lane of earlier.lanes) {
        if (!isKeyIn(prefix, lane)) continue;
        turn.follow(this.#last.get(lane));
        this.#last.delete(lane);
      }
    }
    this.#lastOfPrefix.set(prefix, turn);
  }

  readonly #forget = (turn: Turn): void => {
    for (const lane of turn.lanes) if (this.#last.get(lane) === turn) this.#last.delete(lane);
    for (const [prefix, last] of this.#lastOfPrefix) if (last === turn) this.#lastOfPrefix.delete(prefix);
  };
}

function isKeyIn(prefix: string, lane: Lane): boolean {
  return typeof lane === "string" && lane.startsWith(prefix);
}
