import { serve } from "../../../src/cli/serve/serve.ts";
import { variablesOf, withVariables } from "../../../src/cli/serve/variables.ts";
import { parseCommandLine } from "../../../src/cli/shared/arguments.ts";
import {
  builtInConfiguration,
  currentNodes,
  loadConfiguration,
  type LoadOptions,
  parseConfiguration,
} from "../../../src/system/config/configuration.ts";
import { APPLICATION_KEYS, CLUSTER_KEYS, formsOf, variableOf } from "../../../src/system/config/environment.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { sampledTest, systemTest } from "../../permissions.ts";
import { read } from "../../support/documents.ts";

type Variables = Readonly<Record<string, string>>;

const PAXOS_NODES = "A=a,B=b";
const FILE = '{"cluster": "filed", "nodes": {"A": {"host": "x", "port": 1}, "B": {"host": "y", "port": 1}}}';
const WITH_FILE = { readFile: () => new TextEncoder().encode(FILE) };
const ALL = [...[...CLUSTER_KEYS, ...APPLICATION_KEYS].map(variableOf), ...variablesOf(serve.options!).values()]
  .flatMap(formsOf);

function load(variables: Variables, options: LoadOptions = {}) {
  const readFile = () => {
    throw Object.assign(new Error("missing"), { code: "ENOENT" });
  };
  return loadConfiguration({ env: (name) => variables[name], readFile, ...options });
}

/** Returns the arguments of `serve` that are set, and its warnings. */
function served(args: string[], variables: Variables, options: LoadOptions = {}): [object, string[]] {
  const typed = parseCommandLine(args, serve);
  const { given, warnings } = withVariables(typed, serve.options!, load(variables, options), (name) => variables[name]);
  return [Object.fromEntries(Object.entries(given).filter(([, value]) => value)), warnings];
}

Deno.test("variables give the same configuration as a file", () => {
  const loaded = load({
    PAXOS_NODES: "A=db:7, B=[::1]:8\nC=::1 D=[::1],",
    PAXOS_CLUSTER: "007",
    PAXOS_JOIN: "True",
    PAXOS_STATE_DIR: "data",
    PAXOS_LEASE_WINDOW_MS: "500",
    PAXOS_SECRET: "",
    PAXOS_TAKEOVER_MS: " ",
  });
  const at = (port: number) => ({ host: "::1", port });
  const nodes = { A: { host: "db", port: 7 }, B: at(8), C: at(1234), D: at(1235) };
  const file = { nodes, cluster: "007", join: true, stateDir: "data", leaseWindowMs: 500 };
  assertEquals(loaded, parseConfiguration(JSON.stringify(file), "the environment"));
  assertEquals(currentNodes(loaded), {});
});

Deno.test("an invalid variable is named in the error", () => {
  const invalid = {
    PAXOS_NODES: ["A=a:0", "A=a,A=b", "A=a:1,b:1", "A=a:0,B=b", "A=0.0.0.0,B=b", "A=tcp://a:1,B=b", "A.1=a:1,B.1=a:1"],
    PAXOS_CLUSTER: ["a b"],
    PAXOS_JOIN: ["maybe"],
    PAXOS_NODE: ["A"],
    PAXOS_FOUNDING_MS: ["1s"],
    PAXOS_BACKOFF_MAX_MS: ["1"],
    PAXOS_BACKOFF_MIN_MS: ["9999"],
    PAXOS_URLS: [","],
  };
  for (const [name, texts] of Object.entries(invalid)) {
    for (const text of texts) {
      assertThrows(() => load({ PAXOS_NODES, [name]: text }, { allowsUrls: true }), ConfigurationError, name);
    }
  }
  assertThrows(() => load({ PAXOS_NODES, PAXOS_SECRET: "s", PAXOS_SECRET_FILE: "f" }), ConfigurationError, "Both");
});

sampledTest("every node list made of a few odd pieces is accepted, or refused by name", (scale) => {
  const pieces = ["B=", "=", ",", ":", "::1", "[", "]", "99999", "__proto__", "\ud800"];
  for (let number = 0; number < 10 ** scale(3, 4); number++) {
    const text = [...String(number)].map((digit) => pieces[Number(digit)]).join("");
    try {
      assert(load({ PAXOS_NODES: `A=a,${text}` }).nodes.size >= (/^,+$/.test(text) ? 1 : 2));
    } catch (error) {
      assert(error instanceof ConfigurationError && error.message.startsWith("PAXOS_NODES"), `${text}: ${error}`);
    }
  }
});

