// Worker for `deno task generate pin`: receives a bug's name and replies with what the search found.
import { BUGS } from "../../../src/sim/bugs/index.ts";
import { findPin, type Found, readPins } from "./pins.ts";

/** The part of a worker's global scope that is used here. */
interface WorkerScope {
  onmessage: ((event: MessageEvent<string>) => void) | null;
  postMessage(found: Found): void;
}

const scope = globalThis as unknown as WorkerScope;
const old = readPins();

scope.onmessage = ({ data: name }) => {
  scope.postMessage(findPin(BUGS.find((bug) => bug.name === name)!, old[name]));
};
