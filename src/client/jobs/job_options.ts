import type { ContenderOptions } from "./contender.ts";
import type { ClassifierOptions } from "./run_classifier.ts";

export interface JobOptions extends ContenderOptions, ClassifierOptions {
  /**
   * Whether `waitMs` is only the default. If so, the command may still start after it, once a dead holder's longer ttl
   * has passed.
   */
  readonly stretchesWait?: boolean;
  readonly name: string;
  /** The same on all hosts of a job, and different for other jobs. Only its fingerprint is stored. */
  readonly identity: string;
  /**
   * The identity that this job would have without `--job`. A host that was started without that option publishes this
   * one.
   */
  readonly unlabelled?: string;
  /** Random ID by which this process recognizes its own writes. */
  readonly token: string;
}
