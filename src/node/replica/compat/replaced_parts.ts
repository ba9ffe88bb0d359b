// Programs for 0.1 to 0.3 replace a part by overriding its field, under its present or its former name. By then, the
// other parts have been built with the original.
import { type Context, PARTS } from "../context.ts";
import { DEFAULT_CLASSES, type PartClasses } from "../part_classes.ts";

type Fields = Record<string, unknown>;

/** The former name of each renamed field. */
const FORMER_NAMES: Readonly<Record<string, string>> = {
  voter: "seat",
  heartbeats: "introductions",
  rollbackDetector: "recollections",
  bootstrap: "foundings",
  quorumCheck: "reach",
};

/**
 * The fields whose parts have collaborators, or are collaborators, with the classes that build them. A part keeps each
 * collaborator under the same name as the node.
 */
const WIRED_CLASSES = {
  heartbeats: "Heartbeats",
  quorumCheck: "QuorumCheck",
  polls: "Polls",
  stateChecksums: "StateChecksums",
  time: "ClusterTime",
  syncSchedule: null,
  upgrade: "Upgrade",
  machines: "MachineVersions",
  bootstrap: "Bootstrap",
  identity: "Identity",
  copies: "CopyDetector",
  rollbackDetector: "RollbackDetector",
  memberChanges: "MemberChanges",
  voter: "Voter",
} as const;
const WIRED_PARTS = Object.keys(WIRED_CLASSES) as (keyof typeof WIRED_CLASSES)[];

/**
 * Lets a part be constructed from the node alone, as before 0.4. Its other dependencies are then copied from
 * `node[field]`.
 */
function fromNodeAlone<Class>(Part: Class, field: string): Class {
  return class extends (Part as new (...given: unknown[]) => Fields) {
    constructor(node: Fields, ...collaborators: unknown[]) {
      // A program may pass its own view of the node, which has only the public members.
      if (collaborators.length === 0 && !(PARTS in node)) {
        const original = node[field] as { readonly node: Context } | undefined;
        if (original?.node) Reflect.set(node, PARTS, original.node[PARTS]);
      }
      super(node, ...collaborators);
      if (collaborators.length > 0) return;
      for (const [key, value] of Object.entries(node[field]!)) this[key] ??= value;
    }
  } as Class;
}

/** The classes that a node uses by default. A program gets hold of one as the `constructor` of a part. */
export const RELEASED_CLASSES: PartClasses = Object.fromEntries(WIRED_PARTS.flatMap((field) => {
  const name = WIRED_CLASSES[field];
  return name === null ? [] : [[name, fromNodeAlone(DEFAULT_CLASSES[name], field)]];
}));

/** Returns the parts that `connectReplacements` looks after. */
export function wiredPartsOf(node: Context): readonly unknown[] {
  return WIRED_PARTS.map((name) => Reflect.get(node, name));
}

/** Puts each replacement wherever its original is held. `built` is the result of `wiredPartsOf` before any was made. */
export function connectReplacements(context: Context, built: readonly unknown[]): void {
  const node = context as unknown as Fields;
  for (const [index, name] of WIRED_PARTS.entries()) {
    const original = built[index];
    const formerName = FORMER_NAMES[name] ?? name;
    const replacement = node[formerName] === original ? node[name] : node[formerName];
    if (replacement === original) continue;
    node[name] = node[formerName] = replacement;
    const holders = (wiredPartsOf(context) as Fields[]).flatMap((
      part,
    ) => [part, part.admission, part.retirement, part.succession]);
    holders.push(node.firstQuota, node.transfer, ...Object.values(context[PARTS]));
    for (const holder of holders as (Fields | null | undefined)[]) {
      if (holder && holder[name] === original) holder[name] = replacement;
    }
  }
}
