/** `SystemTimers` on a virtual clock that `run` advances. */
export class FakeSystem {
  nowMs = 0;
  sets = 0;
  readonly waiting = new Map<number, { fire: () => void; dueMs: number }>();

  set(fire: () => void, delayMs: number): number {
    this.waiting.set(++this.sets, { fire, dueMs: this.nowMs + delayMs });
    return this.sets;
  }

  now(): number {
    return this.nowMs;
  }

  clear(id: unknown): void {
    this.waiting.delete(id as number);
  }

  run(untilMs: number): void {
    while (true) {
      const nextMs = Math.min(...this.waiting.values().map(({ dueMs }) => dueMs));
      this.nowMs += Math.max(Math.ceil(nextMs - this.nowMs), 1);
      if (this.nowMs > untilMs) break;
      for (const [id, { fire, dueMs }] of [...this.waiting]) {
        if (dueMs <= this.nowMs && this.waiting.delete(id)) fire();
      }
    }
    this.nowMs = untilMs;
  }
}
