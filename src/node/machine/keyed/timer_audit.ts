import type { KeyedNode } from "../runtime_node.ts";
import { DATA_VERSION } from "../../state/chain_state.ts";
import { TIMER_PREFIX } from "../replicated/timer_rows.ts";
import { commandOf } from "./timer_queue.ts";
import { isRecurrenceKey } from "../replicated/recurrences.ts";
import { stepsAhead } from "../replicated/layout.ts";

/** How many characters of timers one step reads. That takes a few milliseconds. */
const STEP_LENGTH = 500_000;
/** The pause between passes while all members have the same file. */
const PAUSE_MS = 30_000;

/**
 * Finds the waiting timers that this node's file cannot run, so that the deploy reports them, and not their due date.
 * It repeats that, because peers with another file go on scheduling theirs.
 *
 * @internal
 */
export class TimerAudit {
  #cursor = TIMER_PREFIX;
  #nextPassAtMs = -Infinity;
  /** The commands that the current pass and the last one have found. */
  #found = new Set<string>();
  #foundLast = new Set<string>();

  constructor(private readonly node: KeyedNode) {}

  get commands(): ReadonlySet<string> {
    return this.#found.union(this.#foundLast);
  }

  /** Call this periodically. */
  advance(isMixed: boolean): void {
    const { env, state: { store, runner: { program }, [DATA_VERSION]: data } } = this.node;
    if (store === null || data.isRestoring || (env.now() < this.#nextPassAtMs && !isMixed)) return;
    const { build, calls } = program;
    const steps = build === undefined ? [] : stepsAhead(data.layout, data.version, build);
    const deploy = { timerVersion: data.version, ...data.layout.deploy };
    let length = 0;
    // An older file will never run a timer again.
    for (const [key, value] of data.hindrance?.kind === "older" ? [] : store.rows.from(this.#cursor)) {
      if (!key.startsWith(TIMER_PREFIX)) break;
      this.#cursor = key;
      if (length >= STEP_LENGTH) return;
      length += key.length + value.length;
      const canRun = calls?.canRunTimer(value, deploy, steps) ?? program.hasCommand?.(commandOf({ value }));
      if (canRun === false && !isRecurrenceKey(key)) this.#found.add(commandOf({ value }));
    }
    this.#nextPassAtMs = env.now() + (this.#found.size === 0 && !isMixed ? PAUSE_MS : 0);
    [this.#foundLast, this.#found, this.#cursor] = [this.#found, new Set(), TIMER_PREFIX];
  }
}
