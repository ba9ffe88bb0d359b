// Describes the events and nodes of a simulation in words.
import type { NodeState } from "../../node/node_state.ts";
import { formatProposalId, sameProposalId } from "../../paxos/proposal_id.ts";
import { decodeDatagram } from "../../wire/datagram.ts";
import type { ClientOperation } from "../checkers/history.ts";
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
  isCustomCommand,
} from "./describe_messages.ts";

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
    case "bad":
      return `a bad datagram: ${decoded.reason}`;
  }
}

/** Example: `B crashes`. */
export function describeAct(act: Act): string {
  switch (act.kind) {
    case "deliver":
      return describeDatagram(act.letter.text);
    case "timer":
      return `${act.node}'s timer "${act.name}" goes off`;
    case "saved":
      return `${act.node}'s save is durable`;
    case "crash":
      return `${act.node} crashes`;
    case "restart":
      return `${act.node} starts again`;
    case "pause":
      return `${act.node} is paused`;
    case "suspend":
      return `${act.node}'s host is suspended`;
    case "resume":
      return `${act.node} goes on`;
    case "cut":
      return `${act.from} can no longer reach ${act.to}`;
    case "mend":
      return `${act.from} can reach ${act.to} again`;
    case "hang_disk":
      return `${act.node}'s disk hangs`;
    case "mend_disk":
      return `${act.node}'s disk works again`;
    case "leave":
      return `${act.node} is about to stop`;
    case "rot":
      return `one bit of ${act.node}'s state file flips`;
    case "spoil":
      return `one copy of ${act.node}'s newest state is damaged`;
    case "back_up":
      return `${act.node}'s state file is copied`;
    case "put_back":
      return `the older copy takes the place of ${act.node}'s state file`;
    case "move":
      return `${act.node} gets a new address`;
    case "clone":
      return `a copy of ${act.node}'s disk starts at another address`;
    case "end_clone":
      return `${act.node} and its copy are replaced by a host with an empty disk`;
    case "stray":
      if (act.recoveredAt) {
        return `a copy of the cluster is recovered as node ${act.node} at address ${act.recoveredAt}`;
      }
      return `a node ${act.node} of an earlier cluster starts at instance ${act.instanceNumber}`;
    case "wipe":
      return `${act.node} crashes and its disk is lost`;
    case "skew":
      return `${act.node}'s clock runs at ${act.rate} times the true rate`;
    case "set_clock":
      return `${act.node}'s wall clock is set ${act.byMs < 0 ? "back" : "forward"} by ${Math.abs(act.byMs) / 1000} s`;
    case "install":
      return `${act.node} starts with the ${
        act.program === "first" ? "program of protocol version 1" : "newest program"
      }`;
    case "configure":
      return `${act.node} starts with a file that names ${act.founders.join(", ")}`;
    case "remove":
      return `${act.node} is asked to remove ${act.member}`;
    case "unmount":
      return `${act.node} loses access to its volume`;
    case "mount":
      return `${act.node} gets its volume back`;
    case "join":
      return `${act.node} joins with an empty disk`;
    case "call":
      return `client ${act.client} asks ${act.node} ${describeOperation(act.operation)}`;
    case "request":
      return `an application sends ${act.node} a ${describeRequest(act.request)}`;
    case "retry":
      return `client ${act.client} asks again, now ${act.node}`;
    case "give_up":
      return `client ${act.client} stops waiting`;
  }
}

function describeOperation(operation: ClientOperation): string {
  switch (operation.type) {
    case "read":
      return `for ${operation.key ?? "the value"}`;
    case "write":
      return `to ${isCustomCommand(operation.value) ? "run" : "set"} ${describeWrite(operation)}`;
    case "compareAndSet":
      return `to set ${describeWrite(operation)} if it is ${describeValue(operation.expected)}`;
  }
}

/** Example: `@0, promised 2.C, accepted 1.A "x"`. */
export function describeHost({ node, refusal, paused, retired }: Host): string {
  if (node === null && retired) return "has left the cluster";
  if (node === null) return refusal === null ? "down" : `refuses to start: ${refusal}`;
  const { instanceNumber, snapshot: { machine }, acceptor: { promisedId, acceptedId, acceptedValue } } = wholeStateOf(
    node,
  );
  return [
    `@${instanceNumber}`,
    ...(node.voter.hasVote ? [] : ["no vote"]),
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
    changes.push(`${name} ${verb} to @${instanceNumber}, ${describeMachine(snapshot.machine)}`);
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
