import { longTest } from "../../permissions.ts";
import { all } from "./programs.ts";
import { vaultFailover, vaultOutages } from "./vault.ts";

// Both scenarios wait for a lock delay to end, so they run together.
longTest("Vault keeps 10,000 secrets through a wiped node and a failover, and survives outages", async () => {
  await all([vaultFailover(10_000), vaultOutages()]);
}, { needs: ["vault"] });
