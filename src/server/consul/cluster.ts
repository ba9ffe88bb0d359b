// The routes that describe the cluster. Only `status/leader` needs a quorum.
import { SILENT_INTERVALS } from "../http/node_view.ts";
import { type HttpResponse, json } from "../http/responses.ts";
import type { StoreOptions } from "../http/store.ts";
import { RESTORES_KEY } from "../../store/limits.ts";
import { parseAddress } from "../../system/net/addresses.ts";
import { VERSION } from "../../version.ts";
import { read, whenFinal } from "./protocol.ts";
import { whileInTouch } from "./stale.ts";

export const DATACENTER = "dc1";
/** Consul's status code for a live member. */
const ALIVE = 1;
/** Consul's status code for a member that has fallen silent. */
const FAILED = 4;

type Answer = (options: StoreOptions) => HttpResponse | Promise<HttpResponse>;

export const CLUSTER_ROUTES: ReadonlyMap<string, Answer> = new Map<string, Answer>([
  ["/v1/status/leader", leader],
  ["/v1/status/peers", final(({ node }) => json(200, node.state.members.save().members.map(({ address }) => address)))],
  ["/v1/catalog/datacenters", () => json(200, [DATACENTER])],
  ["/v1/agent/members", final((options) => json(200, options.node.state.members.names.map(memberOf(options))))],
  ["/v1/agent/self", final(self)],
]);

function final(answer: (options: StoreOptions) => HttpResponse): Answer {
  return (options) => whenFinal(options, () => answer(options));
}

/** Clients use this as a readiness check, so it makes sure that a read succeeds. */
async function leader(options: StoreOptions): Promise<HttpResponse> {
  const render = () => ({ status: 200, body: JSON.stringify(leaderAddress(options)) });
  // No restore closes this key, so the clients of other keys and of locks go on during one.
  const probe = { key: RESTORES_KEY, prefix: false, keysOnly: true, viewId: "leader", render };
  return await whileInTouch(options, () => read(options, probe)) ?? json(200, "");
}

/**
 * Returns the master's address, or this node's own if there is no master. Returns "" if this node reaches no quorum.
 */
function leaderAddress({ node, name }: StoreOptions): string {
  return node.execution.health.isInTouch
    ? node.state.members.find(node.leaseStatus().master ?? name)?.address ?? ""
    : "";
}

function memberOf({ node, name: self }: StoreOptions): (name: string) => object {
  const { peers, rules } = node.execution.health.status(null);
  return (name) => {
    const { host = "", port = 0 } = parseAddress(node.state.members.find(name)?.address ?? "") ?? {};
    const heardMs = name === self ? 0 : peers.find((peer) => peer.name === name)?.heardMs ?? Infinity;
    // Nodes do not tell each other their release.
    const build = name === self ? VERSION : "unknown";
    return {
      Name: name,
      Addr: host,
      Port: port,
      // `consul members` shows the role `consul` as a server.
      Tags: { role: "consul", dc: DATACENTER, port: `${port}`, build, vsn: `${rules!.version}` },
      Status: heardMs < SILENT_INTERVALS * node.settings.syncIntervalMs ? ALIVE : FAILED,
    };
  };
}

/** `consul lock` takes the node's name from here, and `consul info` prints `Stats`, whose values must be text. */
function self(options: StoreOptions): HttpResponse {
  const { node, name } = options;
  const { mode, master, votes, members, usage, rules } = node.execution.health.status(null);
  const texts = (fields: object) => Object.fromEntries(Object.entries(fields).map(([key, value]) => [key, `${value}`]));
  const address = leaderAddress(options);
  return json(200, {
    Config: { Datacenter: DATACENTER, NodeName: name, Server: true, Version: VERSION },
    Member: memberOf(options)(name),
    Stats: {
      build: { version: VERSION },
      consul: texts({ server: true, leader: address !== "" && (master ?? name) === name, leader_addr: address }),
      paxos: texts({
        mode,
        votes,
        members: members.length,
        instance: node.instanceNumber,
        protocol_version: rules!.version,
        keys: usage!.keys,
        bytes: usage!.bytes,
        leases: usage!.leases,
      }),
    },
    Meta: {},
  });
}
