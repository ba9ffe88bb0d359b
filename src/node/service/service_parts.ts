import { type Context, PARTS } from "../replica/context.ts";
import type { InternalParts } from "../replica/internal_parts.ts";
import { AnswerBudget } from "./answer_budget.ts";
import type { ChainView } from "./chain_view.ts";
import { Progress } from "./progress.ts";
import { RecentRefusals } from "./recent_refusals.ts";
import type { Runtime } from "../machine/runtime.ts";

/**
 * The parts in `node[PARTS]` of a node that serves clients.
 *
 * @internal
 */
export interface ServiceParts extends InternalParts {
  /** Limits the rate of large answers. */
  readonly budget: AnswerBudget;
  /** Detects stalls. */
  readonly progress: Progress;
  /** Remembers the requests that were refused for lack of a resource. */
  readonly refusals: RecentRefusals;
}

/** Adds the parts of the service to those of the chain. */
export function addServiceParts(
  node: Context & { readonly [PARTS]: InternalParts },
  mayDecide: () => boolean,
): ServiceParts {
  return Object.assign(node[PARTS], {
    budget: new AnswerBudget(() => node.env.now()),
    progress: new Progress(node, mayDecide),
    refusals: new RecentRefusals(() => node.env.now()),
  });
}

/**
 * Returns the node's `PARTS`. The public type `ChainView` cannot declare them, and a program may pass its own view, so
 * they are reached through a part that holds the node itself.
 */
export function partsOf(view: ChainView): ServiceParts {
  return view.transfer.node[PARTS] as ServiceParts;
}

export function runtimeOf(view: ChainView): Runtime {
  return partsOf(view).runtime;
}
