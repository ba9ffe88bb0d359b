import type { Entry } from "../entry.ts";
import type { NodeView } from "../node_view.ts";
import type { ClientAddress, Env } from "../ports.ts";
import type { ClientRequest } from "../requests.ts";
import { rulesOf } from "../versions/rules.ts";

/** Returns a random storage ID or cluster ID. */
export function randomId(env: Pick<Env, "random">): string {
  return Math.floor(env.random() * 2 ** 52).toString(36);
}

/** Keeps clusters of the same name apart by a random ID, which the chain chooses together with protocol version 3. */
export class Identity {
  /** `node` is the node whose messages are checked. */
  constructor(readonly node: NodeView) {}

  /** Adds a candidate for the cluster ID to an entry, until one is chosen. */
  addTo(entry: Entry | null): Entry | null {
    const { env, state: { clusterId, version } } = this.node;
    if (entry === null || clusterId !== undefined || !rulesOf(entry.version ?? version).hasClusterId) return entry;
    return { ...entry, clusterId: randomId(env) };
  }

  /** Returns whether to serve the request. One that names another cluster is refused. */
  serves(from: ClientAddress, { operation, requestId, clusterId: wanted }: ClientRequest): boolean {
    const { name, out, state: { clusterId } } = this.node;
    if (wanted === undefined || wanted === clusterId || operation === "status") return true;
    const reason = `the request is for the cluster with ID ${wanted}, and node ${name} has ` +
      `${
        clusterId === undefined ? "no ID yet" : `the ID ${clusterId}`
      }: if the cluster was replaced, restart the client`;
    out.respond(from, { result: "refused", reason, cause: "other_cluster", requestId, node: name });
    return false;
  }
}
