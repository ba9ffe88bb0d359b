// Which tests of a release `deno task fault previous-tests` runs, and how today's program may differ from them.
import type { Difference } from "./previous_verdict.ts";

/**
 * Files and folders of the release, slowest first. A filter selects tests by title, in files whose other tests read the
 * source text or start third-party programs.
 */
export const SUITE: readonly (readonly [path: string, filter?: string])[] = [
  ["tests/project/commands_test.ts"],
  ["tests/server/consul/scenarios_test.ts", "a session lasts"],
  ["tests/long/rotation_test.ts"],
  ["tests/long/process_test.ts"],
  ["tests/long/documents_test.ts"],
  ["tests/cli"],
  ["tests/server/http"],
  ["tests/client"],
  ["tests/server/consul/api_test.ts"],
  ["tests/server/consul/cluster_test.ts"],
  ["tests/server/consul/transactions_test.ts"],
  ["tests/project/protocol_test.ts"],
  ["tests/project/readme_test.ts", "the demo prints"],
  ["tests/project/reference_test.ts", "json.md lists the fields"],
];

/** Files of the release that are left out, with the reason. The unit tests of a deleted internal module belong here. */
export const OMITTED: Readonly<Record<string, string>> = {
  "src/docs/internals/contributing.md": "its commands run the project's tests",
  "src/docs/internals/testing.md": "its commands run the fault tests",
  "tests/cli/timer_keys_test.ts": "its only test expects advice in JSON; today's suite has it with paxos machine",
  "tests/http/access_test.ts": "its only test expects 401 under /v1/; today's suite has it with Consul's 403",
  "tests/http/https_limits_test.ts": "the internal HTTPS listener and its connection limit were replaced",
  "tests/http/relay_route_test.ts": "its set-up uses the deleted class Admission; today's suite has the same tests",
  "tests/http/responses_test.ts": "it uses the deleted wrapper of Deno.serve; today's suite has the same test",
};

/** Further files that are left out of the releases before 0.8, in which they were rewritten. */
export const OMITTED_BEFORE_0_8: Readonly<Record<string, string>> = {
  "tests/cli/late_interruption_test.ts": "its only test expects a node to exit, which now survives that interruption",
  "tests/server/http/lost_step_test.ts": "it sets the deleted internal hasLostStep; today's suite has the same tests",
  "tests/server/http/paused_calls_test.ts":
    "a changed index function no longer pauses its calls; today's suite has both tests with a failed index",
};

/**
 * Internal exports that were renamed, such as `"src/a.ts#before": "src/b.ts#after"`. One that has only moved needs no
 * entry, unless its name is ambiguous.
 */
export const RENAMED: Readonly<Record<string, string>> = {
  "src/cli/shared/listing.ts#keyLine": "src/cli/shared/listing.ts#textField",
  "src/check/search.ts#Search": "src/sim/model_checker/search.ts#Search",
  "src/sim/search.ts#Search": "src/sim/storms/search.ts#Search",
  "src/platform/platform.ts#streamOf": "src/system/platform/deno_streams.ts#streamOf",
};

const NEW_COMMAND: Difference = {
  file: "tests/cli/run_test.ts",
  test: "--help lists every command once, grouped by purpose, with serve and propose first",
  reason: "there is the new command machine",
};

