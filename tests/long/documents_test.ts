// Runs the command blocks that the documents mark as long.
import { assert } from "../assert.ts";
import { hasPermissions, SCRIPT, systemTest } from "../permissions.ts";
import { DocSession } from "../support/doc_session.ts";
import { stepsOf } from "../support/doc_steps.ts";
import { documents } from "../support/documents.ts";

const pages = (hasPermissions ? documents() : []).map(({ path, text }) => ({
  path,
  steps: stepsOf({ path, text }).filter((step) => "isLong" in step && step.isLong),
})).filter(({ steps }) => steps.length > 0);
assert(!hasPermissions || pages.length > 0, "no document has a long block");

for (const { path, steps } of pages) {
  systemTest(`the long commands in ${path} behave as documented`, async () => {
    await using session = new DocSession();
    for (const step of steps) await session.run(step);
  }, { needs: [SCRIPT] });
}
