// The planted bugs that `paxos check` can find, each with its model.
import type { Plan } from "./model.ts";
import { PLANS } from "./models.ts";

/** The model in which a bug is found. */
interface GalleryEntry {
  readonly bug: string;
  readonly plan: string;
  readonly nodes: number;
}

const entry = (bug: string, plan: string, nodes = 3): GalleryEntry => ({ bug, plan, nodes });

export const GALLERY: readonly GalleryEntry[] = [
  entry("accept-keeps-promise", "decision"),
  entry("accept-promise-not-saved", "restart"),
  entry("accepted-survives-instance", "chain-retry"),
  entry("answers-older", "chain"),
  entry("catchup-forgets-lease", "lease-skipped"),
  entry("cluster-id-omits-members", "founding"),
  // With three nodes, two promises are a quorum, so no promise would have to be counted twice.
  entry("duplicate-counts-twice", "decision-unheard", 5),
  entry("first-accepted-wins", "retry"),
  entry("forget-disk", "restart"),
  entry("founds-unasked", "founding"),
  entry("learner-mixes-ids", "decision"),
  entry("learner-mixes-instances", "chain"),
  entry("late-request-evicts", "late-request"),
  entry("lease-outlives-master", "lease-handover"),
  entry("master-counts-from-learning", "lease-takeover"),
  entry("own-value-wins", "decision"),
  entry("prepare-outlives-members", "replacement"),
  entry("promise-dies-with-instance", "chain"),
  entry("proposes-before-admission", "readmission"),
  entry("quorum-minus-one", "decision"),
  entry("restart-forgets-lease", "lease-handover-restart"),
  entry("reuse-proposal-id", "restart"),
  entry("speak-before-save", "restart"),
  entry("stale-promise-counts", "retry"),
  entry("value-and-index-apart", "chain-restart"),
  entry("votes-before-admission", "readmission"),
];

export function planOf(name: string): Plan | undefined {
  return PLANS.find((plan) => plan.name === name);
}
