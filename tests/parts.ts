// Divides the long suite between .ci/run and .ci/soak, so that each test runs in exactly one of them.

/** The files whose long tests run in each part of the soak. */
export const SOAK_PARTS: Readonly<Record<string, readonly string[]>> = {
  "storms": [
    "tests/long/storms_test.ts",
    "tests/sim/storms/storms_test.ts",
    "tests/sim/storms/keyed_test.ts",
    "tests/sim/storms/liveness_test.ts",
    "tests/long/counterexamples_test.ts",
    "tests/long/standard_models_test.ts",
    "tests/sim/model_checker/gallery_test.ts",
    "tests/operator/operator_test.ts",
    "tests/sim/storms/search_test.ts",
    "tests/machine/examples_test.ts",
    "tests/node/replication/entry_size_test.ts",
    "tests/node/strategies/distance_test.ts",
    "tests/node/flow/flow_control_test.ts",
    "tests/sim/model_checker/search_test.ts",
    "tests/sim/storms/determinism_test.ts",
    "tests/sim/report/explain_test.ts",
    "tests/sim/drills/turns_test.ts",
    "tests/sim/faults/hosts_test.ts",
    "tests/sim/faults/extra_faults_test.ts",
    "tests/cli/sim_keyed_test.ts",
    "tests/machine/cluster_test.ts",
    "tests/node/membership/bootstrap_test.ts",
    "tests/node/strategies/group_commit_test.ts",
    "tests/client/calls/following_test.ts",
    "tests/client/calls/idle_watch_test.ts",
  ],
  "faults": [
    "tests/long/documents_test.ts",
    "tests/network/high_latency_test.ts",
    "tests/network/server_guides_test.ts",
    "tests/network/small_hosts_test.ts",
    "tests/network/host_limits_test.ts",
    "tests/long/rotation_test.ts",
    "tests/long/fatal_calls_test.ts",
    "tests/long/harmful_indexes_test.ts",
    "tests/embed/migrations_test.ts",
    "tests/server/consul/leaks_test.ts",
    "tests/server/consul/orphans_test.ts",
    "tests/network/network_test.ts",
    "tests/network/tunnel_test.ts",
    "tests/client/transport/dead_connections_test.ts",
    "tests/client/transport/slow_link_test.ts",
    "tests/cli/large_backup_test.ts",
    "tests/long/torture_test.ts",
    "tests/server/http/pages_test.ts",
    "tests/cli/outages_test.ts",
  ],
  "third-party": [
    "tests/server/consul/vault_test.ts",
    "tests/server/consul/patroni_test.ts",
    "tests/server/consul/tenants_test.ts",
    "tests/server/consul/clients_test.ts",
    "tests/server/consul/migration_test.ts",
    "tests/server/consul/traefik_import_test.ts",
    "tests/long/third_party_test.ts",
    "tests/long/env_tools_test.ts",
    "tests/long/properties_test.ts",
    "tests/long/cron_test.ts",
    "tests/server/http/java_test.ts",
  ],
  "packages": [
    "tests/long/packages_test.ts",
    "tests/long/release_test.ts",
    "tests/project/linked_project_test.ts",
    "tests/server/user_code/project_imports_test.ts",
  ],
  "node-js": [
    "tests/long/load_test.ts",
    "tests/long/node_js_test.ts",
    "tests/long/node_tools_test.ts",
    "tests/long/tickets_test.ts",
    "tests/long/tickets_page_test.ts",
  ],
  "containers": ["tests/containers/containers_test.ts"],
  "lab": [
    "tests/long/lab_page_test.ts",
    "tests/learn/lab/page_test.ts",
    "tests/learn/lab/free_play_page_test.ts",
    "tests/learn/lab/controls_page_test.ts",
    "tests/cli/demo_test.ts",
    "tests/long/lab_diagram_test.ts",
    "tests/long/lab_live_test.ts",
    "tests/long/lab_site_test.ts",
    "tests/long/ui_test.ts",
    "tests/learn/exercises/goals_test.ts",
    "tests/cli/exercise_test.ts",
    "tests/pictures/pictures_test.ts",
    "tests/learn/lab/diagram_page_test.ts",
    "tests/learn/lab/code_test.ts",
    "tests/learn/lab/link_test.ts",
    "tests/learn/lab/runs_test.ts",
    "tests/learn/lab/puzzles_test.ts",
    "tests/cli/exercise_folder_test.ts",
    "tests/cli/exercise_course_test.ts",
    "tests/cli/node_mistakes_test.ts",
    "tests/cli/check_test.ts",
  ],
};

/** The part with all other files, which runs for every change. */
export const DEFAULT_PART = "change";

/** The part of the soak with the tests that those files register with `repeatedTest` or `scaledTest`. */
export const REPETITIONS = "repetitions";

export const PARTS: readonly string[] = [DEFAULT_PART, REPETITIONS, ...Object.keys(SOAK_PARTS)];

export function partOf(file: string): string {
  return Object.keys(SOAK_PARTS).find((part) => SOAK_PARTS[part]!.includes(file)) ?? DEFAULT_PART;
}
