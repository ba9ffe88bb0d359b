import { runWithInput } from "../../src/cli/shared/child.ts";
import type { Terminal } from "../../src/cli/shared/terminal.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const terminal = { note: (text: string) => assertEquals(text, "") } as Terminal;

systemTest("a handler that has just exited is not signalled", async () => {
  const { prototype } = Deno.ChildProcess;
  const status = Object.getOwnPropertyDescriptor(prototype, "status")!;
  const stop = new AbortController();
  // The signal arrives after the exit, but before the code that awaits it has run.
  Object.defineProperty(prototype, "status", {
    get(): Promise<Deno.CommandStatus> {
      return status.get!.call(this).finally(() => stop.abort());
    },
  });
  try {
    assertEquals(await runWithInput(["sh", "-c", "cat; exit 7"], {}, "", stop.signal, terminal), 7);
  } finally {
    Object.defineProperty(prototype, "status", status);
  }
}, { needs: ["sh"] });

systemTest("a handler that starts after the stop signal gets SIGTERM", async () => {
  assertEquals(await runWithInput(["sleep", "20"], {}, "", AbortSignal.abort(), terminal), 143);
}, { needs: ["sleep"] });
