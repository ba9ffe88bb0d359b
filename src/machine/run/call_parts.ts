import type { Room } from "../../node/replication/room.ts";
import type { QueryService } from "./runtime.ts";
import type { MachineNode } from "./runtime_node.ts";
import { isQuery } from "./call.ts";
import { Execution } from "./commands/execution.ts";
import { LiveQueries } from "./queries/live_queries.ts";
import { Queries } from "./queries/queries.ts";
import { QueryRunner } from "./queries/query_runner.ts";
import { Scheduler } from "./scheduler.ts";
import { TimeLimit } from "./time_limit.ts";

/** The parts that run commands and queries. */
export interface CallParts {
  readonly scheduler: Scheduler;
  readonly timeLimit: TimeLimit;
  readonly execution: Execution;
  readonly queryRunner: QueryRunner;
  readonly queries: Queries;
  readonly live: LiveQueries;
}

export function buildCallParts(node: MachineNode, room: Room): CallParts {
  const scheduler = node.createPiece(Scheduler, node);
  const timeLimit = new TimeLimit(node);
  const execution = node.createPiece(Execution, node, room, timeLimit, scheduler);
  const queryRunner = new QueryRunner(node, scheduler, timeLimit);
  const queries = new Queries(node, queryRunner);
  return { scheduler, timeLimit, execution, queryRunner, queries, live: new LiveQueries(node, queryRunner) };
}

export function queryService({ queries, queryRunner, live }: CallParts): QueryService {
  return {
    batches: { askAll: (...request) => queries.askAll(...request), runNow: (key) => queryRunner.runNow(key) },
    ask(asker, key, deadlineMs, respond) {
      if (!isQuery(key)) return false;
      queries.ask(asker, key, deadlineMs, respond);
      return true;
    },
    afterInputs: () => queryRunner.afterInputs(),
    canWatch: isQuery,
    live,
  };
}
