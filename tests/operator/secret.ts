// The shared secret of a site, in a file that exists only in memory.
import { platform } from "../../src/system/platform/platform.ts";
import { MessageSecurity } from "../../src/system/security/message_security.ts";
import { SecretFile } from "../../src/system/security/secret_file.ts";
import type { Scheduler } from "../support/scheduler.ts";

const CONTENT = new TextEncoder().encode("5d0c7e41b9a3f6820e1d4c7ab58f39264a7be013c9d5f8e6\n");

/** Returns the path of the secret file. It can be read until the scheduler is disposed. */
export function installSecret(scheduler: Scheduler): string {
  scheduler.replace(platform, {
    statSync: () => ({ isFile: true, mode: 0o600, size: CONTENT.length }),
    readFileSync: () => CONTENT,
  });
  // Both import modules, which takes real time.
  const { open } = SecretFile;
  const { create } = MessageSecurity;
  scheduler.replace(SecretFile, { open: (...args: Parameters<typeof open>) => scheduler.pauseFor(open(...args)) });
  scheduler.replace(MessageSecurity, {
    create: (...args: Parameters<typeof create>) => scheduler.pauseFor(create(...args)),
  });
  return "/paxos.secret";
}
