// Tells what `restore` and `kv import` have written and skipped.
import { EXIT } from "../shared/command.ts";
import { counted } from "../../system/platform/counted.ts";
import { textField } from "../shared/listing.ts";
import type { LoadListener } from "../../backup/load.ts";
import type { Action, Change } from "../../backup/plan.ts";
import type { WorkCounts } from "../../backup/restored_work.ts";

export interface Wording {
  /** Such as "the backup". */
  readonly subject: string;
  readonly verb: "restored" | "imported";
}

/** Up to this many changed keys are named. A dry run names all. */
const MAX_LISTED_KEYS = 20;

const OTHER_VALUE = "the cluster has another value: to replace it, add --overwrite";
const VERBS: Partial<Record<Action, string>> = {
  create: "create",
  replace: "replace",
  shrink: "replace",
  delete: "delete",
};

export class LoadReport implements LoadListener {
  code: number = EXIT.done;
  /** Keys that have the input's value already. */
  unchanged = 0;
  /** Keys that were left as they are for a reason that is no failure. */
  kept = 0;
  work: WorkCounts | undefined;
  #skipped = 0;
  readonly #counts: Record<string, number> = { create: 0, replace: 0, delete: 0 };
  readonly #named: string[] = [];

  constructor(
    private readonly wording: Wording,
    private readonly isDryRun: boolean,
    private readonly isTerminal: boolean,
    private readonly print: (line: string) => void,
    private readonly note: (line: string) => void,
  ) {}

  get changes(): number {
    return Object.values(this.#counts).reduce((sum, count) => sum + count);
  }

  /** `difference` is for a dry run. */
  settled([action, { key }]: Change, difference?: string): void {
    const verb = VERBS[action];
    if (verb !== undefined) {
      this.#counts[verb]!++;
      if (this.isDryRun) this.print(`would ${verb} ${this.#nameOf(key)}${difference ? `: ${difference}` : ""}`);
      else if (this.#named.length <= MAX_LISTED_KEYS) this.#named.push(`${verb}d ${this.#nameOf(key)}`);
    } else if (action === "same") this.unchanged++;
    else if (action === "conflict") this.refuse(key, OTHER_VALUE);
    else if (action === "expiring") this.kept++;
    else {
      this.kept++;
      const reason = "it belongs to an election or a lock. If nobody holds that, delete the key first";
      this.note(`${this.#nameOf(key)} ${this.isDryRun ? "would be" : "was"} kept: ${reason}`);
    }
  }

  /** Counts an item that keeps a later write. */
  keep(key: string): void {
    this.kept++;
    if (this.isDryRun) this.print(`would keep ${this.#nameOf(key)}`);
  }

  refuse(key: string, reason: string): void {
    this.note(`${this.#nameOf(key)} ${this.isDryRun ? "would not be" : "was not"} ${this.wording.verb}: ${reason}`);
    this.#skipped++;
    this.code = EXIT.no;
  }

  /** Reports why the rest was not written, and returns the exit code. */
  stopped({ outcome, reason }: { readonly outcome: string; readonly reason: string }, hasSent: boolean): number {
    const { subject, verb } = this.wording;
    if (this.changes > 0) {
      this.summarize();
      const more = outcome === "unknown" ? "One more batch may have been written" : "Nothing else was written";
      this.note(`${subject} was only partly ${verb}: ${reason}. ${more}: repeat this command to finish`);
    } else {
      const isOpen = outcome === "unknown" && hasSent;
      this.note(
        `${subject} ${isOpen ? "may not have been" : this.isDryRun ? "would not be" : "was not"} ${verb}: ${reason}`,
      );
    }
    return outcome === "unknown" ? EXIT.unknown : EXIT.no;
  }

  summarize(): void {
    if (this.#named.length <= MAX_LISTED_KEYS) this.#named.forEach((line) => this.print(line));
    const { create = 0, replace = 0, delete: deleted } = this.#counts;
    const [wrote, removed, left, skipped] = this.isDryRun
      ? ["dry run: would write", "delete", "leave", "skip"]
      : ["wrote", "deleted", "left", "skipped"];
    this.print(
      `${wrote} ${counted(create + replace, "key")} (${create} new, ${replace} replaced), ${removed} ${deleted}, ` +
        `${left} ${this.unchanged} unchanged, ${skipped} ${this.#skipped + this.kept}`,
    );
  }

  toJson(): Record<string, unknown> {
    const actions = (this.work?.actions ?? []).map(({ name, runnable, held }) => ({
      name,
      runnable_count: runnable,
      held_count: held,
    }));
    const timers = [...this.work?.timers ?? []].map(([name, held]) => ({ name, held_count: held }));
    return {
      dry_run: this.isDryRun,
      created_count: this.#counts.create,
      replaced_count: this.#counts.replace,
      deleted_count: this.#counts.delete,
      unchanged_count: this.unchanged,
      skipped_count: this.#skipped + this.kept,
      ...(actions.length > 0 && { actions }),
      ...(timers.length > 0 && { timers }),
    };
  }

  #nameOf(key: string): string {
    return textField(key === "" ? null : key, this.isTerminal, "the unnamed value");
  }
}
