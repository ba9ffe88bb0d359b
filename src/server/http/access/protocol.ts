// Applies a caller's rights to the requests and responses of the client protocol.
import type {
  ClientRequest,
  ClientResponse,
  GetRequest,
  LeasesRequest,
  ProposeRequest,
} from "../../../protocol/requests.ts";
import type { SessionTag } from "../../../store/operations.ts";
import { isCommand } from "../../../machine/run/call.ts";
import { MACHINE_PREFIX } from "../../../machine/machine_keys.ts";
import type { Step } from "../../../store/steps.ts";
import { RequestError } from "../requests.ts";
import type { StoreOptions } from "../store.ts";
import type { Access } from "./access.ts";
import { EVERY_KEY, missingLease, STAND_IN } from "./rights.ts";
import { NotSent } from "./token_limits.ts";
import { splitNote } from "../../../system/security/lease_owner.ts";
import { shownLeasePage, shownStatus } from "./redaction.ts";

/** Resolves with `null` if the node does not answer. It may be called again once it has resolved. */
export type Send = (store: StoreOptions, request: ClientRequest) => Promise<ClientResponse | null>;

const NEEDS_SECRET = "run this with the cluster's configuration and secret";

/** Passes a valid request on. If it throws a `RequestError`, this copy of an update has not been sent. */
export async function relay(access: Access, request: ClientRequest, send: Send): Promise<ClientResponse | null> {
  switch (request.operation) {
    case "open":
      // Opening a session changes no key, so any token may do it. The update that follows is checked and logged, with
      // its key.
      return await send(access.cluster(), request);
    case "propose":
      return await propose(access, request, send);
    case "get": {
      const { key = "", batch = [] } = request;
      if (batch.length > 0 && (request.key !== undefined || request.after !== undefined)) {
        throw new RequestError("a get with a batch must have neither key nor after: send that query alone");
      }
      for (const query of batch) access.get(query);
      return await send(access.get(batch[0] ?? key), withToken(access.chargedToken, request));
    }
    case "list":
    case "watch":
    case "changes":
      return await send(access.read({ key: request.key ?? "", prefix: request.prefix ?? false }), request);
    case "leases":
      return await leases(access, request, send);
    case "status": {
      if (request.tcp) return access.forbid("test connections", NEEDS_SECRET, { op: "status" });
      const response = await send(access.cluster(), request);
      return response?.result === "status" ? shownStatus(access, response) : response;
    }
    case "explain":
      return await send(access.read(EVERY_KEY), request);
    default:
      access.cluster();
      return access.forbid("administer the cluster", NEEDS_SECRET, { op: request.operation });
  }
}

/** Replaces any token that the caller has named, or it could spend another's share of the time, and get its answers. */
function withToken<R extends GetRequest | ProposeRequest>(
  token: string | undefined,
  { token: _, ...request }: R,
): Omit<R, "token"> {
  return token === undefined ? request : { ...request, token };
}

async function propose(access: Access, request: ProposeRequest, send: Send): Promise<ClientResponse | null> {
  const { steps: given, quota, restores, range, session: tag, ...command } = request.update;
  const { name } = access.authenticate();
  access.bringsSession = true;
  if (quota !== undefined) access.forbid("set the quota", NEEDS_SECRET, { op: "quota" });
  // The audit log needs the outcome of each command.
  if (command.batch !== undefined) access.forbid("send a batch of commands", "send each alone", { op: "batch" });
  const session = await sessionOf(name, tag);
  const { after } = request;
  const order = after && { after: { ...after, session: await sessionOf(name, after.session) } };
  if (restores) access.expectWrite({ key: MACHINE_PREFIX, prefix: true });
  if (range) access.expectWrite({ key: range.prefix, prefix: true });
  const ofRestore = { ...(restores && { restores }), ...(range && { range }) };
  const forward = async (store: StoreOptions, steps?: readonly Step[]) => {
    const update = steps ? { value: null, steps, session, ...ofRestore } : { ...command, session };
    // The token is the scope of an idempotency key, so it is named even if this node has no state machine.
    const token = () => command.idempotencyKey === undefined ? access.chargedToken : name ?? undefined;
    const charged = withToken(isCommand(update) ? token() : undefined, request);
    const response = await send(store, { ...charged, update, ...order });
    const logged = { response, update: `${session[1]}/${session[2]}` };
    if (response?.result === "proposed") return { ...response, ...logged, reason: response.text };
    const outcome = response?.result === "refused"
      ? "not_chosen"
      : response?.result === "redirected"
      ? "redirected"
      : "unknown";
    return { ...logged, outcome, reason: null } as const;
  };
  try {
    const { response, reason } = await (given ? access.write(given, forward) : access.propose(command, (store) =>
      forward(store)));
    return response?.result === "proposed" ? { ...response, text: reason } : response;
  } catch (error) {
    if (!(error instanceof NotSent)) throw error;
    // An earlier copy of this update may have been sent. So send a step that is sure to fail under the same session
    // tag: the session then returns the earlier copy's outcome if there is one, and the failure otherwise.
    const { response } = await forward(access.cluster(), [{ op: "renew", lease: missingLease() }]);
    if (response?.result !== "proposed" || response.outcome !== "not_chosen") return response;
    const { failedStep: _step, failure, code: _code, ...refusal } = response;
    const isStandIn = failure === "no_lease" && STAND_IN.test(response.text ?? "");
    return isStandIn ? { ...refusal, text: error.reason, cause: "no_room" } : response;
  }
}

/**
 * Makes the session ID specific to the token. Otherwise a caller could read another's last result, or have its next
 * update skipped.
 */
async function sessionOf(name: string | null, [openedAt, id, sequence]: SessionTag): Promise<SessionTag> {
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(JSON.stringify([name, id])));
  return [openedAt, new Uint8Array(digest, 0, 12).toBase64({ alphabet: "base64url" }), sequence];
}

async function leases(access: Access, request: LeasesRequest, send: Send): Promise<ClientResponse | null> {
  const read = (page: Pick<LeasesRequest, "limit" | "after">) => send(access.cluster(), { ...request, ...page });
  const response = await shownLeasePage(access.viewer(), request, read);
  if (response?.result !== "leases") return response;
  const { name } = access.authenticate();
  // Remove the token's name from the notes of the caller's own leases, so that it gets back the note that it gave.
  const leases = response.leases.map((lease) => {
    const { note: stored, ...rest } = lease;
    const { owner, note } = splitNote(stored);
    return owner === null || owner !== name ? lease : { ...rest, ...(note !== "" && { note }) };
  });
  return { ...response, leases };
}
