// `deno task generate pin [BUG...]` replaces the pins in `pins.jsonl` that no longer hold, on all cores, and checks the
// scenarios. Run it after changing the nodes or the storms, and after adding a planted bug.
import { BUGS, findBug } from "../../../src/sim/bugs/index.ts";
import type { Found } from "./find_pin.ts";
import { MAX_STORY_EVENTS, readPins, writePins } from "./pins.ts";
import { faultOfScenario, SCENARIOS } from "./scenarios.ts";

/** A bug that takes more storms than this slows down every later run of this tool. */
const MANY_STORMS = 1000;
const SCENARIO_HINT = "give it a scenario in tests/sim/bugs/scenarios.ts";

const unknown = Deno.args.find((name) => findBug(name) === undefined);
if (unknown !== undefined) {
  console.error(`error: there is no bug ${JSON.stringify(unknown)}: paxos sim --list-bugs shows the names`);
  Deno.exit(2);
}
const names = Deno.args.length > 0 ? Deno.args : BUGS.map(({ name }) => name);
const pins = readPins();
const problems: string[] = [];

/** Estimates search time from the previous seed, so that the slowest searches start first. */
const effort = (name: string): number => pins.get(name)?.story ? pins.get(name)!.storm?.seed ?? 0 : Infinity;
const waiting = names.filter((name) => !Object.hasOwn(SCENARIOS, name)).sort((a, b) => effort(b) - effort(a) || 0);
const secondsSince = (ms: number): string => ((performance.now() - ms) / 1000).toFixed(1);

function report(name: string, { pin, storms, shrinks, controlViolation }: Found, beganMs: number): void {
  if (controlViolation !== null) {
    const storm = JSON.stringify(pin.storm);
    problems.push(`${name}: the correct node breaks a rule in the storm ${storm}: ${controlViolation.message}`);
  }
  if (pin.storm === undefined) {
    problems.push(`${name}: no storm shows it: check whether a checker or fault has regressed, or ${SCENARIO_HINT}`);
  } else if (pin.story === undefined) {
    problems.push(`${name}: no storm shrinks to ${MAX_STORY_EVENTS} events: ${SCENARIO_HINT}`);
  } else if (storms > 0) {
    const hint = storms > MANY_STORMS ? `; it is rare, so ${SCENARIO_HINT}` : "";
    console.log(`${name}: ran ${storms} storms and shrank ${shrinks} in ${secondsSince(beganMs)} s${hint}`);
  }
}

async function work(): Promise<void> {
  const worker = new Worker(new URL("pin_worker.ts", import.meta.url), { type: "module" });
  for (let name = waiting.shift(); name !== undefined; name = waiting.shift()) {
    const beganMs = performance.now();
    const found = await new Promise<Found>((resolve, reject) => {
      worker.onmessage = ({ data }) => resolve(data);
      worker.onerror = ({ message }) => reject(new Error(`${name}: ${message}`));
      worker.postMessage({ name, old: pins.get(name) });
    });
    pins.set(name, found.pin);
    // The run may be interrupted.
    writePins(pins);
    report(name, found, beganMs);
  }
  worker.terminate();
}

writePins(pins);
for (const name of names.filter((name) => Object.hasOwn(SCENARIOS, name))) {
  const fault = faultOfScenario(findBug(name)!);
  if (fault !== null) problems.push(`${name}: ${fault}`);
}
await Promise.all(Array.from({ length: Math.min(navigator.hardwareConcurrency, waiting.length) }, work));
console.log(`Checked ${names.length} of ${BUGS.length} bugs in ${secondsSince(0)} s.`);
for (const problem of problems) console.error(problem);
if (problems.length > 0) Deno.exit(1);
