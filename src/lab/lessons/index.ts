import { FINISH_OTHERS } from "./adopting.ts";
import { TWO_MACHINES, TWO_OF_THREE } from "./quorums.ts";
import { ONE_AFTER_ANOTHER, ONE_SPEAKS } from "./chain.ts";
import { AFTER_YOU } from "./backoff.ts";
import { SURVIVE_A_CRASH } from "./durability.ts";
import type { Lesson } from "./lesson.ts";
import { CHANGE_OF_MIND } from "./promises.ts";

export const LESSONS: readonly Lesson[] = [
  TWO_MACHINES,
  TWO_OF_THREE,
  CHANGE_OF_MIND,
  FINISH_OTHERS,
  SURVIVE_A_CRASH,
  AFTER_YOU,
  ONE_AFTER_ANOTHER,
  ONE_SPEAKS,
];
