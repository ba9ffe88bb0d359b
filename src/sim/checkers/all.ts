import type { Checker } from "./checker.ts";
import { AgreementChecker } from "./agreement.ts";
import { ChainChecker, ChecksumChecker } from "./chain.ts";
import { ExplanationChecker, MastershipChecker } from "./reports.ts";
import { ExactlyOnceChecker, OutcomeChecker, ProposalChecker, ValidityChecker } from "./entries.ts";
import { PromiseChecker } from "./promises.ts";
import { ResumptionChecker } from "./resumption.ts";
import { StoreChecker } from "./store.ts";
import type { TrueChain } from "./true_chain.ts";
import { WatchChecker } from "./watches.ts";

/**
 * Returns the checkers that run on every step. `repeats` is for state machines, whose clients may send equal
 * values.
 */
export function stepCheckers(chain: TrueChain, repeats = false): Checker[] {
  return [
    new AgreementChecker(chain),
    new ValidityChecker(),
    new PromiseChecker(),
    new ProposalChecker(),
    new ChainChecker(chain),
    new ChecksumChecker(),
    new ExactlyOnceChecker(repeats),
    new OutcomeChecker(),
    new MastershipChecker(),
    new ExplanationChecker(),
    new StoreChecker(chain),
    new WatchChecker(chain),
    new ResumptionChecker(),
  ];
}
