// A worker of `paxos sim`. It sends exactly one reply per request.
import { Search } from "../../sim/search.ts";
import type { WorkerScope } from "../shared/workers.ts";
import { loadSubject, runSeeds, type SeedOutcome, type SimReady, type SimRequest } from "./job.ts";

const scope = globalThis as unknown as WorkerScope<SimRequest, SimReady | readonly SeedOutcome[] | null>;
let search = new Search();
let last = Promise.resolve();
let hasFailed = false;

addEventListener("unhandledrejection", (event) => {
  event.preventDefault();
  hasFailed = true;
});

scope.onmessage = ({ data }) => void (last = last.then(() => answer(data)));

async function answer(data: SimRequest): Promise<void> {
  if (data.kind === "seeds") {
    const outcomes = await runSeeds(search, data.seeds).catch(() => null);
    return scope.postMessage(hasFailed ? null : outcomes);
  }
  try {
    search = new Search(await loadSubject(data.job));
    scope.postMessage({ loadError: null });
  } catch (error) {
    scope.postMessage({ loadError: error instanceof Error ? error.message : String(error) });
  }
}
