// `deno task generate pin [BUG...]` finds a storm for each planted bug and writes `pins.json`. Run it when a protocol change
// invalidates the pinned seeds.
import { BUGS } from "../../../src/sim/bugs/index.ts";
import { parseGenes, type Pin, PINS_FILE, readPins } from "./pins.ts";

const old = readPins();
const pins: Record<string, Partial<Pin>> = Object.fromEntries(BUGS.map(({ name }) => [name, old[name] ?? {}]));

/** Estimates search time from the previous seed, so that the slowest searches start first. */
const effort = (name: string): number => old[name]?.story ? parseGenes(old[name].story).seed : Infinity;
const waiting = Deno.args.length > 0 ? [...Deno.args] : Object.keys(pins).sort((a, b) => effort(b) - effort(a) || 0);

async function work(): Promise<void> {
  const worker = new Worker(new URL("pin_worker.ts", import.meta.url), { type: "module" });
  for (let name = waiting.shift(); name !== undefined; name = waiting.shift()) {
    const beganMs = performance.now();
    const pin = await new Promise<Partial<Pin>>((resolve, reject) => {
      worker.onmessage = ({ data }) => resolve(data);
      worker.onerror = ({ message }) => reject(new Error(message));
      worker.postMessage(name);
    });
    pins[name] = pin;
    // A search takes minutes, and may be interrupted.
    Deno.writeTextFileSync(PINS_FILE, `${JSON.stringify(pins, null, 2)}\n`);
    const { storm = "not found", story = "not found" } = pin;
    console.log(
      `${name}: storm ${storm}, short story ${story} (${((performance.now() - beganMs) / 1000).toFixed(1)} s)`,
    );
  }
  worker.terminate();
}

await Promise.all(Array.from({ length: navigator.hardwareConcurrency }, work));
const missing = BUGS.filter(({ name }) => pins[name]?.storm === undefined || pins[name]?.story === undefined);
for (const { name } of missing) {
  console.error(`${name}: found no storm with a short counterexample; check whether a checker or fault has regressed`);
}
if (missing.length > 0) Deno.exit(1);
