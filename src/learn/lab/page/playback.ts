/// <reference lib="dom" />
import type { Moment } from "../model/moment.ts";
import type { Run } from "../model/run.ts";
import type { Visibility } from "../model/visibility.ts";
import type { Player } from "./player.ts";
import { isVisible } from "./drawing/stage.ts";

/** Maximum number of invisible events skipped by one step. */
const MAX_SKIPPED = 200;

/** Lets a run continue automatically while it is playing. */
export class Playback {
  /** The visible moment. */
  index: number;
  isPlaying = false;
  #round = 0;

  /** `shown` is called after each moment. */
  constructor(public run: Run, readonly player: Player, public visibility: Visibility, readonly shown: () => void) {
    this.index = run.last.index;
  }

  get moment(): Moment {
    return this.run.moments[this.index]!;
  }

  async play(): Promise<void> {
    const round = ++this.#round;
    this.isPlaying = true;
    while (round === this.#round && this.isPlaying) {
      // The run is idle, so stop here. `isPlaying` stays set until the user's next action.
      if (this.index === this.run.last.index && this.run.isIdle) return;
      if (!await this.step()) break;
      // Yield to the browser now and then, so that the page responds during a long series of invisible events.
      if (this.index % 50 === 0) await new Promise((resolve) => setTimeout(resolve));
    }
    if (round === this.#round) this.stop();
  }

  stop(): void {
    this.isPlaying = false;
    this.#round++;
    this.player.skip();
  }

  /** Shows the next visible moment; resolves with `false` if there is none. */
  async stepSeen(): Promise<boolean> {
    for (let count = 0; count < MAX_SKIPPED; count++) {
      const { moment: before, run } = this;
      const next = run.moments[before.index + 1] ?? (run.isIdle ? null : run.next());
      if (next === null) return false;
      if (isVisible(next, before, this.visibility)) return await this.step();
      this.index = next.index;
    }
    return true;
  }

  /** Shows the next moment; resolves with `false` if there is none or something else is shown by then. */
  async step(): Promise<boolean> {
    const before = this.moment;
    const run = this.run;
    const next = run.moments[this.index + 1] ?? run.next();
    if (next === null) return false;
    const isDone = await this.player.play([before, next], this.visibility);
    if (run !== this.run || this.moment !== before) return false;
    this.index = next.index;
    this.shown();
    return isDone;
  }
}
