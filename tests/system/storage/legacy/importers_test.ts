import { readdirSync } from "node:fs";
import { assertEquals } from "../../../assert.ts";
import { systemTest } from "../../../permissions.ts";

const SOURCES = new URL("../../../../src/", import.meta.url);
const ALLOWED = /^(server\/host\/assembly\.ts|cli\/(recover\.ts|recovery\/|doctor\/|saved_status\.ts))/;

systemTest("only startup, recover, doctor and status --saved import the readers of old state", () => {
  const importers = readdirSync(SOURCES, { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) =>
      path.endsWith(".ts") && /"[^"\n]*\/legacy\/\w+\.ts"/.test(Deno.readTextFileSync(new URL(path, SOURCES)))
    );
  assertEquals(importers.filter((path) => !ALLOWED.test(path)), []);
});
