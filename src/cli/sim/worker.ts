// A worker of `paxos sim`. It sends exactly one reply per request.
import { Search } from "../../sim/search.ts";
import { loadSubject, runSeeds, type SeedOutcome, type SimReady, type SimRequest } from "./job.ts";

/** Declared here because the compiler's default library has no worker globals. */
interface WorkerScope {
  onmessage: ((event: MessageEvent<SimRequest>) => void) | null;
  postMessage(answer: SimReady | readonly SeedOutcome[]): void;
}

const scope = globalThis as unknown as WorkerScope;
let search = new Search();

scope.onmessage = async ({ data }) => {
  if (data.kind === "seeds") return scope.postMessage(runSeeds(search, data.seeds));
  try {
    search = new Search(await loadSubject(data.job));
    scope.postMessage({ loadError: null });
  } catch (error) {
    scope.postMessage({ loadError: error instanceof Error ? error.message : String(error) });
  }
};
