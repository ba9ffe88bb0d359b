// Lets simulated hosts keep a journal, with thresholds so small that a few writes need checkpoints and transfers.
import type { Random } from "../../machine/define/random.ts";
import { BLOCK_BYTES } from "../../node/log/frames.ts";
import type { NodeState } from "../../node/node_state.ts";
import { DEFAULT_SIZES, type Sizes } from "../../node/sizes.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { MAX_ENTRY_BYTES } from "../../store/limits.ts";

/**
 * How the hosts of a cluster keep their journals.
 *
 * @internal
 */
export interface Logging {
  readonly sizes: Sizes;
  /** A host that saves whole states instead, as one with its own `Store` does. */
  readonly except?: string;
}

/** A history weight that no storm reaches. */
const UNLIMITED_WEIGHT = 100_000_000;

/** The thresholds of a server. A schedule is saved as JSON, so none may be infinite. */
export const SERVER_LOGGING: Logging = { sizes: { ...DEFAULT_SIZES, history: UNLIMITED_WEIGHT } };

/** Draws small thresholds. For scale, one write weighs about 320, and one key in a page 120. */
export function drawLogging(
  random: Random,
  nodes: readonly string[],
  hasBulkWork = false,
  groupsCalls = false,
): Logging {
  const segment = random.pick([50, 50, 400, 1000]);
  const hasException = random.chance(0.12);
  return {
    sizes: {
      // With the smallest segments, an entry holds only one update, so that any queue needs several entries.
      entry: segment === 50 ? 40 : MAX_ENTRY_BYTES,
      slice: random.pick([200, 200, 400, 2000]),
      unasked: random.pick([0, 400, 2000]),
      segment,
      journal: BLOCK_BYTES * random.pick([2, 8, 40]),
      history: random.pick([400, 1500, UNLIMITED_WEIGHT]),
      answer: segment > 400 ? 100 : 1,
      ...(hasBulkWork && { pageWrites: random.pick([1, 2, 4, 12]) }),
      // Only calls that are known to be quick join a batch or follow a worker's report,
      // and a storm has too few to show that.
      ...(groupsCalls && random.chance(0.75) && { quickCalls: 0 }),
    },
    ...(hasException && { except: random.pick(nodes) }),
  };
}

/**
 * Returns sizes that grow with the store. A user's commands may write thousands of items, whose transfer in tiny pieces
 * would look like a livelock.
 */
export function growingSizes(sizes: Sizes, weight: () => number): Sizes {
  const factor = (): number => Math.max(1, Math.floor(weight() / 4000));
  const grown = (name: "slice" | "segment") => ({
    get: () => Math.min(sizes[name] * factor(), DEFAULT_SIZES[name]),
  });
  return Object.defineProperties({ ...sizes }, {
    slice: grown("slice"),
    segment: grown("segment"),
    pageWrites: { get: () => sizes.pageWrites && sizes.pageWrites * factor() },
  });
}

/** Returns a node's state with its keys. */
export function wholeStateOf(node: ReplicatedValue): NodeState {
  const state = node.save();
  return state.snapshot.digest === undefined ? state : { ...state, snapshot: node.state.save() };
}
