// Runs the phases of a scenario of indexes.ts under load, and checks all data after each.
import { until } from "../../support/until.ts";
import type { Deployment } from "./deployment.ts";
import { awaitService, type Call, underLoad } from "./load.ts";
import type { Model } from "./model.ts";
import { log, type Phase } from "./script.ts";

export class ScenarioRun {
  /** A failed call leaves the model exact, so the later phases still run. */
  readonly failures: string[] = [];

  constructor(readonly deployment: Deployment, readonly model: Model, private readonly phases: Phase[]) {}

  /** Each call must be answered, unless `mayFail` accepts it. */
  async phase(
    title: string,
    action: (calls: readonly Call[]) => Promise<unknown>,
    mayFail: (call: Call) => boolean = () => false,
  ): Promise<void> {
    const { deployment, model } = this;
    log(title);
    const startMs = performance.now();
    const calls = await underLoad(
      deployment,
      model,
      (calls) => action(calls).then(() => awaitService(deployment, calls)),
    );
    this.phases.push({ title, ms: performance.now() - startMs, calls });
    const failed = calls.filter((call) => call.ending !== "answered" && !mayFail(call));
    for (const { name, endMs, failure } of failed.slice(0, 3)) {
      log(`  ${name} has failed at ${(endMs / 1000).toFixed(1)} s: ${failure}`);
    }
    if (failed.length > 0) this.failures.push(`${failed.length} calls have failed in the phase "${title}"`);
    await deployment.audit(model);
  }

  /** Waits until a node reports a finding about itself, and returns its text. */
  async finding(name: string, code: string): Promise<string> {
    const matches = (finding: { code?: string; about?: string | null }) =>
      finding.code === code && (finding.about ?? name) === name;
    const troubles = await until(
      `node ${name} reports ${code}`,
      async () => (await this.deployment.cluster.client.status(name))?.troubles ?? [],
      { holds: (troubles) => troubles.some(matches), intervalMs: 100 },
    );
    const { text } = troubles.find(matches)!;
    log(`  ${code}: ${text}`);
    return text;
  }
}
