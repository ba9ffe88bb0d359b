import type { Hello } from "../../protocol/messages.ts";
import type { Entry, Update } from "../../state/entry.ts";
import type { Context } from "../context.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import { Growth } from "./growth.ts";
import { type Lack, standInFor } from "./stand_in.ts";

/**
 * The key of a node's `Room`.
 *
 * @internal
 */
export const ROOM: unique symbol = Symbol("room");

/** The ceiling of a host that knows none of its limits. */
const UNLIMITED = 2 ** 40;

/** The following are in units of `sizes.segment`. A node measures and reports again once the store has changed by this much. */
const REPORT_STEP = 2;
/** A peer whose last report is this far behind is down or lagging, so the quorum does not consist of it. */
const MAX_LAG = 20;
/** Room above the ceiling for locks, leases and records such as those of `elect`. */
const RESERVE = 0.25;

/** The largest growth that may use the reserve. */
const SMALL_WEIGHT = 2000;
/** No update adds more weight per byte of its JSON. */
const MAX_WEIGHT_PER_BYTE = 5;

type Report = NonNullable<Hello["room"]>;

/**
 * Refuses growth that no quorum has room for.
 *
 * Each member reports a ceiling: the weight up to which its host can hold the store. Unlike free space, a ceiling stays true while writes
 * go on, and a proposer knows the exact weight before its entry. So a burst cannot outrun the reports, and a deletion makes room at once.
 *
 * @internal
 */
export class Room {
  #own: Report | null = null;
  /** Forwarding recognizes an update by its identity. */
  readonly #standIns = new WeakMap<Update, Update>();

  constructor(private readonly node: Context, private readonly heartbeats: Heartbeats) {}

  tell(): Pick<Hello, "room"> {
    return this.#own === null ? {} : { room: this.#own };
  }

  /** Asks the host. Call it at startup and periodically. */
  measure(): void {
    const { options, state: { contents }, sizes } = this.node;
    if (options.measureRoom === undefined) return;
    const [weight, before] = [contents?.weight ?? 0, this.#own];
    const { resource, spareWeight } = options.measureRoom();
    // The ceiling does not fall through the present weight, so that the reserve above it remains.
    const lowest = Math.min(before?.ceiling ?? weight, weight);
    const ceiling = Math.floor(Math.min(Math.max(weight + spareWeight, lowest), UNLIMITED));
    this.#own = { resource, ceiling, weight };
    if (before === null) return;
    const hasMoved = Math.abs(weight - before.weight) >= REPORT_STEP * sizes.segment;
    if (hasMoved || ceiling > weight !== before.ceiling > before.weight) this.heartbeats.renew();
  }

  /** Call this when the store may have changed. */
  review(): void {
    const { state: { contents }, sizes } = this.node;
    if (this.#own === null || contents === null) return;
    if (Math.abs(contents.weight - this.#own.weight) >= REPORT_STEP * sizes.segment) this.measure();
  }

  /** Returns the members that keep the store from growing by this weight; none if a quorum has room. */
  lacksFor(growth: number): Lack[] {
    const { name: self, state: { contents, members }, sizes } = this.node;
    if (contents === null || this.#own === null) return [];
    const { weight } = contents;
    const lacks: Lack[] = [];
    let roomy = 0;
    for (const name of members.names) {
      const hello = name === self ? this.tell() : this.heartbeats.of(name);
      if (hello === null) continue;
      // A node of 0.4 would tell its client that the stand-in's condition has failed.
      if (hello.room === undefined) return [];
      if (weight + growth > hello.room.ceiling) lacks.push({ name, resource: hello.room.resource });
      else if (weight - hello.room.weight <= MAX_LAG * sizes.segment) roomy++;
    }
    return roomy >= members.quorumSize ? [] : lacks;
  }

  /** Replaces the updates that do not fit with stand-ins. */
  screen(entry: Entry | null): Entry | null {
    const { state: { contents }, proposals, sizes } = this.node;
    if (entry?.updates === undefined) return entry;
    const near = this.lacksFor(MAX_WEIGHT_PER_BYTE * proposals.bytes);
    if (near.length === 0) return entry;
    const scales = new Set(near.map(({ resource }) => resource !== "disk"));
    const growths = [...scales].map((isMemory) => new Growth(contents!, isMemory));
    let added = 0;
    const updates = entry.updates.map((update) => {
      const { weight, addsKeys } = growths.map((growth) => growth.of(update)).sort((a, b) => b.weight - a.weight)[0]!;
      if (weight <= 0) return update;
      const reserve = weight <= SMALL_WEIGHT && !addsKeys ? RESERVE * sizes.segment : 0;
      const lacks = this.lacksFor(added + weight - reserve);
      if (lacks.length > 0) return this.#standInFor(update, lacks);
      added += weight;
      return update;
    });
    return { ...entry, updates };
  }

  #standInFor(update: Update, lacks: readonly Lack[]): Update {
    if (!this.#standIns.has(update)) this.#standIns.set(update, standInFor(update, lacks));
    return this.#standIns.get(update)!;
  }
}
