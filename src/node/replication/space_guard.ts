import type { Hello } from "../../protocol/messages.ts";
import type { StoreUsage } from "../../protocol/status_reports.ts";
import type { Selection } from "../../machine/run/machine_runtime.ts";
import { rejectionOf } from "../../store/predecessors.ts";
import { isInvocation, stepsOf, type Update } from "../../store/operations.ts";
import type { Refusal } from "../../store/refusals.ts";
import { COMMAND_RESERVE_BYTES, MAX_MACHINE_RESULT_BYTES } from "../../store/limits.ts";
import { updateBytes } from "../../store/sizes.ts";
import type { Context } from "../context.ts";
import type { Heartbeats } from "../membership/heartbeats.ts";
import { Growth } from "./growth.ts";

/** The timer input by which a host asks for a measurement. */
export const SPACE_CHANGED = "space";

/** The ceiling of a host that knows none of its limits. */
const UNLIMITED = 2 ** 40;

/**
 * The following are in units of `sizes.segment`. A node measures and reports again once the store has changed by this
 * much.
 */
const REPORT_STEP = 2;
/** A peer whose last report is this far behind is down or lagging, so the quorum does not consist of it. */
const MAX_LAG = 20;
/** While writes are refused, this much is still available for locks, leases and records such as those of `elect`. */
const RESERVE = 0.25;

/** The largest write that may use the reserve. */
const SMALL_WEIGHT = 2000;
/** A small record may grow by this much even without a reserve, so that a counter in it can gain a digit. */
const SLIGHT_GROWTH = 16;
/** An update up to this size needs no free working space on disk, because the reserve file covers it. */
const SMALL_UPDATE_BYTES = 16_000;
/** No update adds more weight per byte of its JSON. */
const MAX_WEIGHT_PER_BYTE = 5;

/** A member that is short of a resource. */
export type LowResource = Readonly<{ name: string; resource: string }>;

/** Says which nodes are short of what. */
export function describeLowResources(low: readonly LowResource[]): string {
  return Array.from(Map.groupBy(low, ({ resource }) => resource), ([resource, group]) => {
    const names = group.map(({ name }) => name).join(", ");
    const who = group.length === 1 ? `node ${names} is` : `nodes ${names} are`;
    return `${who} short of ${resource === "disk" ? "disk space" : resource}`;
  }).join(" and ");
}

function refusalFor(low: readonly LowResource[]): Refusal {
  return { code: "shortage", text: describeLowResources(low), data: JSON.stringify(low) };
}

type Report = NonNullable<Hello["space"]>;

/**
 * Refuses writes that no quorum has space for.
 *
 * Each member reports a ceiling: the weight up to which its host can hold the store. Unlike free space, a ceiling stays
 * true while writes go on, and a proposer knows the exact weight before its entry. So a burst cannot outrun the
 * reports, and a deletion frees space at once.
 *
 * @internal
 */
export class SpaceGuard {
  #own: Report | null = null;
  /**
   * The weight in the last immediate report. Comparing with the last measurement instead would miss growth in small
   * steps.
   */
  #sentWeight = 0;
  /**
   * The store's weight when the reserve was first used. Ceilings cannot serve, because a member may already be far past
   * its own.
   */
  #reserveFrom = Infinity;
  /** The size up to which commands may grow existing keys while space is low. */
  #commandLimit = Infinity;
  /**
   * The size up to which the long results of commands may grow while space is low. The longest fits, even if escapes
   * double it.
   */
  #resultLimit = Infinity;

  constructor(private readonly node: Context, private readonly heartbeats: Heartbeats) {}

  /** Returns the heartbeat field. */
  heartbeatFields(): Pick<Hello, "space"> {
    return this.#own === null ? {} : { space: this.#own };
  }

