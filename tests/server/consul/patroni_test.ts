import { longTest } from "../../permissions.ts";
import { PATRONI_NEEDS, patroniFaults } from "./patroni.ts";
import { all } from "./programs.ts";

longTest("Patroni keeps one primary through a rolling restart, a partition, a switchover and a crash", async () => {
  await all([false, true].map((isMaster) => patroniFaults(isMaster, 1)));
}, { needs: PATRONI_NEEDS });
