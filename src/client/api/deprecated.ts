// Deprecated call signatures, which take the node as first argument and a condition as an object.
import { jsonBytes, MAX_COMMAND_BYTES } from "../../node/state/limits.ts";
import type { CallOptions, ClientOptions, ProposeOptions } from "./options.ts";
import type { ProposeOutcome } from "./outcomes.ts";
import { within } from "../../system/platform/within.ts";

/** Maximum time that `proposeWithoutAnswer` waits before returning. */
const SEND_WAIT_MS = 500;

/** The options of a client that asks nodes of any cluster. */
export type FormerOptions = Omit<ClientOptions, "cluster"> & Partial<ClientOptions>;

/** A condition for setting a value: the current value (`null` for none), or the instance that set it. */
export type Condition =
  | { readonly kind: "value"; readonly value: string | null }
  | { readonly kind: "instance"; readonly instanceNumber: number };

/** Call options with a `Condition` object. */
export interface ConditionOptions extends CallOptions {
  /** The condition. Use `expect` or `expectInstance` instead. */
  readonly condition?: Condition;
}

/** The client's deprecated methods. */
export abstract class DeprecatedCalls {
  /** The known nodes. */
  abstract get nodes(): readonly string[];
  /** Sets a value. */
  abstract propose(value: string | null, options?: ProposeOptions): Promise<ProposeOutcome>;

  /**
   * The known nodes.
   *
   * @deprecated Use `nodes`.
   */
  get uids(): readonly string[] {
    return this.nodes;
  }

  /**
   * Sets a value if this is the current one.
   *
   * @deprecated Use `propose(value, { expect })`.
   */
  compareAndSet(
    node: string | null,
    expect: string | null,
    value: string,
    options: CallOptions = {},
  ): Promise<ProposeOutcome> {
    return this.propose(value, { ...options, ...nodeOption(node), expect });
  }

  /**
   * Proposes a value without reporting the outcome. The value may be lost.
   *
   * @deprecated Use `propose(value, { node })`.
   */
  async proposeWithoutAnswer(node: string, value: string): Promise<void> {
    const sizeError = unansweredSizeError(value);
    if (sizeError !== null) throw new RangeError(sizeError);
    await within(SEND_WAIT_MS, this.propose(value, { node }));
  }
}

/**
 * Returns an error if the value is too large to send without an answer, otherwise `null`. A store without a quota would
 * refuse it unnoticed.
 */
export function unansweredSizeError(value: string): string | null {
  const bytes = jsonBytes({ value });
  if (bytes <= MAX_COMMAND_BYTES) return null;
  return `the value takes ${bytes} bytes as JSON, and ${MAX_COMMAND_BYTES} is the limit without an answer: wait for the outcome`;
}

/** Normalizes both signatures of `propose` to the current one. */
export function proposeArguments(
  first: string | null,
  second: string | ProposeOptions = {},
  { condition, ...options }: ConditionOptions = {},
): [value: string | null, options: ProposeOptions] {
  if (typeof second !== "string") return [first, second];
  const [expect, expectInstance] = condition?.kind === "instance"
    ? [undefined, condition.instanceNumber]
    : [condition?.value, undefined];
  return [second, {
    ...{ ...options, ...nodeOption(first) },
    ...(expect !== undefined && { expect }),
    ...(expectInstance !== undefined && { expectInstance }),
  }];
}

/** Returns the options of `get` or `watch`, which may follow the name of a node. */
export function optionsOf<O extends object>(first: string | null | O = {} as O, options: O = {} as O): O {
  return typeof first === "object" && first !== null ? first : { ...options, ...nodeOption(first) };
}

function nodeOption(node: string | null): { readonly node?: string } {
  return node === null ? {} : { node };
}
