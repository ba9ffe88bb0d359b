import type { Log } from "./contender.ts";
import type { ClassifierOptions } from "./run_classifier.ts";

export interface JobOptions extends ClassifierOptions {
  readonly ttlMs: number;
  /** Interval between lease renewals. */
  readonly renewMs: number;
  /** Time limit for starting the command, and again for recording its result. */
  readonly waitMs: number;
  /** Whether `waitMs` is only a default, which stretches until a silent holder's longer ttl has passed. */
  readonly stretchesWait?: boolean;
  readonly name: string;
  /** The same on all hosts of a job, and different for other jobs. Only its fingerprint is stored. */
  readonly identity: string;
  /** What to type if another job uses the same key. */
  readonly keyAdvice: string;
  /** Random ID by which this process recognizes its own writes. */
  readonly token: string;
  /** The command line that deletes the key, for error messages. */
  readonly deleteCommand: string;
  /** Names the configuration in use, for error messages. */
  readonly configHint: string;
  readonly log: Log;
}
