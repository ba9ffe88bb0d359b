// A cluster in which a replaced host keeps running.
import { EffectLoop } from "../../node/effect_loop.ts";
import { decodeState } from "../../node/node_state.ts";
import type { Input } from "../../node/ports.ts";
import { Host } from "../world/host.ts";
import type { Subject } from "../subject.ts";
import { WITH_CHURN } from "./bug.ts";

/** After a wipe, the old node keeps answering messages beside its replacement. It receives no snapshots. */
class ZombieHost extends Host {
  #zombie: EffectLoop | null = null;

  override wipe(): void {
    const text = this.disk.rotten ? null : this.disk.durable;
    super.wipe();
    if (text === null) return;
    const { outside, options: { nodeClass } } = this;
    const env = { now: () => this.clockMs, random: () => this.random.unit() };
    const node = new nodeClass({ ...this.options, env });
    node.restore(decodeState(text, this.owner));
    const zombie: EffectLoop = new EffectLoop(node, { save: (_state, done) => done(null) }, {
      send: (to, message) => outside.send(to, message),
      respond: () => {},
      setTimer: () => {},
      cancelTimer: () => {},
      announce: ({ kind }) => kind === "retired" && zombie.stop(),
      stopped: () => {},
    });
    this.#zombie = zombie;
    zombie.push({ kind: "start" });
  }

  override push(...inputs: Input[]): void {
    const forZombie = inputs.filter((input) => input.kind === "message" && input.message.type !== "snapshot");
    // Two hosts race. If the zombie always answered last, its heartbeat would always hide the replacement's.
    const isZombieFirst = this.#zombie !== null && forZombie.length > 0 && this.random.chance(0.5);
    if (isZombieFirst) this.#zombie?.push(...forZombie);
    super.push(...inputs);
    if (!isZombieFirst) this.#zombie?.push(...forZombie);
  }
}

/** The checkers see a zombie and its replacement as one node, which appears to break promises and roll back. */
export const WITH_ZOMBIE: Subject = { ...WITH_CHURN, hostClass: ZombieHost, tolerates: ["promises", "chain"] };
