// Releases 0.2 to 0.4 added members to the node classes, whose names an older subclass may use for something else. An
// override is told from such a clash by whether the node can run with it. The lists are final: later members are
// private or have symbol keys.
import type { Parts } from "../parts.ts";

/** Whether the node can run with this value of a member. */
type Fits = (value: unknown, node: Parts) => boolean;

/** A replacement for a part need not extend its class, so it is recognized by one member that the node uses. */
const has = (member: string): Fits => (value) => Object(value)[member] !== undefined;

const FIELDS: Readonly<Record<string, Fits>> = {
  bootstrap: has("maySend"),
  copies: has("tell"),
  decidedId: (value) => !value || "node" in Object(value),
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
  resendMs: (value) => !value || Number(value) > 0,
  roundTripMs: (value) => !value || !Number.isNaN(Number(value)),
  // An override may leave out a minority.
  voters: (value, { state: { members: { names, quorumSize } } }) =>
    Array.isArray(value) && (names.length === 0 || names.filter((name) => value.includes(name)).length >= quorumSize),
  // Any value can serve as a condition, but an object or method would keep this one true for ever.
  isOutvoted: (value) => Object(value) !== value,
};

const METHODS =
  `actOn addressed adoptReplacedParts announceDecision applyChosenEntry broadcastAcceptIfAny comparePositions
  deliverToSelf drawTicket expectReplies forgetPosition forwardsTo isUnderLoad learnFromPeer learnFromRoles measureRoundTrip
  nextResendMs pickSyncPeer quorumAnswers sendHead syncIntervalElapsed`.split(/\s+/);

/** The simulator and the model checker create many nodes of one class. */
const clashFreeClasses = new WeakSet<object>();

export class NameClashError extends TypeError {}

/** Call it after the node's start, in which a subclass may still assign its members. */
export function refuseNameClashes(node: Parts): void {
  if (clashFreeClasses.has(node.constructor)) return;
  const clash = clashOf(node);
  if (clash !== null) throw clash;
  clashFreeClasses.add(node.constructor);
}

/**
 * Returns what to throw for an error from the node: a report of the name clash that explains it, or else the error
 * itself.
 */
export function blameNameClash(node: Parts, error: unknown): unknown {
  return error instanceof NameClashError ? error : clashOf(node, { cause: error }) ?? error;
}

function clashOf(node: Parts, options?: ErrorOptions): NameClashError | null {
  const names = clashingNames(node).map((name) => `"${name}"`);
  if (names.length === 0) return null;
  const [subject, them] = names.length === 1 ? ["a member", "it"] : ["members", "them"];
  return new NameClashError(
    `The node class has ${subject} named ${names.join(", ")}, which its base class uses for something else. ` +
      `Rename ${them}, or make ${them} #private.`,
    options,
  );
}

function clashingNames(node: Parts): string[] {
  const layers: object[] = [];
  for (let layer = node; layer !== null; layer = Object.getPrototypeOf(layer)) layers.push(layer);
  const ownersOf = (name: string) => layers.filter((layer) => Object.hasOwn(layer, name));
  const isGetter = (name: string) => Object.getOwnPropertyDescriptor(ownersOf(name)[0], name)?.get !== undefined;
  // An overriding getter may lack its value, or throw, until the node needs it.
  const isUnfit = (name: string, fits: Fits) => {
    try {
      const value: unknown = Reflect.get(node, name);
      return (Boolean(value) || !isGetter(name)) && !fits(value, node);
    } catch (error) {
      // The stack overflows if a getter uses a member that the node derives from it.
      return error instanceof RangeError && error.message.includes("stack");
    }
  };
  // The node's field hides a method or getter of a subclass, which does harm only if that is used.
  const hidesUsedMember = (name: string) =>
    ownersOf(name).slice(1).some((owner) => {
      const isMethod = typeof Object.getOwnPropertyDescriptor(owner, name)?.value === "function";
      return new RegExp(`this\\.${name}${isMethod ? "((\\.(bind|call|apply))?\\(|, *this\\))" : "\\b"}`).test(
        String(owner.constructor),
      );
    });
  // A strategy that the class leaves out reserves no names.
  const isRedefined = (name: string) => ownersOf(name).length > 1;
  // A getter that uses the inherited one is meant as an override.
  const isDeliberate = (name: string) =>
    String(Object.getOwnPropertyDescriptor(ownersOf(name)[0], name)?.get).includes(`super.${name}`);
  return [
    ...Object.keys(FIELDS).filter((name) => name in node && (isUnfit(name, FIELDS[name]!) || hidesUsedMember(name))),
    ...Object.keys(GETTERS).filter((name) => isRedefined(name) && !isDeliberate(name) && isUnfit(name, GETTERS[name]!)),
    ...METHODS.filter((name) => isRedefined(name) && isUnfit(name, (value) => typeof value === "function")),
    // `createInstance` may return a subclass too.
    ...Object.hasOwn(node.paxos, "chosen") ? ["paxos.chosen"] : [],
    ...typeof node.paxos.receiveDecision === "function" ? [] : ["paxos.receiveDecision"],
  ];
}
