import { longTest } from "../permissions.ts";
import { CALLER_SUBJECTS } from "../sim/storms/caller_subjects.ts";
import { DEPLOY_SUBJECTS } from "../sim/storms/deploy_subjects.ts";
import { KEYED_SUBJECTS } from "../sim/storms/keyed_subjects.ts";
import { assertStormsPass } from "../sim/storms/storms.ts";
import { SUBJECTS } from "../sim/storms/subjects.ts";
import { firstSoakSeed } from "../support/soak_seeds.ts";

for (const [name, subject] of Object.entries(SUBJECTS)) {
  longTest(`1,000 storms find no violation: ${name}`, () => void assertStormsPass(subject, 1000, firstSoakSeed(1000)));
}

for (const [name, subject] of Object.entries({ ...KEYED_SUBJECTS, ...DEPLOY_SUBJECTS, ...CALLER_SUBJECTS })) {
  longTest(`250 storms find no violation: ${name}`, () => void assertStormsPass(subject, 250, firstSoakSeed(250)));
}
