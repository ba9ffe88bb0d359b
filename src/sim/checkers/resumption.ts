import type { NodeState } from "../../node/node_state.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { instanceAbove } from "../../node/execution/watch/change_reader.ts";
import type { History } from "../../store/rows/history.ts";
import type { Violation } from "../world/events.ts";
import { UNLIMITED_WEIGHT } from "../world/logging.ts";
import type { Checker, Running } from "./checker.ts";

/** No workload writes below this prefix. */
const QUIET = { key: "quiet/", prefix: true };

/** What is known about one store of a running node. */
interface Observed {
  readonly node: ReplicatedValue;
  readonly history: History;
  /** The revision of the idle watcher; `null` once it was answered. */
  after: number | null;
  log?: NodeState["log"];
}

/**
 * A watcher must be able to resume after a crash: the disk has the whole history, and the history reaches every waiting
 * watcher. The checker waits on each node as the HTTP API does, which sends no message and so leaves the run as it is.
 */
export class ResumptionChecker implements Checker {
  readonly #observed = new Map<string, Observed>();
  /** The first host of each name. A clone saves its own log under the same name. */
  readonly #hosts = new Map<string, Running & { readonly isCloned?: boolean }>();

  moment(hosts: Iterable<Running>): Violation | null {
    for (const host of hosts) {
      const { name, node } = host;
      if (!this.#hosts.has(name)) this.#hosts.set(name, host);
      if (this.#hosts.get(name) !== host) continue;
      if (!node?.options.logsChanges) {
        this.#observed.delete(name);
        continue;
      }
      const { history } = node.state.store;
      if (this.#observed.get(name)?.history !== history) this.#observed.set(name, { node, history, after: null });
      const observed = this.#observed.get(name)!;
      const first = history.from(node.instanceNumber);
      if (observed.after === null) {
        observed.after = node.execution.watchers.reader.revision;
        node.execution.watchers.subscribeToChanges(QUIET, observed.after, () => observed.after = null);
      } else if (instanceAbove(observed.after) < first) {
        return {
          kind: "liveness",
          rule: "a waiting watcher gets a new revision before its own leaves the history",
          message: `a watcher waits on node ${name} from instance ${instanceAbove(observed.after)}, ` +
            `but the history begins with instance ${first}`,
        };
      }
    }
    return null;
  }

  saved(name: string, { log }: NodeState): Violation | null {
    if (this.#hosts.get(name)?.isCloned) return null;
    const observed = this.#observed.get(name);
    if (observed === undefined || log === undefined || observed.node.sizes.kept !== UNLIMITED_WEIGHT) return null;
    const { node, history, log: before } = observed;
    observed.log = log;
    // A new log begins without the earlier changes.
    if (before?.generation !== log.generation || before.historyFrom === log.historyFrom) return null;
    const first = history.from(node.instanceNumber);
    return log.historyFrom <= first ? null : {
      kind: "liveness",
      rule: "a restart does not shorten the history",
      message:
        `node ${name} has the changes from instance ${first} on, but saves only those from ${log.historyFrom} on`,
    };
  }

  lost(name: string): void {
    this.#observed.delete(name);
  }
}
