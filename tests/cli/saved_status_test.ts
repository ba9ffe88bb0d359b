// `paxos status --saved`, on recorded state files and on those of running nodes.
import { cpSync, readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { readStoredFile } from "../../src/system/storage/legacy/stored_file.ts";
import { REAL_HOST, StateStore } from "../../src/system/storage/state_store.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertMatch, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { newerFile } from "../system/storage/legacy/newer_file.ts";
import { type CommandResult, FakeTerminal, paxos } from "./fake_terminal.ts";
import { entryOf } from "../support/operations.ts";
import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";
import type { NodeState } from "../../src/node/node_state.ts";

const OWNER = { name: "A", cluster: "recorded" };
const recording = (path: string) => fileURLToPath(new URL(`../promises/${path}`, import.meta.url));
const recordedState = () => readStoredFile(recording("0.9.0/state/recorded/A.json"))!.state as NodeState;

/** A host that the environment configures, with a copy of a recorded state directory. */
function hostWith(source: string) {
  const directory = temporaryDirectory("paxos-test-");
  cpSync(recording(source), directory.path, { recursive: true });
  const variables = {
    PAXOS_NODES: "A=127.0.0.1:1,B=127.0.0.1:2,C=127.0.0.1:3",
    PAXOS_CLUSTER: OWNER.cluster,
    PAXOS_STATE_DIR: directory.path,
  };
  const status = (args: readonly string[], more: Record<string, string> = {}): Promise<CommandResult> =>
    paxos(["status", ...args], new FakeTerminal(null, { ...variables, ...more }));
  const files = () =>
    readdirSync(directory.path, { recursive: true, encoding: "utf8" }).sort()
      .map((name) => [name, Deno.statSync(`${directory.path}/${name}`).mtime]);
  return Object.assign(directory, { status, files, file: `${directory.path}/recorded/A.json` });
}

systemTest("status --saved reads every stored format, and changes no file", async () => {
  const formats = new Set<number>();
  for (
    const source of ["8854041/state", "8854041/killed", "ed101d4/state", "cc7f528/full", "e2bfcbf/full", "0.7.0/full"]
  ) {
    using host = hostWith(source);
    const before = host.files();
    const { code, printed, noted } = await host.status(["A", "--saved"]);
    assertEquals([code, noted, host.files()], [0, [], before], source);
    const { uid, state_path, node_instance_number, members } = JSON.parse(printed.join("\n"));
    assert(uid === "A" && node_instance_number > 0 && members.includes("A"), printed.join("\n"));
    formats.add(Number(/"format":(\d),"cluster"/.exec(Deno.readTextFileSync(state_path))?.[1] ?? 1));
  }
  assertEquals([...formats].sort(), [1, 2, 3, 4, 5]);
});

systemTest("status --saved prints the last save of a node that holds its lock, and escapes the value", async () => {
  using host = hostWith("0.9.0/state");
  const state = recordedState();
  const acceptedValue = entryOf({ value: "\x1b[2J\x9b\u202e\n", session: [0, "s", 1] });
  const acceptor = { promisedId: { number: 9, node: "C" }, acceptedId: { number: 8, node: "B" }, acceptedValue };
  using stack = new DisposableStack();
  const store = stack.adopt(StateStore.open(host.file), (store) => store.close());
  for (const saved of [state, { ...state, acceptor }]) store.saveState(saved, OWNER);

  const [text] = (await host.status(["A", "--saved"])).printed;
  assertEquals(text!.split("\n").slice(3), [
    `  "node_instance_number": ${state.instanceNumber},`,
    '  "promised_id": [9,"C"],',
    '  "accepted_id": [8,"B"],',
    '  "accepted": {"operations":[{"kind":"put","session":[0,"s",1],"key":"","value":"\\u001b[2J\\u009b\\u202e\\n"}]},',
    '  "members": ["A","B","C"]',
    "}",
  ]);
  const [line] = (await host.status(["--saved", "--json"], { PAXOS_NODE_NAME: "A" })).printed;
  assertEquals([line!.includes("\n"), JSON.parse(line!)], [false, JSON.parse(text!)]);
});

systemTest("status --saved says why it cannot use a file or an argument", async () => {
  using host = hostWith("0.9.0/state");
  const fails = async (line: string, code: number, pattern: RegExp) => {
    const result = await host.status(line.split(" "));
    assertEquals([result.code, result.printed], [code, []], line);
    assertMatch(result.noted[0]!, pattern);
  };
  await fails("--saved", 2, /name it, as in/);
  await fails("A B --saved", 2, /one node/);
  await fails("Z --saved", 2, /There is no node "Z"/);
  await fails("A --saved --url https://127.0.0.1:1", 2, /only one of --saved and --url/);
  await fails("A --state-dir x", 2, /needs --saved/);
  await fails(
    `A --saved --state-dir ${host.path}/none`,
    1,
    /none.recorded.A\.json: the file does not exist.*--state-dir/,
  );
  Deno.copyFileSync(host.file, host.file.replace(/A\.json$/, "B.json"));
  await fails("B --saved", 1, /it belongs to node "A"/);
  Deno.writeFileSync(host.file, newerFile());
  await fails("A --saved", 1, /format 99.*use the newer release that wrote it/);
  Deno.writeFileSync(host.file, new Uint8Array(16_384));
  await fails(
    "A --saved",
    1,
    /none of its copies has the right checksum\. To repair the node/,
  );
  Deno.removeSync(host.file);
  Deno.mkdirSync(host.file);
  await fails("A --saved", 1, /Cannot read the state of node A .*directory/);
});

systemTest("a state file whose slots are several saves apart counts as damaged only if it is not changing", () => {
  using host = hostWith("0.9.0/state");
  const bytes = Deno.readFileSync(host.file);
  let reads = 0;
  const readWith = (readFileSync: () => Uint8Array<ArrayBuffer>) =>
    readStoredFile(host.file, OWNER, { ...REAL_HOST, files: { ...Deno, readFileSync } })?.state;
  /** A node of 0.9 has saved some more times before the second half of its file was read. */
  const readDuringSaves = () => {
    const file = bytes.slice();
    const save = 1000 + reads++;
    for (const slot of [2, 3].map((index) => file.subarray(index * file.length / 4, (index + 1) * file.length / 4))) {
      const end = Buffer.from(slot).indexOf('\n{"save":') + 1;
      const numbers = `{"save":${save},"bytes":${end},`;
      const checksum = crc32(numbers, crc32(slot.subarray(0, end))).toString(16).padStart(8, "0");
      slot.set(Buffer.from(`${numbers}"checksum":"${checksum}"}`), end);
    }
    return file;
  };

  assertEquals(readWith(readDuringSaves)!.memory, recordedState().memory);
  const torn = readDuringSaves();
  assertThrows(() => readWith(() => torn), Error, "not consecutive");
});
