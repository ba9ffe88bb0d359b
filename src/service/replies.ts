import { MAX_READ_BYTES } from "../node/state/limits.ts";
import { describeBuiltInError, refusalOf } from "../node/state/machine_errors.ts";
import type { Asker } from "../node/pending_updates.ts";
import type { ClientResult, RedirectedResult, ValueResult } from "../node/requests.ts";
import { valueBytes } from "../node/state/sizes.ts";
import type { ChainView } from "./chain_view.ts";

export function respond({ out, name }: ChainView, { address, requestId }: Asker, result: ClientResult): void {
  out.respond(address, { ...result, requestId, node: name });
}

/** Refuses a request with an error code. Older clients match the wording of `reason` instead, so keep it stable. */
export function refuse(node: ChainView, asker: Asker, cause: "busy" | "too_large" | "refused", reason: string): void {
  respond(node, asker, { result: "refused", reason, cause });
}

/** Responds with the local value of a key, or refuses if the read throws or its result is too large. */
export function respondValue(node: ChainView, asker: Asker, key: string, read: ValueResult["read"]): void {
  const { instanceNumber, state: { sessions } } = node;
  let value: string | null;
  let decidedBy: number | null;
  try {
    value = sessions.read(key, instanceNumber);
    decidedBy = sessions.machine.decidedBy?.(key) ?? null;
  } catch (error) {
    const reason = `the state machine cannot read ${JSON.stringify(key)}: ${
      describeBuiltInError(error) ?? refusalOf(error)
    }`;
    return refuse(node, asker, "refused", reason);
  }
  const bytes = valueBytes(value);
  if (bytes > MAX_READ_BYTES) {
    const reason = `the answer takes ${bytes} bytes as JSON, and ${MAX_READ_BYTES} is the limit`;
    return refuse(node, asker, "too_large", reason);
  }
  node.out.respond(asker.address, {
    result: "value",
    value,
    instanceNumber: decidedBy,
    nodeInstanceNumber: instanceNumber,
    read,
    requestId: asker.requestId,
    node: node.name,
  });
}

/** Returns the local value of the empty key and the instance that set it. Both are `null` if the read throws. */
export function defaultKeyValue(
  { state: { sessions } }: Pick<ChainView, "state">,
): Pick<ValueResult, "value" | "instanceNumber"> {
  try {
    return { value: sessions.read(""), instanceNumber: sessions.machine.decidedBy?.("") ?? null };
  } catch {
    return { value: null, instanceNumber: null };
  }
}

/** Builds a redirect to a node; `null` if there is no target. */
export function redirection({ state: { members } }: ChainView, to: string | null): RedirectedResult | null {
  return to === null ? null : { result: "redirected", master: to, address: members.find(to)?.address ?? "" };
}
