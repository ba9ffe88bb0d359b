import type { CommandPlace } from "../../../store/state_machine.ts";

/** The keys from `start` up to just before `end`. */
export interface KeyRange {
  start: string;
  end: string;
}

/**
 * What one run of a query has read. Keys and ranges count even if they were empty, because a new item there changes the
 * answer too.
 *
 * @internal
 */
export class ReadSet {
  readonly keys: Set<string> = new Set();
  readonly ranges: KeyRange[] = [];
  hasReadTime = false;

  /** Returns a copy of the place that records a read of its time. */
  observe(place: CommandPlace): CommandPlace {
    const get = (): number => {
      this.hasReadTime = true;
      return place.now;
    };
    return Object.defineProperty({ ...place }, "now", { get });
  }
}
