// A worker of `paxos sim`. It sends exactly one reply per request.
import { Search } from "../../sim/storms/search.ts";
import type { WorkerScope } from "../shared/simulation.ts";
import { loadSubject, runSeeds, type SeedOutcome, type SimRequest } from "./job.ts";

const scope = globalThis as unknown as WorkerScope<SimRequest, boolean | readonly SeedOutcome[] | null>;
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
  const loaded = await loadSubject(data.job).then((subject) => search = new Search(subject)).catch(() => null);
  scope.postMessage(loaded !== null);
}
