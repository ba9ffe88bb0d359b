// The options of `runNode`.
import type { KeyedInstance, Schema } from "../machine/keyed/definition.ts";
import type { Settings } from "../node/replica/ports.ts";
import type { NodeEvent } from "../server/host/log.ts";
import type { NodeAddress } from "../system/net/addresses.ts";
import { didYouMean } from "../system/platform/spelling.ts";

/** The description of a cluster. It has the same keys as `paxos.json`. */
export interface ClusterDescription extends Partial<Settings> {
  /** The name of the cluster. It must be unique. */
  readonly cluster: string;
  /** The addresses of the initial members. A single node may have port 0, for any free port. */
  readonly nodes: Readonly<Record<string, NodeAddress>>;
  /** Whether the nodes only join an existing cluster, and never bootstrap one. */
  readonly join?: boolean;
  /** Whether a new cluster needs an answer from every initial member. */
  readonly waitForAll?: boolean;
  /** The directory of the state files. */
  readonly stateDir?: string;
  /** The file with the shared secret. */
  readonly secretFile?: string;
}

/** An instance of any class that `machine` returns. */
export type MachineInstance = KeyedInstance<Schema, Record<never, never>, Record<never, never>>;

/** The options of `runNode`. */
export interface RunOptions {
  /** The name of the node to run. A one-node cluster needs none. */
  readonly name?: string;
  /** The cluster, or the path of its file. With a name, the default is the file that `paxos serve` would use. */
  readonly config?: string | ClusterDescription;
  /** The directory of the state files. The default comes from the configuration or the platform. */
  readonly stateDir?: string;
  /** The state machine, as a class or as an instance that no other node uses. The default is the key-value store. */
  readonly machine?: MachineInstance | (new () => MachineInstance);
  /** Whether the cluster elects a master. It must be the same on all nodes. */
  readonly master?: boolean;
  /** Whether the node only joins an existing cluster, and never bootstraps one. */
  readonly join?: boolean;
  /** Where to listen, as `HOST` or `HOST:PORT`, if that is not the address in the configuration. */
  readonly listen?: string;
  /** Whether to allow a non-loopback address without a secret. */
  readonly insecure?: boolean;
  /**
   * With `false`, the queries of the node's own client run faster, but like the program's other code: an endless one
   * blocks the process, and one that crashes it is not refused after the restart. They stay linearizable.
   */
  readonly guardQueries?: boolean;
  /**
   * Serves the page at `/ui` and the routes that only read, on a port of loopback or on `HOST:PORT`. Other hosts get
   * data only with a certificate and a token. This and the next five options are like the flags of `paxos serve`.
   */
  readonly http?: string | number | undefined;
  /** The file of named tokens, which `paxos token` writes. */
  readonly httpTokens?: string;
  /** The file with one token that may read everything. */
  readonly httpToken?: string;
  /** The file with the certificate for HTTPS. */
  readonly httpCert?: string;
  /** The file with the certificate's private key. */
  readonly httpKey?: string;
  /** Other host names under which browsers reach the page, separated by commas. */
  readonly httpHost?: string;
  /** Called for each event of the node. If it fails, the node goes on, and prints the first error. */
  readonly log?: (event: NodeEvent) => void;
}

const OPTIONS: Readonly<Record<keyof RunOptions, true>> = {
  name: true,
  config: true,
  stateDir: true,
  machine: true,
  master: true,
  join: true,
  listen: true,
  insecure: true,
  guardQueries: true,
  http: true,
  httpTokens: true,
  httpToken: true,
  httpCert: true,
  httpKey: true,
  httpHost: true,
  log: true,
};

/**
 * Returns a warning for each unknown option of `runNode` that may be a mistake. None is refused, because
 * programs pass objects that also hold their own settings. For a temporary node, every one is suspect: it may have been
 * meant to name the state directory or the cluster.
 */
export function unknownOptionWarnings(options: object, isTemporary: boolean): string[] {
  // An application's `secure` must not be "corrected" to its opposite.
  const omitted = Object.keys(OPTIONS).filter((option) => !(option in options) && option !== "insecure");
  return Object.keys(options).filter((option) => !Object.hasOwn(OPTIONS, option)).flatMap((option) => {
    const advice = didYouMean(option, omitted) ??
      (isTemporary ? "without name, config or stateDir, the node deletes its state when it stops" : undefined);
    return advice === undefined ? [] : [`runNode ignores the unknown option ${option}: ${advice}`];
  });
}
