// The options of `runNode`.
import type { KeyedInstance, Schema } from "../machine/define/collection_types.ts";
import type { Settings } from "../node/ports.ts";
import type { NodeEvent } from "../server/host/log.ts";
import { CLUSTER_KEYS } from "../system/config/environment.ts";
import type { NodeAddress } from "../system/net/addresses.ts";
import { ConfigurationError } from "../system/platform/errors.ts";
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

/** The options of `runNode`, which needs one of `name`, `config`, `stateDir` and `temporary`. Others are refused. */
export interface RunOptions {
  /** The name of the node to run. A one-node cluster needs none. */
  readonly name?: string;
  /** The cluster, or the path of its file. The default is the configuration that `paxos serve` would use. */
  readonly config?: string | ClusterDescription;
  /**
   * The directory of the state files. The default comes from the configuration or the platform. If there is no name
   * and no configuration, the node forms a one-node cluster there.
   */
  readonly stateDir?: string;
  /** Whether to run a new one-node cluster whose state is deleted when it stops. It reads no configuration. */
  readonly temporary?: boolean;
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
  /** With a secret, whether the events of `log` and the printed errors have values, like `paxos serve --verbose`. */
  readonly verbose?: boolean;
  /** Called for each event of the node. If it fails, the node goes on, and prints the first error. */
  readonly log?: (event: NodeEvent) => void;
}

/** The types that each option may have, as `typeof` names them. */
const OPTIONS: Readonly<Record<keyof RunOptions, readonly string[]>> = {
  name: ["string"],
  config: ["string", "object"],
  stateDir: ["string"],
  temporary: ["boolean"],
  machine: ["function", "object"],
  master: ["boolean"],
  join: ["boolean"],
  listen: ["string"],
  insecure: ["boolean"],
  http: ["string", "number"],
  httpTokens: ["string"],
  httpToken: ["string"],
  httpCert: ["string"],
  httpKey: ["string"],
  httpHost: ["string"],
  verbose: ["boolean"],
  log: ["function"],
};

/** Refuses options that the node would ignore or misread, such as `statedir`, or `temporary: "false"`. */
export function checkOptions(options: RunOptions): void {
  for (const [option, value] of Object.entries(options)) {
    if (!Object.hasOwn(OPTIONS, option)) {
      // An application's `secure` must not be "corrected" to its opposite.
      const advice = didYouMean(option, Object.keys(OPTIONS).filter((known) => known !== "insecure"));
      const otherwise = CLUSTER_KEYS.includes(option) ? "put it into config, or into paxos.json." : "leave it out.";
      throw new ConfigurationError(`runNode has no option ${option}: ${advice ?? otherwise}`);
    }
    const types = OPTIONS[option as keyof RunOptions];
    if (value === undefined || types.includes(typeof value)) continue;
    throw new ConfigurationError(`The option ${option} has the type ${typeof value}: pass a ${types.join(" or ")}.`);
  }
  const lasting = (["name", "config", "stateDir", "join"] as const).find((option) => options[option]);
  if (options.temporary && lasting !== undefined) {
    throw new ConfigurationError(
      `A temporary node starts a new cluster and deletes it: leave out temporary or ${lasting}.`,
    );
  }
}
