import type { ReplicatedValue } from "../replicated_value.ts";
import { EffectLoop } from "../effect_loop.ts";
import { LINKS_CHANGED } from "../replication/links.ts";
import type { TimerName } from "../outbox.ts";
import type { Input, Outside, Store } from "../ports.ts";
import { FlowControl, type FlowHost } from "./flow_control.ts";

const REVIEW_MS = 50;

/**
 * These timers would preempt a message or request it again. Each is postponed while a stream of the given kind is in
 * transit.
 */
const WAITS_FOR: ReadonlyMap<string, "proposal" | "slice"> = new Map<TimerName, "proposal" | "slice">([
  ["backoff", "proposal"],
  ["election", "proposal"],
  ["forward", "proposal"],
  ["takeover", "proposal"],
  ["fetch", "slice"],
]);

interface FlowOptions extends Pick<FlowHost, "sizeOf" | "report"> {
  readonly flowClass?: typeof FlowControl;
}

/** An effect loop whose messages pass through flow control. */
export class FlowLoop extends EffectLoop {
  readonly #flow: FlowControl;
  #isTimerSet = false;

  constructor(
    node: ReplicatedValue,
    store: Store,
    outside: Outside,
    { flowClass = FlowControl, ...options }: FlowOptions,
  ) {
    const flow = new flowClass(node, {
      ...options,
      send: (to, message) => outside.send(to, message),
      drop: (reason) => outside.announce({ kind: "dropped", reason }),
    });
    node.links = flow;
    node.replication.proposals.mayPropose = (update, bytes) => flow.mayPropose(update, bytes);
    const setTimer: Outside["setTimer"] = (name, delayMs, fire) => {
      const kind = WAITS_FOR.get(name);
      if (kind === undefined) return outside.setTimer(name, delayMs, fire);
      let firstInstance: number | undefined;
      const fireOrWait = (): void => {
        // A series of proposals must not hold a timer back for ever.
        if ((firstInstance ??= node.instanceNumber) !== node.instanceNumber || !flow.isInTransit(kind)) return fire();
        outside.setTimer(name, Math.max(delayMs, node.resendMs), fireOrWait);
      };
      outside.setTimer(name, delayMs, fireOrWait);
    };
    const save: Store["save"] = (state, done) =>
      store.save(state, (error) => {
        done(error);
        this.#afterStep();
      });
    super(node, { save }, { ...outside, setTimer, send: (to, message) => flow.send(to, message) });
    this.#flow = flow;
  }

  override push(...inputs: Input[]): void {
    if (this.stopped) return;
    const pass = (input: Input) => input.kind === "message" ? this.#flow.receive(input.from, input.message) : input;
    super.push(...inputs.map(pass).filter((input) => input !== null));
    this.#afterStep();
  }

  override stop(): void {
    super.stop();
    this.outside.cancelTimer(LINKS_CHANGED);
  }

  #afterStep(): void {
    if (this.stopped || this.#isTimerSet || !this.#flow.isActive) return;
    this.#isTimerSet = true;
    this.outside.setTimer(LINKS_CHANGED, REVIEW_MS, () => {
      this.#isTimerSet = false;
      this.#flow.review();
      this.push({ kind: "timer", name: LINKS_CHANGED });
    });
  }
}
