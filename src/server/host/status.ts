import { BRIEF_ID, type ClientResponse, type PeerReport, type StatusResult } from "../../protocol/requests.ts";
import type { Diagnostic } from "../../protocol/diagnostic.ts";
import { obstacleToUpgrade } from "../../protocol/upgrade_obstacle.ts";
import { formatAddress } from "../../system/net/addresses.ts";
import { MIN_RELOAD_INTERVAL_MS } from "../../system/security/secret_file.ts";
import { SILENT_INTERVALS } from "../../node/status/health.ts";
import { keptStateTroubles } from "../../system/storage/kept_state.ts";
import type { ServerParts } from "./assembly.ts";
import type { SilentPeer } from "./health_monitor.ts";

/** Adds what a node without I/O cannot know to its status: host diagnostics and limits, and the secrets in use. */
export function withHostStatus(parts: ServerParts, status: ClientResponse & StatusResult): ClientResponse {
  if (status.requestId.startsWith(BRIEF_ID)) return status;
  const { messenger: { inbound: { staleClients }, transport }, monitor } = parts;
  // An operator who has just replaced the secret file expects the status to reflect it.
  reloadSecrets(parts);
  const troubles = [
    ...status.troubles,
    ...monitor.diagnostics(silentPeers(parts, status)).map((trouble) =>
      withSafeAdvice(trouble, status, parts.owner.name)
    ),
    ...keptStateTroubles(parts.owner.name, parts.store),
  ];
  const capacity = parts.capacity.report(status);
  const { volatileFileSystem } = parts.capacity;
  const tcp = { listens: transport.isListening, links: status.tcp ? transport.tcpCheck.report(parts.node.peers) : [] };
  // Report `tcp` after a poll too. `doctor` does not test a node that it knows not to listen.
  const hasTcp = status.tcp !== undefined || status.peers.some(({ answers }) => answers !== null);
  const credentials = parts.credentials?.();
  const own = {
    ...status,
    troubles,
    ...parts.node.membership.identity.succession.heartbeatFields(),
    ...(hasTcp && { tcp }),
    ...(capacity.length > 0 && { capacity }),
    ...(volatileFileSystem && { volatileFileSystem }),
    ...(credentials && { credentials }),
  };
  if (staleClients === null) return own;
  const { fingerprints, allowsSigned } = staleClients.security;
  return { ...own, secrets: { fingerprints, allowsSigned, stragglers: staleClients.report() } };
}

/** The monitor cannot see whether this node is fit for the upgrade of a peer. */
function withSafeAdvice(trouble: Diagnostic, status: StatusResult, self: string): Diagnostic {
  if (trouble.code !== "other_protocol" || trouble.about === self) return trouble;
  const obstacle = obstacleToUpgrade(status, self);
  return obstacle === null ? trouble : { ...trouble, next: `upgrade no other node yet: ${obstacle.next ?? "wait"}` };
}

export function reloadSecrets({ messenger: { options: { security } }, monitor }: ServerParts): void {
  security?.refresh(MIN_RELOAD_INTERVAL_MS);
  monitor.onSecretsReload(security?.file?.lastError ?? null);
}

function silentPeers(parts: ServerParts, { peers }: StatusResult): SilentPeer[] {
  const { node: { settings: { syncIntervalMs } }, messenger: { options: { book } } } = parts;
  const isSilent = ({ answers, heardMs }: PeerReport) =>
    answers === null ? (heardMs ?? Infinity) > SILENT_INTERVALS * syncIntervalMs : !answers;
  return peers.filter(isSilent).map(({ name }) => ({
    name,
    addresses: book.allAddressesOf(name).map(formatAddress),
  }));
}