Deno.test("a script's own variables change neither a file nor the built-in cluster", () => {
  const own = { PAXOS_CLUSTER: "mine", PAXOS_STATE_DIR: "/mine", PAXOS_HTTP: "http://a" };
  assertEquals(load({ ...own, PAXOS_NODES }, WITH_FILE), load({}, WITH_FILE));
  for (const PAXOS_NODES of ["", "3", "A B C", "a:1,b:1"]) {
    assertEquals(load({ ...own, PAXOS_NODES }), builtInConfiguration);
  }
  assertEquals(served(["A"], own, WITH_FILE), [{ NODE: "A" }, [
    "ignoring PAXOS_CLUSTER, PAXOS_STATE_DIR, PAXOS_HTTP, because paxos.json configures this node",
  ]]);
  assertEquals(served(["--dev"], { PAXOS_DEV: "/src" })[0], { dev: true });
  assertEquals(served(["--dev"], own), [{ dev: true }, [
    "ignoring PAXOS_CLUSTER, PAXOS_STATE_DIR, PAXOS_HTTP, because PAXOS_DEV is not true",
  ]]);
});

Deno.test("PAXOS_URLS serves applications, and PAXOS_NODES the commands that need the secret", () => {
  const urls = { PAXOS_URLS: "https://a, https://b" };
  assertEquals(load({ ...urls, PAXOS_NODES }, { allowsUrls: true }).http, { urls: ["https://a", "https://b"] });
  assertEquals(load({ ...urls, PAXOS_NODES }).nodes.size, 2);
  assertThrows(() => load(urls), ConfigurationError, "set PAXOS_NODES");
});

Deno.test("serve takes from variables what its command line leaves out", () => {
  const variables = { PAXOS_NODES, PAXOS_NODE_NAME: "A", PAXOS_HTTP: "1", PAXOS_QUIET: "1", PAXOS_MASTER: "false" };
  assertEquals(served([], variables), [{ NODE: "A", http: "1", quiet: true }, []]);
  assertEquals(served(["B", "--http=2", "--verbose"], variables), [{ NODE: "B", http: "2", verbose: true }, []]);
  assertEquals(served([], { PAXOS_DEV: "true", PAXOS_HTTP: "1", PAXOS_STATE_DIR: "/data" }), [
    { dev: true, http: "1" },
    ["ignoring PAXOS_STATE_DIR, because PAXOS_NODES lists no NAME=HOST"],
  ]);
});

Deno.test("serve silently ignores the variables that elect, watch and Kubernetes set", () => {
  const injected = ["", "HTTP_", "METRICS_", "NODES_"].flatMap((service) =>
    ["PORT", "SERVICE_HOST", "SERVICE_PORT", "PORT_80_TCP_ADDR"].map((name) => service + name)
  );
  const names = ["KEY", "NAME", "RUN", "FENCE", "INSTANCE", "REVISION", "DELETED", ...injected].map((name) =>
    `PAXOS_${name}`
  );
  assertEquals(names.filter((name) => ALL.includes(name)), []);
  assertEquals(served([], { PAXOS_NODES, ...Object.fromEntries(names.map((name) => [name, "tcp://a:1"])) }), [{}, []]);
});

Deno.test("serve suggests the variable that a misspelled one resembles", () => {
  const meant = { STATEDIR: "STATE_DIR", MASTRE: "MASTER", HTTP_CERT: "HTTP_CERT_FILE", CLUSTER_NAME: "CLUSTER" };
  for (const [wrong, right] of Object.entries(meant)) {
    assertEquals(served([], { PAXOS_NODES, [`PAXOS_${wrong}`]: "x" })[1], [
      `ignoring PAXOS_${wrong}: did you mean PAXOS_${right}?`,
    ]);
  }
  assertEquals(served([], { PAXOS_NDOES: "x" })[1], ["ignoring PAXOS_NDOES: did you mean PAXOS_NODES?"]);
});

systemTest("configuration.md lists every variable, and none has two meanings", () => {
  const { text } = read("src/docs/reference/configuration.md");
  assertEquals(ALL.filter((name) => !text.includes(`\`${name}\``)), []);
  assertEquals(new Set(ALL).size, ALL.length);
});
