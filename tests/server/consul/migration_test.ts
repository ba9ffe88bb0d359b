import { longTest } from "../../permissions.ts";
import { migrate } from "./migration.ts";

longTest(
  "keys move from Consul and etcd unchanged, and a rollback leaves a service running",
  () => migrate(300, () => {}),
  { needs: ["consul", "etcd", "etcdctl"] },
);
