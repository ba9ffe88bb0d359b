import { Page, type Visitor } from "../../migrations/page.ts";
import type { Items } from "../../keyed/items.ts";
import { ConvertingItems } from "../../migrations/converting_items.ts";
import {
  closesMachine,
  type Layout,
  NO_LAYOUT,
  type PendingStep,
} from "../../../node/machine/deploys/replicated/layout.ts";
import { StoredIndexes } from "./rows.ts";
import { collectionOf, switched, withSource, withUnfilled } from "./plan.ts";

/** A page of a migration that also fills the stored indexes. */
export class StoredIndexPage extends Page {
  /** The collections whose items this page has written without their entries. */
  readonly #written = new Set<string>();

  protected override switchFrom(version: number | null): Layout {
    return version === null
      ? { ...NO_LAYOUT, indexes: this.build.indexes }
      : switched(this.layout, version, this.build);
  }

  protected override format(steps: readonly PendingStep[]): string {
    return JSON.stringify({ ...this.layout, steps });
  }

  protected override advance(step: PendingStep): PendingStep | null {
    if (step.kind !== "index") return super.advance(step);
    const rest = super.advance(withSource(step, this.catalog));
    const unfilled = this.layout.unfilled.filter((name) => rest !== null || collectionOf(name) !== step.target);
    this.layout = { ...this.layout, unfilled };
    return rest;
  }

  protected override visitorOf(step: PendingStep): Visitor {
    const { kind, target } = step;
    const { steps } = this.layout;
    const declared = this.catalog.collections.get(target)?.indexes ?? [];
    const remaining = new ConvertingItems(this.keys, target, this.build, steps.slice(1));
    const indexes = new StoredIndexes(remaining, declared);
    if (kind === "index") {
      return (id, text) => {
        for (const { fullName } of indexes.refresh(id, remaining.converted(id, text))) {
          const { unfilled } = this.layout;
          if (!unfilled.includes(fullName)) this.layout = { ...this.layout, unfilled: [...unfilled, fullName] };
        }
      };
    }
    const visit = super.visitorOf(step);
    if (declared.length === 0 || steps.some(closesMachine)) return visit;
    // The entries were computed from the converted item in advance, but the conversion may have been corrected since.
    return (id, text, isFirst) => indexes.refresh(id, remaining.converted(id, visit(id, text, isFirst) as string));
  }

  protected override write(items: Items, id: string, text: string | null): void {
    new StoredIndexes(items).write(id, text);
    if (!this.#written.has(items.name)) this.layout = withUnfilled(this.layout, this.build.version, items.name);
    this.#written.add(items.name);
  }
}
