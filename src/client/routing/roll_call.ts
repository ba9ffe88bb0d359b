import { noAnswer } from "../transport/answers.ts";
import type { CallTimers } from "../transport/call_timers.ts";

/** A node without a quorum leaves a read unanswered, like one that is down. Asking for its status tells them apart. */
export class RollCall {
  /** Slow reads share one round of status requests. */
  #round = { untilMs: -Infinity, present: new Set<string>(), asked: new Set<string>() };

  constructor(
    private readonly timers: CallTimers,
    private readonly answers: (node: string, timeoutMs: number) => Promise<boolean>,
    private readonly hasSilentConnection: (node: string) => boolean = () => false,
  ) {}

  /** Waits for a read. If it resolves with `null`, returns the reason for the timeout. */
  async explain<T extends object>(
    read: Promise<T | null>,
    nodes: readonly string[],
    timeoutMs: number,
    waitedMs: () => number,
  ): Promise<T | string> {
    let present = new Set<string>();
    const stopTimer = this.timers.start(timeoutMs / 2, () => present = this.#askWhoIsUp(nodes, timeoutMs / 2));
    const found = await read.finally(stopTimer);
    if (found !== null) return found;
    const stuck = nodes.filter(this.hasSilentConnection);
    if (stuck.length > 0 && nodes.every((node) => stuck.includes(node) || !present.has(node))) {
      return `${noAnswer(stuck, waitedMs())} over TCP, although small datagrams pass: run paxos doctor on this host`;
    }
    const silent = nodes.filter((node) => !present.has(node));
    if (silent.length === nodes.length) return noAnswer(nodes, waitedMs());
    return `no quorum has answered in time${silent.length === 0 ? "" : `; ${noAnswer(silent, waitedMs())}`}`;
  }

  #askWhoIsUp(nodes: readonly string[], timeoutMs: number): Set<string> {
    const nowMs = performance.now();
    if (nowMs >= this.#round.untilMs) {
      this.#round = { untilMs: nowMs + timeoutMs, present: new Set(), asked: new Set() };
    }
    const { present, asked } = this.#round;
    for (const node of nodes.filter((node) => !asked.has(node))) {
      asked.add(node);
      // The read itself reports errors such as a missing permission.
      this.answers(node, timeoutMs).then((isUp) => isUp && present.add(node), () => {});
    }
    return present;
  }
}
