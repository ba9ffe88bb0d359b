// Releases 0.2 to 0.4 added members to the node classes, whose names an older subclass may use for something else. An override is
// told from such a clash by whether the node can run with it. The lists are final: later members are private or have symbol keys.
import type { Parts } from "./parts.ts";

/** Whether the node can run with this value of a member. */
type Fits = (value: unknown, node: Parts) => boolean;

/** A replacement for a part need not extend its class, so it is recognized by one member that the node uses. */
const has = (member: string): Fits => (value) => Object(value)[member] !== undefined;

const FIELDS: Readonly<Record<string, Fits>> = {
  bootstrap: has("maySend"),
  copies: has("tell"),
  decidedId: (value) => value === null || value === undefined || "node" in Object(value),
  donor: has("sliceFor"),
  firstQuota: has("addTo"),
  foundings: has("maySend"),
  heartbeats: has("greet"),
  identity: has("admits"),
  idleSessions: has("addTo"),
  instanceSkip: (value, node) => typeof value !== "string" && has("replace")(value, node),
  introductions: has("greet"),
  leaseExpiry: has("addTo"),
  machines: has("addTo"),
  memberChanges: has("addTo"),
  quorumCheck: has("asked"),
  reach: has("asked"),
  recollections: has("tell"),
  rollbackDetector: has("tell"),
  sizes: has("history"),
  stateChecksums: has("tell"),
  syncSchedule: has("pick"),
  time: has("addTo"),
  transfer: has("allows"),
  upgrade: has("addTo"),
  voter: has("review"),
};

const GETTERS: Readonly<Record<string, Fits>> = {
  delegate: (value) => value === null || (typeof value === "string" && value !== ""),
  leaseGuard: has("allowsVoteFor"),
  quorumSize: (value) => typeof value === "number" && value > 0,
  resendMs: (value) => Number(value) > 0,
  roundTripMs: (value) => !Number.isNaN(Number(value)),
  voters: (value, { state }) => Array.isArray(value) && (value.length > 0 || state.members.names.length === 0),
};

/** The answers of a healthy node. A getter may give the other one for a while, but a field or method would keep the node waiting. */
const CONDITIONS: Readonly<Record<string, boolean>> = {
  hasVote: true,
  isFullyInformed: true,
  isOutvoted: false,
  reachesQuorum: true,
};

const METHODS =
  `actOn addressed adoptReplacedParts announceDecision applyChosenEntry broadcastAcceptIfAny comparePositions
  deliverToSelf drawTicket expectReplies forgetPosition forwardsTo isUnderLoad learnFromPeer learnFromRoles measureRoundTrip
  nextResendMs pickSyncPeer quorumAnswers sendHead syncIntervalElapsed`.split(/\s+/);

/** The simulator and the model checker create many nodes of one class. */
const soundClasses = new WeakSet<object>();

/** Returns why a newly constructed node cannot run, or `null` if no member of its class clashes. */
export function nameClashOf(node: Parts): string | null {
  if (soundClasses.has(node.constructor)) return null;
  const names = clashingNames(node).map((name) => `"${name}"`);
  if (names.length === 0) {
    soundClasses.add(node.constructor);
    return null;
  }
  const [subject, them] = names.length === 1 ? ["a member", "it"] : ["members", "them"];
  return `The node class has ${subject} named ${names.join(", ")}, which its base class uses for something else. ` +
    `Rename ${them}, or make ${them} #private.`;
}

function clashingNames(node: Parts): string[] {
  const layers: object[] = [];
  for (let layer = node; layer !== null; layer = Object.getPrototypeOf(layer)) layers.push(layer);
  const ownersOf = (name: string) => layers.filter((layer) => Object.hasOwn(layer, name));
  const isGetter = (name: string) => Object.getOwnPropertyDescriptor(ownersOf(name)[0], name)?.get !== undefined;
  // An overriding getter may lack its value, or throw, until the node has started.
  const isUnfit = (name: string, fits: Fits) => {
    try {
      const value: unknown = Reflect.get(node, name);
      return (Boolean(value) || !isGetter(name)) && !fits(value, node);
    } catch {
      return false;
    }
  };
  // The node's field hides a method or getter of a subclass, which does harm only if that is used.
  const hidesUsedMember = (name: string) =>
    ownersOf(name).slice(1).some(({ constructor }) => new RegExp(`this\\.${name}\\b`).test(String(constructor)));
  // A strategy that the class leaves out reserves no names.
  const isRedefined = (name: string) => ownersOf(name).length > 1;
  return [
    ...Object.keys(FIELDS).filter((name) => name in node && (isUnfit(name, FIELDS[name]!) || hidesUsedMember(name))),
    ...Object.keys(GETTERS).filter((name) => isRedefined(name) && isUnfit(name, GETTERS[name]!)),
    ...Object.keys(CONDITIONS).filter((name) =>
      isRedefined(name) && !isGetter(name) && isUnfit(name, (value) => Boolean(value) === CONDITIONS[name])
    ),
    ...METHODS.filter((name) => isRedefined(name) && isUnfit(name, (value) => typeof value === "function")),
    // `createInstance` may return a subclass too.
    ...Object.hasOwn(node.paxos, "chosen") ? ["paxos.chosen"] : [],
    ...typeof node.paxos.receiveDecision === "function" ? [] : ["paxos.receiveDecision"],
  ];
}
