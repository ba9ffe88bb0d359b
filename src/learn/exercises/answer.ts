// Turns the exports of a learner's file into a part of the node.
import type { AcceptorState } from "../../paxos/instance/acceptor.ts";
import type { PaxosInstance } from "../../paxos/instance/instance.ts";
import type { ProposalMessage } from "../../paxos/instance/messages.ts";
import { type Counter, installCounter } from "./counter.ts";
import { ExerciseChain } from "./exercise_chain.ts";
import type { PartName, Strategy } from "./parts.ts";

/** A function of an answer that has returned a wrong result. */
export interface Culprit {
  readonly part: PartName;
  readonly method: string;
}

/** An answer that does not have the shape that its starter file has. */
export class MalformedAnswer extends Error {
  /**
   * `culprit` names the function at fault if it has already returned, because the stack trace then does not show it.
   */
  constructor(message: string, readonly culprit?: Culprit) {
    super(message);
  }
}

/** The exports of an answer to exercise 1. */
export const ROLE_FUNCTIONS: readonly string[] = ["receivePrepare", "receiveAccept", "safeValue"];

type Exports = Readonly<Record<string, unknown>>;
type Rule = (...args: unknown[]) => unknown;

/** Throws a `MalformedAnswer`, or whatever the file's code throws. */
export function partOf(name: PartName, exports: Exports): Strategy {
  if (name === "acceptor") return rolesOf(exports);
  if (name === "counting") return countingOf(exports);
  const strategy = exports.default as Strategy;
  const isMixin = typeof strategy === "function" && !isClass(strategy);
  const prototype: unknown = isMixin ? strategy(ExerciseChain)?.prototype : null;
  if (!(prototype instanceof ExerciseChain)) {
    throw new MalformedAnswer("its default export must be a function that takes `Base` and returns a subclass of it");
  }
  if (name === "lease" && Object.getOwnPropertyDescriptor(prototype, "isMaster")?.get === undefined) {
    throw new MalformedAnswer("its class must have the getter `get isMaster(): boolean`");
  }
  return (Base) =>
    class Checked extends strategy(Base) {
      override nextEntry(): unknown {
        const entry = super.nextEntry();
        if (entry !== undefined) return entry;
        const culprit = { part: name, method: "nextEntry" };
        throw new MalformedAnswer("nextEntry returned undefined. Return an entry, or null", culprit);
      }
    };
}

function isClass(value: unknown): boolean {
  return typeof value === "function" && /^class\b/.test(Function.prototype.toString.call(value));
}

/** Changes the roles of each instance, whichever classes the other strategies have given them. */
function changingRoles(change: (instance: PaxosInstance<unknown>) => void): Strategy {
  return (Base) =>
    class Roles extends Base {
      override createInstance(state?: AcceptorState<unknown>): PaxosInstance<unknown> {
        const instance = super.createInstance(state);
        change(instance);
        return instance;
      }
    };
}

function countingOf(exports: Exports): Strategy {
  const Given = exports.default as new (quorumSize: number) => Counter;
  const sample = isClass(Given) ? new Given(2) : null;
  for (const method of ["prepare", "receivePromise", "receiveAccepted"] as const) {
    if (typeof sample?.[method] === "function") continue;
    throw new MalformedAnswer(`its default export must be a class with the method ${method}`);
  }
  const checked = (method: keyof Counter, result: unknown): boolean => {
    if (typeof result === "boolean") return result;
    const text = `${method} returned ${JSON.stringify(result)}. Return true or false`;
    throw new MalformedAnswer(text, { part: "counting", method });
  };
  return changingRoles((instance) => {
    const counter = new Given(instance.quorumSize);
    installCounter(instance, {
      prepare: (proposalId) => counter.prepare(proposalId),
      receivePromise: (from, promise) => checked("receivePromise", counter.receivePromise(from, promise)),
      receiveAccepted: (from, vote) => checked("receiveAccepted", counter.receiveAccepted(from, vote)),
    });
  });
}

function rolesOf(exports: Exports): Strategy {
  const [receivePrepare, receiveAccept, safeValue] = ROLE_FUNCTIONS.map((name) => {
    if (typeof exports[name] === "function") return exports[name] as Rule;
    throw new MalformedAnswer(`it must export the function ${name}`);
  }) as [Rule, Rule, Rule];
  return changingRoles(({ acceptor, proposer }) => {
    Object.assign(acceptor, {
      receivePrepare: (prepare: unknown) => checkReply("receivePrepare", receivePrepare(acceptor, prepare)),
      receiveAccept: (accept: unknown) => checkReply("receiveAccept", receiveAccept(acceptor, accept)),
    });
    Object.assign(proposer, {
      safeValue() {
        const value = safeValue([...proposer.promises.values()], proposer.proposedValue);
        if (value !== undefined) return value;
        throw new MalformedAnswer(
          "safeValue returned undefined. Return a reported value, or ownValue",
          { part: "acceptor", method: "safeValue" },
        );
      },
    });
  });
}

/** The fields of each reply besides its type. */
const REPLIES: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  receivePrepare: { promise: ["proposalId", "acceptedId", "acceptedValue"], nack: ["proposalId", "promisedId"] },
  receiveAccept: { accepted: ["proposalId"], nack: ["proposalId", "promisedId"] },
};

/**
 * Checks the fields of a reply. Answers are not type-checked, so a missing field would otherwise fail far from its
 * cause.
 */
function checkReply(rule: string, given: unknown): unknown {
  const reply = (given ?? {}) as ProposalMessage<string> & Record<string, unknown>;
  const fields = REPLIES[rule]![reply.type];
  if (fields?.every((field) => reply[field] !== undefined)) return reply;
  const shapes = Object.entries(REPLIES[rule]!).map(([type, names]) => `{ type: "${type}", ${names.join(", ")} }`);
  const text = `${rule} returned ${JSON.stringify(given)}. Return ${shapes.join(" or ")}`;
  throw new MalformedAnswer(text, { part: "acceptor", method: rule });
}
