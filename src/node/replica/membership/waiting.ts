// Explains to the operator why a node that has asked for a seat does not have one yet.
import { type Diagnostic, diagnostic } from "../../protocol/diagnostic.ts";
import type { Context } from "../context.ts";

/** How far a node's request for a seat has come. */
interface SeatRequest {
  /** The peers that have replied to `join`. */
  readonly answeredBy: ReadonlySet<string>;
  /** Those of them that count towards a majority. The others are empty, and were started with `join`. */
  readonly witnesses: ReadonlySet<string>;
  readonly isBootstrapping: boolean;
  readonly waitsForAll: boolean;
}

/** Names the peers that the node is waiting for, and the option that makes it wait, if there is one. */
export function whyWaiting(node: Context, request: SeatRequest): Diagnostic {
  const { name, state: { members }, peers, options } = node;
  const { answeredBy, witnesses, isBootstrapping, waitsForAll } = request;
  const silent = peers.filter((peer) => !answeredBy.has(peer));
  const what = members.isFounding && !options.join ? "found the cluster" : "be admitted";
  const missing = silent.length === 0 ? "" : `; no answer from ${silent.join(", ")}`;
  const text = `node ${name} has no vote yet and waits to ${what}${missing}`;
  const joining = peers.filter((peer) => answeredBy.has(peer) && !witnesses.has(peer));
  // A silent peer may have the data of an earlier cluster, so a bootstrap is not suggested until all have answered.
  if (isBootstrapping && !missing && joining.length > 0) {
    const names = joining.join(", ");
    const advice = `if the cluster is new, restart ${names} without "join"`;
    return diagnostic("waiting", name, `${text}, but the option "join" keeps ${names} out of a bootstrap`, advice);
  }
  if (!waitsForAll || options.join || !missing) return diagnostic("waiting", name, text);
  const advice =
    "start every initial member, because waitForAll is set and one may have the data of an earlier cluster";
  return diagnostic("waits_for_all", name, text, advice);
}
