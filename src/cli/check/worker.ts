// A worker of `paxos check`. It receives jobs, and sends their progress and results.
import type { WorkerScope } from "../shared/simulation.ts";
import { type CheckJob, runJob, type WorkerMessage } from "./pool.ts";

const scope = globalThis as unknown as WorkerScope<CheckJob, WorkerMessage>;

scope.onmessage = ({ data }) => {
  for (const message of runJob(data)) scope.postMessage(message);
};
