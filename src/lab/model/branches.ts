import type { Run } from "./run.ts";

export interface Branch {
  readonly run: Run;
  readonly title: string;
}

/** The alternative histories in free play. Acting at a past moment forks the run. */
export class Branches {
  readonly all: Branch[];
  current: Branch;

  constructor(run: Run, title: string) {
    this.all = [this.current = { run, title }];
  }

  /** Performs an action at moment `index`, forking the run if that moment is in the past. */
  act(index: number, title: string, act: (run: Run) => void): Run {
    if (index < this.current.run.last.index) this.add(this.current.run.upTo(index), title);
    act(this.current.run);
    return this.current.run;
  }

  /** Adds a branch and makes it current. */
  add(run: Run, title: string): void {
    this.all.push(this.current = { run, title });
  }
}
