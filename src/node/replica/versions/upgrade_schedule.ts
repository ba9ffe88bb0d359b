import type { Entry } from "../../state/entry.ts";
import type { Context } from "../context.ts";

/** Decides which entry carries an upgrade: the next one that is proposed anyway, or one of its own after a full sync interval. */
export class UpgradeSchedule {
  #wasDue = false;
  #isOverdue = false;

  /** `isDue` returns whether all members support the next version. */
  constructor(private readonly node: Context, private readonly isDue: () => boolean) {}

  /** Call once per sync interval. */
  timePasses(): void {
    const isDue = this.isDue();
    this.#isOverdue = this.#wasDue && isDue;
    this.#wasDue = isDue;
    if (this.#isOverdue) this.node.offerSoon();
  }

  /** Returns whether an upgrade is due with this entry, where `null` means that nothing else is pending. */
  isDueWith(entry: Entry | null): boolean {
    return (entry !== null || this.#isOverdue) && this.isDue();
  }

  /** Returns whether the nodes that the entry admits support the new version too. */
  admitsOnly(entry: Entry | null, supports: (name: string, storageId: string) => boolean): boolean {
    return (entry?.members ?? []).every((change) =>
      change.kind === "remove" || change.name === this.node.name || supports(change.name, change.memory)
    );
  }
}
