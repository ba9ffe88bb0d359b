// Ends a node whose cluster a recovery has replaced, when it learns of that and at each later start.
import { asError, ConfigurationError } from "../../system/platform/errors.ts";
import { within } from "../../system/platform/within.ts";
import { ReplacementMarker } from "../../system/storage/replacement_marker.ts";
import type { ServerParts } from "./assembly.ts";

/** Heartbeats are repeated, because one may be lost, or sent before a host name has been resolved. */
const MAX_HEARTBEATS = 10;
const REPLY_TIMEOUT_MS = 200;

/** Saves that the cluster was replaced. Returns the error with which the node ends. */
export function recordReplacement({ store, node }: ServerParts, reason: string): Error {
  const marker = new ReplacementMarker(store, node.membership.voter.storageId);
  const text = `${reason}. ${marker.advice}.`;
  try {
    marker.write(reason);
    return new ConfigurationError(text);
  } catch (error) {
    return new ConfigurationError(`${text} It may serve old data if it is merely restarted: ${asError(error).message}`);
  }
}

/** Releases the parts and rejects, if an earlier run has recorded a replacement. The node then never takes a step. */
export async function refuseIfReplaced(parts: ServerParts): Promise<void> {
  const { store, node, messenger, timers, saver } = parts;
  let receiving: Promise<void> | undefined;
  try {
    const marker = new ReplacementMarker(store, node.membership.voter.storageId);
    const reason = marker.read();
    if (reason === null) return;
    const reply = Promise.withResolvers<true>();
    receiving = messenger.run((inputs) => {
      if (inputs.some((input) => input.kind === "message" && "successor" in input.message)) reply.resolve(true);
    }).catch(reply.reject);
    for (let count = 0; count < MAX_HEARTBEATS; count++) {
      sendHeartbeats(parts);
      if (await within(REPLY_TIMEOUT_MS, reply.promise)) break;
    }
    throw new ConfigurationError(`${reason}. ${marker.advice}.`);
  } catch (error) {
    messenger.close();
    timers.clear();
    parts.callGuard?.close();
    await Promise.all([receiving, saver.close()]);
    throw error;
  }
}

/**
 * The new cluster learns from these whether this node has writes that the recovery lacks. It forgets that at a restart.
 */
function sendHeartbeats({ node, messenger }: ServerParts): void {
  node.membership.heartbeats.renew();
  for (const effect of node.takeEffects()) {
    if (effect.kind === "send") messenger.send(effect.to, effect.message);
  }
}
