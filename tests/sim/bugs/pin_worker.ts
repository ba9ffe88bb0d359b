// Worker for `deno task generate pin`: receives a bug's name and old pin, and replies with what the search found.
import { findBug } from "../../../src/sim/bugs/index.ts";
import { findPin, type Found } from "./find_pin.ts";
import type { Pin } from "./pins.ts";

/** The part of a worker's global scope that is used here. */
interface WorkerScope {
  onmessage: ((event: MessageEvent<{ readonly name: string; readonly old?: Pin }>) => void) | null;
  postMessage(found: Found): void;
}

const scope = globalThis as unknown as WorkerScope;

scope.onmessage = ({ data: { name, old } }) => scope.postMessage(findPin(findBug(name)!, old));
