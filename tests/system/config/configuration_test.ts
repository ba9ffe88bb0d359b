import { DEFAULT_SETTINGS } from "../../../src/node/ports.ts";
import {
  builtInConfiguration,
  type ClusterConfiguration,
  defaultStateDir,
  loadConfiguration,
  nodeAddress,
  parseConfiguration,
} from "../../../src/system/config/configuration.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";

const A = { host: "127.0.0.1", port: 1234 };
const B = { host: "127.0.0.1", port: 1235 };
const good = { cluster: "shop", nodes: { A, B } };

const parse = (document: unknown): ClusterConfiguration => parseConfiguration(JSON.stringify(document), "paxos.json");

Deno.test("the built-in cluster is A, B and C on loopback ports 1234 to 1236", () => {
  const { cluster, join, nodes, settings } = builtInConfiguration;
  assertEquals([cluster, join, settings], ["local", false, DEFAULT_SETTINGS]);
  assertEquals([...nodes].map(([name, { host, port }]) => `${name} ${host} ${port}`), [
    "A 127.0.0.1 1234",
    "B 127.0.0.1 1235",
    "C 127.0.0.1 1236",
  ]);
});

Deno.test("a minimal configuration gets the defaults, and every timing setting can be overridden", () => {
  assertEquals<unknown>(parse(good), {
    ...{ source: "paxos.json", cluster: "shop", join: false },
    ...{ nodes: new Map(Object.entries({ A, B })), settings: DEFAULT_SETTINGS },
  });
  const settings = Object.fromEntries(Object.keys(DEFAULT_SETTINGS).map((key, index) => [key, 200 + index]));
  const all = parse({ ...good, join: true, ...settings });
  assertEquals<unknown>([all.join, all.settings], [true, settings]);
});

Deno.test("the cluster name defaults to unnamed", () => {
  assertEquals(parse({ nodes: { A, B } }).cluster, "unnamed");
});

Deno.test("relative paths are resolved against the configuration file's directory", () => {
  const text = JSON.stringify({ ...good, stateDir: "state", secretFile: "../secret" });
  const { stateDir, secretFile } = parseConfiguration(text, "/etc/paxos/paxos.json");
  assertEquals([stateDir, secretFile], ["/etc/paxos/state", "/etc/secret"]);
  assertEquals(parseConfiguration(text, "paxos.json").stateDir, "state");
});

Deno.test("an invalid setting is rejected with its key, its value and advice", () => {
  const nodes = (more: Record<string, unknown>) => ({ ...good, nodes: { A, ...more } });
  const many = Object.fromEntries(Array.from({ length: 32 }, (_, port) => [`N${port}`, { host: "h", port: port + 1 }]));
  const cases: [document: unknown, expected: string][] = [
    [7, "the document is 7: use a JSON object"],
    [{ ...good, cluster: "a b" }, 'cluster is "a b": give the cluster a name that no other cluster has'],
    [{ ...good, join: "yes" }, 'join is "yes": use true or false'],
    [
      { ...good, leaseWindow: 5 },
      "leaseWindow is 5: this key is unknown, the known ones are cluster, join, waitForAll",
    ],
    [{ ...good, leaseWindowMs: 149 }, "leaseWindowMs is 149: use a whole number from 150"],
    [{ ...good, takeoverMs: "10s" }, 'takeoverMs is "10s": use a whole number from 1 to 86400000'],
    [{ ...good, retransmitMinMs: 1001 }, "retransmitMinMs is 1001: it is above retransmitMaxMs, 1000"],
    [{ ...good, backoffMaxMs: 4 }, "backoffMinMs is 5: it is above backoffMaxMs, 4"],
    [{ ...good, stateDir: "" }, 'stateDir is "": use a path'],
    [{ ...good, nodes: [A] }, "nodes is ["],
    [{ ...good, nodes: {} }, "it names 0 nodes, a cluster has 1 to 31"],
    [nodes({ A: { ...A, port: 0 } }), "nodes.A.port is 0: clients could not find this node"],
    [{ ...good, nodes: many }, "it names 32 nodes"],
    [nodes({ B: { ...B, prot: 7 } }), "nodes.B.prot is 7: this key is unknown, the known ones are host, port"],
    [nodes({ B: { host: "h" } }), "nodes.B.port is missing: use a whole number from 1 to 65535"],
    [nodes({ B: { host: "h:1", port: 1 } }), 'nodes.B.host is "h:1": use a host name or an IP address, without port'],
    [nodes({ B: { host: "0.0.0.0", port: 1 } }), "use an address that the other nodes can send to"],
    [nodes({ B: A }), "that is the address of node A, give each node its own"],
    [nodes({ a: B }), 'nodes is "a": a file system that ignores case would take it for A'],
    [nodes({ "../B": B }), 'nodes is "../B": a node\'s name becomes a file name'],
    [nodes({ nul: B }), "Windows reserves that name for a device"],
  ];
  for (const [document, expected] of cases) {
    const error = assertThrows(() => parse(document), ConfigurationError, "paxos.json: ");
    assertStringIncludes(error.message, expected);
    assertEquals(error.exitCode, 2);
  }
});

/** A hand-edited file, with comments and trailing commas. */
const written = `// The shop's cluster.
{
  "cluster": "shop", /* {"cluster": "not this one"} */
  "nodes": {
    "A": { "host": "127.0.0.1", "port": "1234" }, // a port as text
    "B": {
      "host": "127.0.0.1",
      "port": 1235,
    },
  },
}
`;

function load(bytes: Uint8Array): ClusterConfiguration {
  return loadConfiguration({ configFile: "paxos.json", readFile: () => bytes });
}

