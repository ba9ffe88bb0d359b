import { longTest } from "../permissions.ts";
import { assertStormsPass } from "../sim/storms.ts";
import { SUBJECTS } from "../sim/subjects.ts";
import { firstSoakSeed } from "../support/soak_seeds.ts";

for (const [name, subject] of Object.entries(SUBJECTS)) {
  longTest(`1,000 storms find no violation: ${name}`, () => void assertStormsPass(subject, 1000, firstSoakSeed(1000)));
}
