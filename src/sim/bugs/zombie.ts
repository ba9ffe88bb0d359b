// A cluster in which a replaced machine keeps running.
import { EffectLoop } from "../../node/effect_loop.ts";
import { decodeState } from "../../node/node_state.ts";
import type { Input } from "../../node/ports.ts";
import { Host } from "../world/host.ts";
import type { Subject } from "../subject.ts";
import { RESTLESS } from "./bug.ts";

/** Two machines with one name. The old machine was replaced, but still receives and answers messages. It gets no snapshots. */
class HauntedHost extends Host {
  #old: EffectLoop | null = null;

  override wipe(): void {
    const text = this.disk.rotten ? null : this.disk.durable;
    super.wipe();
    if (text === null) return;
    const { outside, options: { nodeClass } } = this;
    const env = { now: () => this.clockMs, random: () => this.random.unit() };
    const node = new nodeClass({ ...this.options, env });
    node.restore(decodeState(text, this.owner));
    const old: EffectLoop = new EffectLoop(node, { save: (_state, done) => done(null) }, {
      send: (to, message) => outside.send(to, message),
      respond: () => {},
      setTimer: () => {},
      cancelTimer: () => {},
      announce: ({ kind }) => kind === "retired" && old.stop(),
      stopped: () => {},
    });
    this.#old = old;
    old.push({ kind: "start" });
  }

  override push(...inputs: Input[]): void {
    super.push(...inputs);
    this.#old?.push(...inputs.filter((input) => input.kind === "message" && input.message.type !== "snapshot"));
  }
}

/** The checkers see only one node, which seems to break promises and go back. */
export const WITH_ZOMBIE: Subject = { ...RESTLESS, hostClass: HauntedHost, tolerates: ["promises", "chain"] };