/** Accepted differences by release. One that users can notice also belongs in the changelog. */
export const ACCEPTED: Readonly<Record<string, readonly Difference[]>> = {
  "0.4": [
    NEW_COMMAND,
    {
      file: "tests/project/commands_test.ts",
      test: "the commands in src/docs/guides/exercises.md behave as documented [long]",
      reason: "the storms have more kinds of faults, so the starter file fails with another story",
    },
    ...[
      "the console says once what it hides, and shows the round of instance 0",
      "the console shows the poll behind a read",
    ].map((test) => ({
      file: "tests/cli/console_test.ts",
      test,
      reason: "a new node summarizes its first seconds, and the clock of this test's log stands still",
    })),
    {
      file: "tests/cli/demo_test.ts",
      test: "the demo tour fails if a value is not chosen",
      reason: "the tour asks for the status, which this test's stub lacks; today's suite has the same test",
    },
    {
      file: "tests/cli/commands_test.ts",
      test: "status reports the members and the quorum, and a blocked propose prints the reason",
      reason: "a further line shows the program versions; today's suite has the same test",
    },
    ...[
      "a prefix is listed in order, watched through writes and deletions, and deleted",
      "?cas and /txn write all or nothing",
      "/changes waits for whole transactions, resumes on another node, and reports a gap",
    ].map((test) => ({
      file: "tests/http/store_test.ts",
      test,
      reason: "an entry also has its flags; today's suite has the same test",
    })),
    {
      file: "tests/project/reference_test.ts",
      test: "json.md lists the fields of every command's JSON output [long]",
      reason: "entries also have flags, and a status also has program_version",
    },
    {
      file: "tests/cli/lab_test.ts",
      test: "--attach takes the addresses of nodes and nothing else",
      reason: "it also takes HTTPS addresses",
    },
    {
      file: "tests/cli/handler_test.ts",
      test: "a step that has ended is not waited for, even if nobody reaps it",
      reason: "the internal process list is asynchronous; today's suite has the same test",
    },
    ...[
      "a .env line that programs read differently is refused with its number, and without its value",
      "a .env file expands earlier names within a limit, and shows all its errors in one run",
    ].map((test) => ({
      file: "tests/cli/import_formats_test.ts",
      test,
      reason: "lines that dotenv, python-dotenv and Compose read alike are accepted",
    })),
    {
      file: "tests/cli/run_test.ts",
      test: "commands.md matches the output of `deno task generate commands`",
      reason: "the help describes --no-process-group and piped listings",
    },
    {
      file: "tests/cli/exercise_test.ts",
      test: "exercise refuses invalid arguments without writing a file",
      reason: "there is an exercise 6; today's suite has the same test with 7",
    },
    {
      file: "tests/cli/doctor_test.ts",
      test: "doctor reports a mismatched cluster name or lease configuration [long]",
      reason: "two of three new nodes admit a third with another lease window",
    },
    {
      file: "tests/client/kv_test.ts",
      test: "kv is refused clearly while a member is not known to support it",
      reason: "two of three new nodes have a store",
    },
    {
      file: "tests/cli/kv_test.ts",
      test: "a cluster without transactions is backed up and restored with single reads and writes",
      reason: "two of three new nodes have transactions",
    },
    {
      file: "tests/cli/kv_test.ts",
      test: "kv refuses bad arguments before it contacts a node",
      reason: "completion also offers kv history and kv rollback; today's suite has the same test",
    },
    ...[
      "ambiguous keys and values are listed as JSON strings",
      "a binary value is listed with its size, on a terminal also with a digest, and unlike any text",
      "no two entries are listed alike, even without trailing spaces",
    ].map((test) => ({
      file: "tests/cli/listing_test.ts",
      test,
      reason: "a pipe gets keys and values without quotes, as in 0.3",
    })),
  ],
  "0.5": [
    NEW_COMMAND,
    ...([
      ["consul/api", "the access rules cover every store route, and Consul routes take Consul's tokens"],
      ["http/rights", "a removed or narrowed token loses its open watches, and other watches go on"],
      [
        "http/routes",
        "every route serves exactly the tokens that have its right, and shows no others a foreign key [long]",
      ],
    ] as const).map(([file, test]) => ({
      file: `tests/${file}_test.ts`,
      test,
      reason: "under /v1/, tokens get Consul's answers: 403 for 401, a public status, and filtered listings",
    })),
    {
      file: "tests/cli/exercise_folder_test.ts",
      test: "the copied types contain no answer",
      reason: "the copies for editors are in the folders of today's source; today's suite has the same test",
    },
    {
      file: "tests/http/access_races_test.ts",
      test: "a request is either refused or written when its token is removed, never both",
      reason: "a removed token is told that it is unknown; today's suite has the same test",
    },
    {
      file: "tests/cli/import_formats_test.ts",
      test: "JSON that may be an export needs --format, wherever the names are",
      reason: "YAML is no longer refused; today's suite has the other cases",
    },
    {
      file: "tests/cli/separate_clusters_test.ts",
      test: "recover keeps the directory's owner, and doctor then blames the nodes with old files [long]",
      reason: "old nodes now exit beside a recovered cluster; today's suite has the test with nodes that do not",
    },
    {
      file: "tests/cli/deletion_test.ts",
      test: "a doubtful deletion needs --force on a terminal, and only warns in a script",
      reason: "as in 0.4, a backup without keys under --prefix empties it; today's suite has the other cases",
    },
    {
      file: "tests/cli/run_test.ts",
      test: "commands.md matches the output of `deno task generate commands`",
      reason: "the help describes the limits of tokens and lease revoke --granted-by, and one open file per connection",
    },
    {
      file: "tests/cli/reports_test.ts",
      test: "an older node that arrives late is the only finding, even if it alone was asked",
      reason: "a new cluster has protocol version 5; today's suite has the same test",
    },
    ...([
      ["dry_run", "the dry run finds each kind of state machine bug and shrinks it to the fewest commands"],
      ["node_mistakes", "sim --node reports a command's clock plainly, and exits with code 1 [long]"],
      ["sim_keyed", "the dry run finds each kind of bug in a keyed machine, with the fewest commands"],
      ["sim_keyed", "storms find a keyed machine's module variable and its failing upgrade"],
    ] as const).map(([file, test]) => ({
      file: `tests/cli/${file}_test.ts`,
      test,
      reason: "clocks, random numbers and module variables split no replicas; today's suite has it with everyNode",
    })),
    ...[
      "HTTP/1 requests outlast a new certificate and a shutdown",
      "HTTP/2 requests outlast a new certificate and a shutdown",
      "an HTTPS handler sees the client's own address, and notices when it leaves",
      "HTTPS stops reading from one side while the other does not read",
      "an HTTPS port closes connections with plain, damaged or truncated input, and goes on serving",
      "the lab follows a node over HTTPS, and says when it lacks the issuer or a token",
      "every layout of PEM files that Deno.serve accepts is served",
    ].map((test) => ({
      file: "tests/http/certificate_test.ts",
      test,
      reason: "it constructs the deleted class HttpsListener; today's suite has the same test",
    })),
    ...([
      ["event_feed", "the event feed admits 16 readers and frees a slot when one disconnects"],
      ["limits", "large responses wait for earlier ones, and requests beyond the limit get 503"],
      ["pages", "a streamed list breaks off if a page fails, and gives its place to the next"],
    ] as const).map(([file, test]) => ({
      file: `tests/http/${file}_test.ts`,
      test,
      reason: "the same limit has moved to an internal pool; today's suite tests it there",
    })),
    ...([
      ["consul/api", "an unknown outcome or a busy node is a 500, never false"],
      ["http/rights", "a relative link allows for the dot segments that a client resolves"],
      ["http/values", "every write outcome maps to a documented status code, with Retry-After only when busy"],
    ] as const).map(([file, test]) => ({
      file: `tests/${file}_test.ts`,
      test,
      reason: "internal routes no longer use the runtime's Response; today's suite has the same test",
    })),
    {
      file: "tests/consul/cluster_test.ts",
      test: "a node that is outvoted while a stale query waits does not answer from its own copy",
      reason: "internal routes no longer use the runtime's Response; today's suite has the same test",
    },
  ],
  "0.6": [
    NEW_COMMAND,
    {
      file: "tests/cli/outage_cause_test.ts",
      test: "an outage is final if a majority has another cluster name, or a node has the newly configured one",
      reason: "its stub of the client lacks the refusal's code; today's suite has the same test",
    },
    {
      file: "tests/cli/run_test.ts",
      test: "commands.md matches the output of `deno task generate commands`",
      reason: "the help has new options and texts, which the old page lacks",
    },
    {
      file: "tests/project/protocol_test.ts",
      test: "a real node answers every datagram of the example conversation as shown",
      reason: "its scripted peers claim protocol version 6, so the node upgrades; today's suite has the same test",
    },
    {
      file: "tests/cli/separate_clusters_test.ts",
      test: "recover keeps the directory's owner, and doctor then blames the nodes with old files [long]",
      reason: "a further line shows the finding's code; today's suite has the same test",
    },
  ],
  "0.7": [
    NEW_COMMAND,
    {
      file: "tests/cli/run_test.ts",
      test: "commands.md matches the output of `deno task generate commands`",
      reason: "the page is shorter, and the help has new texts; the recorded options.json checks every old option",
    },
    {
      file: "tests/project/protocol_test.ts",
      test: "a real node answers every datagram of the example conversation as shown",
      reason: "its scripted peers claim protocol version 7, so the node upgrades; today's suite has the same test",
    },
    {
      file: "tests/server/http/live_queries_test.ts",
      test: "live queries",
      reason: "it awaits a poll at every node, and patches a part that has moved; today's suite has the same test",
    },
    {
      file: "tests/server/http/machine_test.ts",
      test: "each route charges a call to the caller's token, whichever one the request names",
      reason: "it patches an internal part that is now in the runtime; today's suite has the same test",
    },
    {
      file: "tests/cli/migrated_backup_test.ts",
      test: "a machine with migrations is restored and repaired in place",
      reason: "a backup that lacks an index of the file is no longer refused; today's suite has the other cases",
    },
    {
      file: "tests/cli/sim_migrations_test.ts",
      test: "the dry run finds each kind of mistake in a deploy",
      reason: "adding or changing an index without a version is no mistake now; today's suite has the other cases",
    },
    {
      file: "tests/server/http/routes_test.ts",
      test: "every route has requests that state its rights",
      reason: "the internal table of routes also has /serving; today's suite has the same test",
    },
  ],
  "0.8": [
    NEW_COMMAND,
    {
      file: "tests/cli/one_node_test.ts",
      test: "kv del names a command that removes the rows of an action or of a kept result",
      reason: "the advice names paxos machine instead of a call in JSON; today's suite has the same test",
    },
    {
      file: "tests/cli/run_test.ts",
      test: "commands.md matches the output of `deno task generate commands`",
      reason: "the help describes status --saved; the recorded options.json checks every old option",
    },
    {
      file: "tests/project/protocol_test.ts",
      test: "a real node answers every datagram of the example conversation as shown",
      reason: "its scripted peers claim protocol version 8, so the node upgrades; today's suite has the same test",
    },
    {
      file: "tests/client/transport/slow_queries_test.ts",
      test: "answers that would overflow the socket's buffer together come over TCP",
      reason: "it counts datagrams, and the queries are now one request; today's test sends them to a named node",
    },
  ],
};