  /** Measures the host's free space, and reports a large change to the peers. Call it at startup and periodically. */
  measure(): void {
    const { options, state: { contents }, sizes } = this.node;
    if (options.measureSpace === undefined) return;
    const weight = contents.weight;
    const before = this.#own;
    const { resource, spareWeight, entryBytes } = options.measureSpace();
    const ceiling = Math.floor(Math.min(Math.max(weight + spareWeight, 0), UNLIMITED));
    this.#own = { resource, ceiling, weight, ...(entryBytes !== undefined && { entryBytes }) };
    if (this.lowResourcesFor(SMALL_WEIGHT).length === 0) {
      this.#reserveFrom = this.#commandLimit = this.#resultLimit = Infinity;
    }
    if (before === null) return void (this.#sentWeight = weight);
    const hasMoved = Math.abs(weight - this.#sentWeight) >= REPORT_STEP * sizes.segment;
    if (hasMoved) this.#sentWeight = weight;
    const hasCrossed = ceiling > weight !== before.ceiling > before.weight;
    if (hasMoved || hasCrossed || entryBytes !== before.entryBytes) this.heartbeats.renew();
  }

  /** Call this when the store may have changed. */
  review(): void {
    const { state: { contents }, sizes } = this.node;
    if (this.#own === null) return;
    if (Math.abs(contents.weight - this.#own.weight) >= REPORT_STEP * sizes.segment) this.measure();
  }

  /**
   * Returns the members that have no space for this growth in weight, or for an entry of this size. It is empty if a
   * quorum has space.
   */
  lowResourcesFor(growth: number, entryBytes = 0): LowResource[] {
    const { name: self, state: { contents, members }, sizes } = this.node;
    if (this.#own === null) return [];
    const { weight } = contents;
    const low: LowResource[] = [];
    let withSpace = 0;
    for (const name of members.names) {
      const hello: Partial<Hello> | null = name === self ? { space: this.#own } : this.heartbeats.of(name);
      const isFirst = hello?.stampMs !== undefined && hello.echoMs === undefined;
      if (hello === null || isFirst) continue;
      // A host that does not measure its free space has no known limit.
      if (hello.space === undefined) return [];
      if (growth > 0 && weight + growth > hello.space.ceiling) low.push({ name, resource: hello.space.resource });
      else if (entryBytes > (hello.space.entryBytes ?? Infinity)) low.push({ name, resource: "disk" });
      else if (weight - hello.space.weight <= MAX_LAG * sizes.segment) withSpace++;
    }
    return withSpace >= members.quorumSize ? [] : low;
  }

  /** Returns the largest growth that `lowResourcesFor` accepts, for the status. It is absent if there is no limit. */
  usage(): Pick<StoreUsage, "room"> {
    const { name: self, state: { contents, members } } = this.node;
    const rooms = members.names.flatMap((name) => {
      const space = name === self ? this.#own : this.heartbeats.of(name)?.space;
      return space ? [{ weight: Math.max(space.ceiling - contents.weight, 0), name, resource: space.resource }] : [];
    });
    const room = rooms.sort((a, b) => a.weight - b.weight).find(({ weight }) =>
      this.lowResourcesFor(weight + 1).length
    );
    return room ? { room } : {};
  }

  /**
   * Replaces the updates that do not fit with rejections. Only running a call shows its growth, so the selection has a
   * limit for those.
   */
  select(updates: readonly Update[], maxBytes: number): Selection {
    const { state: { contents, hasMachine }, replication: { proposals: { bytes } } } = this.node;
    const near = this.lowResourcesFor(MAX_WEIGHT_PER_BYTE * Math.max(bytes, 1), bytes);
    const refusalToSave = this.#refusalToSave;
    if (near.length === 0) return { items: updates, maxBytes, spaceLimit: null, refusalToSave };
    const items = this.#screen(updates, near);
    const low = hasMachine ? this.lowResourcesFor(1) : [];
    if (low.length === 0) return { items, maxBytes, spaceLimit: null, refusalToSave };
    this.#commandLimit = Math.min(this.#commandLimit, contents.rows.bytes + COMMAND_RESERVE_BYTES);
    this.#resultLimit = Math.min(this.#resultLimit, contents.leases.bytes + 3 * MAX_MACHINE_RESULT_BYTES);
    const spaceLimit = { refusal: refusalFor(low), maxBytes: this.#commandLimit, maxLeaseBytes: this.#resultLimit };
    return { items, maxBytes, spaceLimit, refusalToSave };
  }

  #screen(updates: readonly Update[], near: readonly LowResource[]): Selection["items"] {
    const scales = new Set(near.map(({ resource }) => resource !== "disk"));
    const growths = [...scales].map((isMemory) => new Growth(this.node.state.contents, isMemory));
    let added = 0;
    let saved = 0;
    return updates.map((update) => {
      const { weight, wholeWeight, addsKeys } = growths.map((growth) => growth.of(update)).sort((a, b) =>
        b.weight - a.weight
      )[0]!;
      const bytes = largeBytes(update);
      const low = this.lowResourcesFor(weight > 0 ? added + weight : 0, bytes > 0 ? saved + bytes : 0);
      const isSmall = bytes === 0 && wholeWeight <= SMALL_WEIGHT && !addsKeys;
      const fits = low.length === 0 || (isSmall && (weight <= SLIGHT_GROWTH || this.#fitsReserve(added + weight)));
      if (!fits) return rejectionOf(update, refusalFor(low));
      added += Math.max(weight, 0);
      saved += bytes;
      return update;
    });
  }

  readonly #refusalToSave = (bytes: number): Refusal | null => {
    const low = bytes > SMALL_UPDATE_BYTES ? this.lowResourcesFor(0, bytes) : [];
    return low.length === 0 ? null : refusalFor(low);
  };

  #fitsReserve(growth: number): boolean {
    const { weight } = this.node.state.contents;
    this.#reserveFrom = Math.min(this.#reserveFrom, weight);
    return weight + growth <= this.#reserveFrom + RESERVE * this.node.sizes.segment;
  }
}

/** Returns the size of an update that needs working space; 0 if it is small or writes no value. */
function largeBytes(update: Update): number {
  const writes = isInvocation(update) || stepsOf(update).some(({ op }) => op === "set");
  const bytes = writes ? updateBytes(update) : 0;
  return bytes > SMALL_UPDATE_BYTES ? bytes : 0;
}
