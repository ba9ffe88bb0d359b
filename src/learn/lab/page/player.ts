/// <reference lib="dom" />
import { disagreement } from "../model/actions.ts";
import type { Moment } from "../model/moment.ts";
import type { Visibility } from "../model/visibility.ts";
import { isVisible, type Stage } from "./drawing/stage.ts";

/** How long a message travels on the screen. */
const FLIGHT_MS = 900;
/** How long an event stays on the screen. */
const ACT_MS = 500;
/** The pause after a new majority. */
const CHOSEN_MS = 900;
/** The pause when the nodes begin to disagree. */
const UNEQUAL_MS = 1300;
/** How many real milliseconds a virtual one takes while only the lease of a master is visible. */
const LEASE_PACE = 12;
/** The longest pause for invisible events. */
const MAX_WAIT_MS = 400;
/** Without a master, invisible events cause a pause only if they take more virtual time than this. */
const LONG_MS = 40;

/** Plays moments on a stage, one message at a time. */
export class Player {
  /** The speed; 1 is normal. */
  pace = 1;
  /** Called when a moment appears, so that words can change with the picture. */
  shown: (moment: Moment) => void = () => {};
  #abort = new AbortController();

  constructor(readonly stage: Stage) {}

  skip(): void {
    this.#abort.abort();
  }

  /** Abandons the playback, which then shows nothing more. */
  cancel(): void {
    this.skip();
    this.#abort = new AbortController();
  }

  /**
   * Plays all moments after the first one. Resolves at the end, with `false` if it was cancelled or another has begun.
   */
  async play(moments: readonly Moment[], visibility: Visibility): Promise<boolean> {
    this.cancel();
    const abort = this.#abort;
    this.stage.rewind(null);
    if (moments.length > 0) this.stage.update(moments[0]!, visibility);
    const show = (moment: Moment) => abort === this.#abort && this.#show(moment, visibility);
    for (let index = 1; index < moments.length && !abort.signal.aborted; index++) {
      await this.#step(moments[index]!, moments[index - 1]!, visibility, abort.signal, show);
    }
    if (abort !== this.#abort) return false;
    if (moments.length > 0) this.#show(moments.at(-1)!, visibility);
    return true;
  }

  #show(moment: Moment, visibility: Visibility): void {
    this.stage.update(moment, visibility);
    this.shown(moment);
  }

  async #step(
    moment: Moment,
    before: Moment,
    visibility: Visibility,
    signal: AbortSignal,
    show: (moment: Moment) => void,
  ): Promise<void> {
    const isSlow = !matchMedia("(prefers-reduced-motion: reduce)").matches;
    if (isVisible(moment, before, visibility)) {
      const isMessage = moment.flight !== null;
      if (isMessage && isSlow) await this.stage.fly(moment, FLIGHT_MS / this.pace, signal);
      show(moment);
      await pause((isMessage && isSlow ? 150 : ACT_MS) / this.pace, signal);
    } else {
      const hasMaster = [...moment.nodes.values()].some(({ lease }) => lease !== null);
      const forMs = moment.atMs - before.atMs;
      if (hasMaster || forMs > LONG_MS) await pause(Math.min(forMs * LEASE_PACE, MAX_WAIT_MS) / this.pace, signal);
      show(moment);
    }
    if (moment.majorities !== before.majorities) await pause(CHOSEN_MS / this.pace, signal);
    if (disagreement(moment) !== null && disagreement(before) === null) await pause(UNEQUAL_MS / this.pace, signal);
  }
}

/** Waits, unless the playback is being skipped. */
function pause(ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted || ms <= 0) return Promise.resolve();
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    signal.addEventListener("abort", () => {
      clearTimeout(timer);
      resolve();
    });
  });
}
