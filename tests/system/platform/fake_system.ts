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
    for (this.nowMs++; this.nowMs <= untilMs; this.nowMs++) {
      for (const [id, { fire, dueMs }] of [...this.waiting]) {
        if (dueMs <= this.nowMs && this.waiting.delete(id)) fire();
      }
    }
    this.nowMs = untilMs;
  }
}
