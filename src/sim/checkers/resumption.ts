import type { NodeState } from "../../node/node_state.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { instanceAbove } from "../../node/execution/watch/change_reader.ts";
import type { History } from "../../store/rows/history.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Running } from "./checker.ts";

/** No workload writes below this prefix. */
const QUIET = { key: "quiet/", prefix: true };

/** What is known about one store of a running node. */
interface Observed {
  readonly node: ReplicatedValue;
  readonly history: History;
  /** The revision of the idle watcher; `null` once it was answered. */
  after: number | null;
}

/**
 * A watcher must be able to resume after a crash: the disk has the whole history, and the history reaches every waiting
 * watcher. The checker waits on each node as the HTTP API does, which sends no message and so leaves the run as it is.
 */
export class ResumptionChecker implements Checker {
  readonly #observed = new Map<string, Observed>();
  /** The last durable save of each node, and the instance with which its history then began. */
  readonly #saved = new Map<
    string,
    { readonly node: ReplicatedValue; readonly state: NodeState; readonly first: number }
  >();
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
      const shortened = this.#checkRestart(node, first);
      if (shortened !== null) return shortened;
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

  saved(name: string, state: NodeState): null {
    const node = this.#observed.get(name)?.node;
    this.#saved.delete(name);
    // A small disk gives up history.
    if (node === undefined || this.#hosts.get(name)?.isCloned || node.options.measureSpace !== undefined) return null;
    this.#saved.set(name, { node, state, first: node.state.store.history.from(state.instanceNumber) });
    return null;
  }

  #checkRestart(node: ReplicatedValue, first: number): Violation | null {
    const saved = this.#saved.get(node.name);
    if (saved === undefined || saved.node === node) return null;
    this.#saved.delete(node.name);
    return first <= saved.first || node.instanceNumber !== saved.state.instanceNumber ? null : {
      kind: "liveness",
      rule: "a restart does not shorten the history",
      message:
        `node ${node.name} had the changes from instance ${saved.first} on, but restarts with those from ${first} on`,
    };
  }

  lost(name: string): void {
    this.#saved.delete(name);
    this.#observed.delete(name);
  }
}
