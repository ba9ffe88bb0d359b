// The adapters for Node.js, on Deno's implementation of its modules. tests/long/node_js_test.ts uses Node.js itself.
import { freePorts } from "../../../src/cli/shared/local_cluster.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { isNamed } from "../../../src/system/platform/errors.ts";
import { type FileSystem, FROM_END, FROM_START } from "../../../src/system/platform/file_system.ts";
import { platform } from "../../../src/system/platform/node_platform.ts";
import { oldSpaceBytesOf, refusalOf, serverPlatform } from "../../../src/system/platform/node_server_platform.ts";
import { StateStore } from "../../../src/system/storage/state_store.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";

const { files } = serverPlatform;

Deno.test("Bun and versions of Node.js before 26 are refused", () => {
  for (const node of ["22.18.0", "24.16.0", "25.9.0"]) {
    assertMatch(refusalOf({ node })!, /Node\.js 2.*use Node\.js 26/);
  }
  assertMatch(refusalOf({ node: "26.3.0", bun: "1.3.11" })!, /cannot run on Bun/);
  assertEquals(["26.0.0", "100.0.0"].map((node) => refusalOf({ node })), [null, null]);
});

Deno.test("the size of the old space is that of the last flag that sets it", () => {
  assertEquals(oldSpaceBytesOf("--max-old-space-size=512 --inspect --max_old_space_size=96"), 96 * 2 ** 20);
  for (const flags of ["", "--max-old-space-size=0", "--max-old-space-size-percentage=50"]) {
    assertEquals(oldSpaceBytesOf(flags), undefined, flags);
  }
});

systemTest("random reads, writes and seeks give the same results as on Deno's files", () => {
  using directory = temporaryDirectory("paxos-test-");
  const [ours, denos] = [files, Deno].map((system: FileSystem, index) => {
    const random = new Random(1);
    const path = `${directory.path}/${index}/a/file`;
    system.mkdirSync(`${directory.path}/${index}/a`, { recursive: true, mode: 0o700 });
    const file = system.openSync(path, { read: true, write: true, createNew: true, mode: 0o600 });
    const results = Array.from({ length: 300 }, (_, step) => {
      const bytes = new Uint8Array(1 + Math.floor(random.between(0, 50))).fill(step);
      return random.pick<() => unknown>([
        () => file.writeSync(bytes.subarray(1)),
        () => [file.readSync(bytes), bytes],
        () => file.seekSync(3 * bytes.length, FROM_START),
        () => file.seekSync(0, FROM_END),
      ])();
    });
    file.close();
    assertThrows(() => file.writeSync(new Uint8Array(1)), Error);
    assertThrows(() => system.openSync(path, { write: true, createNew: true }), Error);
    const modes = [path, `${directory.path}/${index}`].map((at) => Deno.statSync(at).mode);
    return { results, modes, content: [...system.readFileSync(path)] };
  });
  assertEquals(ours, denos);
});

systemTest("the state lock of either runtime keeps both out until it is closed", () => {
  using directory = temporaryDirectory("paxos-test-");
  const open = (system: FileSystem) => StateStore.open(`${directory.path}/A.json`, { files: system, os: platform.os });
  for (const first of [files, Deno, files]) {
    const store = open(first);
    for (const second of [files, Deno]) assertThrows(() => open(second), Error, "This node is already running");
    store.close();
  }
}, { needs: ["flock"] });

systemTest("both kinds of socket report a taken port, and closing a listener ends its queued connections", async () => {
  const address = { hostname: "127.0.0.1", port: freePorts(1)[0]! };
  const socket = platform.listen(address);
  const listener = serverPlatform.listenTcp(address, 8);
  await Promise.all([socket.bound!(), listener.bound!()]);
  for (const open of [() => platform.listen(address), () => serverPlatform.listenTcp(address, 8)]) {
    assert(isNamed(await assertRejects(() => open().bound!(), Error), "AddrInUse"));
  }
  const first = await Deno.connect(address);
  const second = await Deno.connect(address);
  const accepted = await listener.accept();
  assertEquals(accepted.address.port, first.localAddr.port);
  listener.close();
  assertEquals(await second.read(new Uint8Array(1)).catch(() => null), null);
  assert(isNamed(await assertRejects(() => listener.accept(), Error), "BadResource"));
  for (const open of [accepted, first, second, socket]) open.close();
});
