// A worker of `paxos check`. It receives jobs, and sends their progress and results.
import { type CheckJob, runJob, type WorkerMessage } from "./job.ts";

/** Declared here because the compiler's default library has no worker globals. */
interface WorkerScope {
  onmessage: ((event: MessageEvent<CheckJob>) => void) | null;
  postMessage(message: WorkerMessage): void;
}

const scope = globalThis as unknown as WorkerScope;

scope.onmessage = ({ data }) => {
  for (const message of runJob(data)) scope.postMessage(message);
};