Deno.test("a configuration file may use comments, trailing commas, quoted ports, UTF-16 and any line endings", () => {
  const utf16 = (text: string, isLittleEndian: boolean) => {
    const view = new DataView(new ArrayBuffer(2 * text.length));
    for (let i = 0; i < text.length; i++) view.setUint16(2 * i, text.charCodeAt(i), isLittleEndian);
    return new Uint8Array(view.buffer);
  };
  for (const text of [written, written.replaceAll("\n", "\r\n"), written.replaceAll("\n", "\r")]) {
    const marked = `\ufeff${text}`;
    const encoder = new TextEncoder();
    for (const bytes of [encoder.encode(text), encoder.encode(marked), utf16(marked, true), utf16(marked, false)]) {
      const { cluster, nodes } = load(bytes);
      assertEquals([cluster, nodes], ["shop", new Map(Object.entries({ A, B }))]);
    }
    assertThrows(() => load(utf16(text, true)), ConfigurationError, "paxos.json has an encoding that is neither");
  }
});

Deno.test("configuration errors include the line number", () => {
  const cases: [from: string, to: string, expected: string][] = [
    ['"port": 1235', '"port": 0', "paxos.json:8: nodes.B.port is 0: use a whole number"],
    ['"port": 1235,', "", "paxos.json:6: nodes.B.port is missing"],
    ['"B"', '"a"', 'paxos.json:6: nodes is "a": a file system that ignores case'],
    ['"B"', '"A"', 'paxos.json:6: nodes.A is "A": the file names this node twice'],
    [
      '"port": 1235',
      "port: 1235",
      "paxos.json:8 is not JSON from here on: port: 1235,. Put names and text in straight",
    ],
    ['"shop",', '"shop"', 'paxos.json:4 is not JSON from here on: "nodes": {. Correct this line or the one before it.'],
    [
      '"nodes": {',
      '"nodes":\u00a0{',
      "paxos.json:4 is not JSON from here on: \u00a0{. An invisible character is there",
    ],
    ["  },\n}\n", "", "paxos.json seems truncated: its JSON ends too early"],
  ];
  for (const [from, to, expected] of cases) {
    const text = written.replace(from, to);
    assert(text !== written);
    const error = assertThrows(() => load(new TextEncoder().encode(text)), ConfigurationError);
    assertStringIncludes(error.message, expected);
  }
  const latin1 = Uint8Array.from(written.replace("a port", "ein Anschluß"), (character) => character.charCodeAt(0));
  assertThrows(() => load(latin1), ConfigurationError, "paxos.json:5 has a character that is not UTF-8.");
  assertThrows(() => load(new Uint8Array()), ConfigurationError, "paxos.json is empty.");
});

Deno.test("a duplicate node name is rejected instead of overriding the first", () => {
  const a = JSON.stringify(A);
  const b = JSON.stringify(B);
  const text = `{"cluster": "shop", "nodes": {"A": ${a}, "B": ${b}, "A": {"host": "127.0.0.1", "port": 9}}}`;
  const expected = 'nodes.A is "A": the file names this node twice, keep one of them';
  assertThrows(() => parseConfiguration(text, "paxos.json"), ConfigurationError, expected);
});

Deno.test("configuration precedence is --config, PAXOS_CONFIG, paxos.json, then the built-in cluster", () => {
  const file = new TextEncoder().encode(JSON.stringify(good));
  const reader = (...names: string[]) => (path: string): Uint8Array => {
    if (names.includes(path)) return file;
    throw Object.assign(new Error("No such file or directory (os error 2): readfile"), { code: "ENOENT" });
  };
  const env = (name: string) => name === "PAXOS_CONFIG" ? "env.json" : undefined;
  const none = () => undefined;
  const readFile = reader("named.json", "env.json", "paxos.json");
  assertEquals(loadConfiguration({ configFile: "named.json", env, readFile }).source, "named.json");
  assertEquals(loadConfiguration({ env, readFile }).source, "env.json");
  assertEquals(loadConfiguration({ env: none, readFile }).source, "paxos.json");
  assertEquals(loadConfiguration({ env: none, readFile: reader() }), builtInConfiguration);
  // A missing file that was named explicitly must not fall back to the built-in cluster.
  for (const [options, by] of [[{ configFile: "gone.json", env }, "--config"], [{ env }, "$PAXOS_CONFIG"]] as const) {
    const error = assertThrows(() => loadConfiguration({ ...options, readFile: reader() }), ConfigurationError);
    assertStringIncludes(error.message, `(named by ${by}): ENOENT, No such file or directory. Name a file`);
  }
});

Deno.test("the error for an unknown node lists the configured nodes", () => {
  assertEquals(nodeAddress(builtInConfiguration, "B"), B);
  const expected = 'There is no node "D" in built-in configuration: its nodes are A, B, C.';
  assertThrows(() => nodeAddress(builtInConfiguration, "D"), ConfigurationError, expected);
});

Deno.test("the default state directory follows each platform's convention", () => {
  const directory = (os: string, variables: Record<string, string>) => defaultStateDir(os, (name) => variables[name]);
  assertEquals(directory("linux", { HOME: "/home/u", XDG_STATE_HOME: "/s" }), "/s/paxos");
  assertEquals(directory("linux", { HOME: "/home/u", XDG_STATE_HOME: "relative" }), "/home/u/.local/state/paxos");
  assertEquals(directory("darwin", { HOME: "/u" }), "/u/Library/Application Support/paxos");
  assertEquals(directory("windows", { LOCALAPPDATA: "C:\\L" }), "C:\\L\\paxos");
  assertThrows(() => directory("linux", {}), ConfigurationError, "HOME is not set. Name a directory with --state-dir.");
});
