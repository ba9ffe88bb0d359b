// Describes the events and nodes of a simulation in words.
import type { NodeState } from "../../node/node_state.ts";
import { formatProposalId, sameProposalId } from "../../paxos/instance/proposal_id.ts";
import { decodeDatagram } from "../../protocol/wire/datagram.ts";
import type { ClientOperation } from "../checkers/history.ts";
import { withoutBookkeeping } from "../storms/machine_view.ts";
import { wholeStateOf } from "../world/logging.ts";
import type { Host } from "../world/host.ts";
import type { Act } from "../shrink/schedule.ts";
import {
  describeAccepted,
  describeEntry,
  describeMachine,
  describeMessage,
  describeRequest,
  describeResult,
  describeValue,
  describeWrite,
  isMachineCommand,
} from "../../protocol/describe_messages.ts";

/** Example: `promise 2.C @0, accepted 1.A "x"`, where `@0` is instance 0. */
export function describeDatagram(text: string): string {
  const decoded = decodeDatagram(text);
  switch (decoded.kind) {
    case "peer":
      return describeMessage(decoded.message);
    case "requests":
      return decoded.requests.map((request) => describeRequest(request)).join("; ");
    case "responses":
      return decoded.responses.map(describeResult).join("; ");
    default:
      return `an unreadable datagram: ${JSON.stringify(decoded)}`;
  }
}

const ACTS: { readonly [Kind in Act["kind"]]: (act: Extract<Act, { kind: Kind }>) => string } = {
  deliver: ({ letter }) => describeDatagram(letter.text),
  timer: ({ node, name }) => `${node}'s timer "${name}" goes off`,
  saved: ({ node }) => `${node}'s save is durable`,
  crash: ({ node }) => `${node} crashes`,
  restart: ({ node }) => `${node} starts again`,
  pause: ({ node }) => `${node} is paused`,
  suspend: ({ node }) => `${node}'s host is suspended`,
  resume: ({ node }) => `${node} goes on`,
  cut: ({ from, to }) => `${from} can no longer reach ${to}`,
  mend: ({ from, to }) => `${from} can reach ${to} again`,
  hang_disk: ({ node }) => `${node}'s disk hangs`,
  mend_disk: ({ node }) => `${node}'s disk works again`,
  leave: ({ node }) => `${node} is about to stop`,
  rot: ({ node }) => `one bit of ${node}'s state file flips`,
  spoil: ({ node }) => `one copy of ${node}'s records and segments is damaged`,
  back_up: ({ node }) => `${node}'s state file is copied`,
  put_back: ({ node }) => `the older copy takes the place of ${node}'s state file`,
  move: ({ node }) => `${node} gets a new address`,
  clone: ({ node }) => `a copy of ${node}'s disk starts at another address`,
  end_clone: ({ node }) => `${node} and its copy are replaced by a host with an empty disk`,
  stray: ({ node, instanceNumber, recoveredAt }) =>
    recoveredAt
      ? `a copy of the cluster is recovered as node ${node} at address ${recoveredAt}`
      : `a node ${node} of an earlier cluster starts at instance ${instanceNumber}`,
  wipe: ({ node }) => `${node} crashes and its disk is lost`,
  skew: ({ node, rate }) => `${node}'s clock runs at ${rate} times the true rate`,
  set_clock: ({ node, byMs }) =>
    `${node}'s wall clock is set ${byMs < 0 ? "back" : "forward"} by ${Math.abs(byMs) / 1000} s`,
  deploy: ({ node, build }) => `${node} starts with ${build === 0 ? "the old" : "a new"} build of the state machine`,
  configure: ({ node, founders }) => `${node} starts with a file that names ${founders.join(", ")}`,
  remove: ({ node, member }) => `${node} is asked to remove ${member}`,
  unmount: ({ node }) => `${node} loses access to its volume`,
  mount: ({ node }) => `${node} gets its volume back`,
  join: ({ node }) => `${node} joins with an empty disk`,
  call: ({ client, node, operation }) => `client ${client} asks ${node} ${describeOperation(operation)}`,
  request: ({ node, request }) => `an application sends ${node} a ${describeRequest(request)}`,
  retry: ({ client, node }) => `client ${client} asks again, now ${node}`,
  give_up: ({ client }) => `client ${client} stops waiting`,
};

/** Example: `B crashes`. */
export function describeAct(act: Act): string {
  return ACTS[act.kind](act as never);
}

function describeOperation(operation: ClientOperation): string {
  switch (operation.type) {
    case "read":
      return `for ${operation.key ?? "the value"}`;
    case "write":
      return `to ${isMachineCommand(operation.value) ? "run" : "set"} ${describeWrite(operation)}`;
    case "compareAndSet":
      return `to set ${describeWrite(operation)} if it is ${describeValue(operation.expected)}`;
  }
}

/** Example: `@0, promised 2.C, accepted 1.A "x"`. */
export function describeHost({ node, refusal, paused, retired }: Host): string {
  if (node === null && retired) return "has left the cluster";
  if (node === null) return refusal === null ? "down" : `refuses to start: ${refusal}`;
  const { instanceNumber, snapshot: { machine }, acceptor } = wholeStateOf(node);
  const { promisedId, acceptedId, acceptedValue } = acceptor;
  return [
    `@${instanceNumber}`,
    ...(node.membership.voter.hasVote ? [] : ["no vote"]),
    ...(instanceNumber === 0 ? [] : [describeMachine(machine)]),
    `promised ${formatProposalId(promisedId)}`,
    describeAccepted(acceptedId, acceptedValue),
    ...(paused ? ["paused"] : []),
  ].join(", ");
}

/** Describes how an event has changed a node, such as `A accepts 1.A "x"`. */
export function describeChange(name: string, before: NodeState, after: NodeState): string[] {
  const changes: string[] = [];
  const { instanceNumber, snapshot, acceptor: { promisedId, acceptedId, acceptedValue } } = after;
  if (instanceNumber !== before.instanceNumber) {
    const verb = instanceNumber > before.instanceNumber ? "moves" : "goes back";
    changes.push(
      `${name} ${verb} to @${instanceNumber}, ${describeMachine(withoutBookkeeping(snapshot.machine))}`,
    );
  }
  const [then, now] = [before, after].map((state) => state.snapshot.members.members.map(({ name }) => name).join(", "));
  if (then !== now) changes.push(`members ${now}`);
  const accepts = acceptedId !== null && !sameProposalId(acceptedId, before.acceptor.acceptedId);
  if (accepts) changes.push(`${name} accepts ${formatProposalId(acceptedId)} ${describeEntry(acceptedValue!)}`);
  if (!accepts && !sameProposalId(promisedId, before.acceptor.promisedId)) {
    changes.push(`${name} promises ${formatProposalId(promisedId)}`);
  }
  return changes;
}
