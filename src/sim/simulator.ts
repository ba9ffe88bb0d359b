/**
 * The simulator. It runs the real node in a world full of faults, and checks every step. A seed determines the whole
 * run.
 *
 * This example runs storms with your own node, which counts the decisions that it learns:
 *
 * ```ts
 * import { PlainNode } from "@paxos/paxos";
 * import { Search } from "@paxos/paxos/simulator";
 *
 * let learned = 0;
 * class CountingNode extends PlainNode {
 *   override learn(...[entry]: Parameters<PlainNode["learn"]>): void {
 *     learned++;
 *     super.learn(entry);
 *   }
 * }
 *
 * const search = new Search({ nodeClass: CountingNode, nodes: 3 });
 * for (let seed = 0; seed < 5; seed++) {
 *   const { violation } = search.run(seed);
 *   if (violation !== null) throw new Error(`seed ${seed} breaks a rule: ${violation.message}`);
 * }
 * console.log(learned > 100); // true
 * ```
 *
 * This example runs storms with your own state machine. All nodes must end with the same state:
 *
 * ```ts
 * import { collection, machine } from "@paxos/paxos/machine";
 * import { Search } from "@paxos/paxos/simulator";
 *
 * const Journal = machine({
 *   name: "journal",
 *   collections: { lines: collection<string, number>() },
 *   commands: { add: ({ lines }, amount: number, { id }) => lines.set(id, amount) },
 * });
 *
 * const search = new Search({
 *   createMachine: () => new Journal(),
 *   sample: (random) => JSON.stringify(["add", Math.floor(100 * random())]),
 * });
 * console.log(search.run(1).violation); // null
 * ```
 *
 * This example disables a rule, searches for a violation, and shortens the run to the events that matter:
 *
 * ```ts
 * import { findBug, record, Search, shrink, tellStory } from "@paxos/paxos/simulator";
 *
 * const { rule, subject, control } = findBug("promise-ignored")!;
 * const search = new Search(subject);
 * let seed = 0;
 * let result = search.run(seed);
 * while (result.violation === null) result = search.run(++seed);
 *
 * const { schedule } = record(result.genes, subject);
 * const shrunk = shrink(schedule, subject)!;
 * const title = `Seed ${seed} makes two nodes disagree.`;
 * const plot = { title, command: `seed ${seed}`, shrunk, subject, off: { rule, control } };
 * for (const line of tellStory(plot)) console.log(line);
 * ```
 *
 * A planted bug is a class that overrides one method. `nodeWith` replaces the roles of any node:
 *
 * ```ts
 * import { PlainNode } from "@paxos/paxos";
 * import { Learner } from "@paxos/paxos/core";
 * import { nodeWith, Search, traceStorm } from "@paxos/paxos/simulator";
 *
 * class MixesIdsLearner extends Learner {
 *   override acceptedBy(): string[] {
 *     return [...this.votes.keys()];
 *   }
 * }
 *
 * const subject = { nodeClass: nodeWith({ learner: MixesIdsLearner })(PlainNode), nodes: 3 };
 * const search = new Search(subject);
 * let seed = 0;
 * let result = search.run(seed);
 * while (result.violation === null) result = search.run(++seed);
 *
 * // The whole run, one line of JSON per event.
 * const lines: string[] = [];
 * traceStorm(result.genes, subject, { seed, bug: null }, (line) => lines.push(line));
 * console.log(JSON.parse(lines.at(-1)!).verdict !== "ok"); // true
 * ```
 *
 * For a unit test, a `TestCluster` runs three nodes under fake timers, with only the faults that you choose:
 *
 * ```ts
 * import { PlainNode } from "@paxos/paxos";
 * import { TestCluster } from "@paxos/paxos/simulator";
 *
 * const cluster = new TestCluster(PlainNode);
 * cluster.crash("C");
 * cluster.propose("A", "tea");
 * cluster.tick(100);
 * console.log(cluster.valueAt("B")); // tea
 * ```
 *
 * @module
 */
export { Search } from "./storms/search.ts";
export { type SentMessage, TestCluster } from "./world/test_cluster.ts";
export type { Genes, StormResult, Subject } from "./storms/storm.ts";
export type { ExtraFault } from "./faults/extra_faults.ts";
export type { Clocks } from "../node/clock.ts";
export type { Owner } from "../node/node_state.ts";
export type { Shortcut } from "./world/world_options.ts";
export type { Violation, WorldEvent } from "./world/events.ts";
export type { Creation } from "./world/bootstrap.ts";
export type { Cluster, Machine } from "./world/cluster.ts";
export type { Clock, Host, HostOptions, NodeClass } from "./world/host.ts";
export type { Content, Datagram } from "./world/datagram.ts";
export type { SimDisk, Writing } from "./world/disk.ts";
export type { Random } from "../machine/define/random.ts";
export type {
  ClientOperation,
  CompareAndSetOperation,
  KeyedOperation,
  ReadOperation,
  RegisterValue,
  WriteOperation,
} from "./checkers/history.ts";
export { record } from "./shrink/schedule.ts";
export type { Act, Letter, Schedule, ScheduledEvent } from "./shrink/schedule.ts";
export { shrink, type Shrunk } from "./shrink/shrink.ts";
export { type Plot, tellStory } from "./report/story.ts";
export type { Style } from "./report/diagram.ts";
export { traceStorm, type TraceTitle } from "./report/trace.ts";
export { type Bug, nodeWith, type Roles, type Slip } from "./bugs/bug.ts";
export { findBug } from "./bugs/index.ts";
export type { Decoded, Sender } from "../protocol/wire/datagram.ts";
