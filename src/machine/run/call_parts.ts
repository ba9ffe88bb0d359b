import type { MachineNode } from "./runtime_node.ts";
import { Execution } from "./commands/execution.ts";
import type { LiveQueries } from "./queries/live_queries.ts";
import { Queries } from "./queries/queries.ts";
import { Scheduler } from "./scheduler.ts";
import { TimeLimit } from "./time_limit.ts";

/** The parts that run commands and queries. */
export interface CallParts {
  readonly scheduler: Scheduler;
  readonly timeLimit: TimeLimit;
  readonly execution: Execution;
  readonly queries: Queries;
  readonly live: LiveQueries;
}

export function buildCallParts(node: MachineNode): CallParts {
  const scheduler = node.createPiece(Scheduler, node);
  const timeLimit = new TimeLimit(node);
  const execution = node.createPiece(Execution, node, timeLimit, scheduler);
  const queries = new Queries(node, scheduler, timeLimit);
  return { scheduler, timeLimit, execution, queries, live: queries.live };
}
