import { FINISH_OTHERS } from "./adopting.ts";
import { AFTER_YOU } from "./backoff.ts";
import { CATCH_UP, KEEP_TRYING, ONE_AFTER_ANOTHER } from "./chain.ts";
import { SURVIVE_A_CRASH } from "./durability.ts";
import type { Lesson } from "./lesson.ts";
import { ONE_SPEAKS, SKIP_PHASE_ONE, YOUR_TURN } from "./master.ts";
import { CHANGE_OF_MIND } from "./promises.ts";
import { TWO_NODES, TWO_OF_THREE } from "./quorums.ts";
import { WHOLE_ROUND } from "./round.ts";

/** The lessons, under the titles of the two halves of the course. */
export const COURSE: Readonly<Record<string, readonly Lesson[]>> = {
  "Paxos: choose one value": [
    TWO_NODES,
    TWO_OF_THREE,
    CHANGE_OF_MIND,
    FINISH_OTHERS,
    SURVIVE_A_CRASH,
    AFTER_YOU,
    WHOLE_ROUND,
  ],
  "Multi-Paxos: build it from its parts": [
    ONE_AFTER_ANOTHER,
    KEEP_TRYING,
    CATCH_UP,
    SKIP_PHASE_ONE,
    ONE_SPEAKS,
    YOUR_TURN,
  ],
};

export const LESSONS: readonly Lesson[] = Object.values(COURSE).flat();
