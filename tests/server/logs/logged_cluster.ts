// A virtual cluster whose nodes print what `paxos serve` prints.
import { nodeLog } from "../../../src/server/logs/node_log.ts";
import { PlainNode } from "../../../src/mod.ts";
import type { Effect, Input } from "../../../src/node/ports.ts";
import type { NodeLog } from "../../../src/server/host/log.ts";
import { assert } from "../../assert.ts";
import { FakeSystem } from "../../system/platform/fake_system.ts";
import { hasLines } from "../../support/doc_steps.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

/** Starts a new cluster, in which C may have another class. `take` removes and returns the lines of a node. */
export function loggedCluster(
  Base: typeof PlainNode = PlainNode,
  { verbose = false, names = "ABC", forMs = 10_000, classOfC = Base } = {},
) {
  const lines = new Map(["A", "B", "C"].map((name) => [name, [] as string[]]));
  const withLog = (Base: typeof PlainNode) =>
    class LoggedNode extends Base {
      readonly #log: NodeLog = nodeLog(
        { name: this.name, format: "text", quiet: false, verbose, print: (line) => lines.get(this.name)!.push(line) },
        Object.assign(new FakeSystem(), { now: () => this.env.now() }),
      );

      override step(input: Input): void {
        const { name, instanceNumber } = this;
        if (input.kind === "start") {
          this.#log.event({ kind: "listening", name, address: "", statePath: "", instanceNumber });
        }
        if (input.kind === "message") this.#log.received(input.from, input.message);
        if (input.kind === "request") this.#log.received("client", input.request);
        super.step(input);
      }

      override takeEffects(): Effect[] {
        const effects = super.takeEffects();
        for (const effect of effects) {
          if (effect.kind === "send") this.#log.sent(effect.to, effect.message);
          if (effect.kind === "respond") this.#log.sent("client", effect.response);
          if (effect.kind === "chosen" || effect.kind === "caught_up" || effect.kind === "lease") {
            this.#log.event(effect);
          }
        }
        return effects;
      }
    };
  const nodeClass = new Proxy(PlainNode, {
    construct: (_, [options]) => new (withLog(options.name === "C" ? classOfC : Base))(options),
  });
  const cluster = new VirtualCluster({ nodeClass, founded: false });
  for (const name of names) cluster.start(name);
  cluster.run(forMs);
  const take = (name: string) => lines.get(name)!.splice(0);
  const clear = () => lines.forEach((_, name) => take(name));
  return { cluster, take, clear };
}

export function assertShows(lines: readonly string[], wanted: readonly string[]): void {
  assert(hasLines(lines, wanted), lines.join("\n"));
}
