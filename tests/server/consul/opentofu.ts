// Two working copies of one OpenTofu project, on different nodes, with the backend of the guide.
import { Random } from "../../../src/machine/define/random.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { all, ask, guideConfiguration, Programs, until } from "./programs.ts";

/** More than one transaction can write, so OpenTofu must recognize the refusal and send chunks. */
const STATE_BYTES = 2_000_000;

/** The built-in provider needs no download. The first run renames `hold`, and keeps the lock while `held` exists. */
const PROJECT = `
variable "file" {}
resource "terraform_data" "run" {
  input = var.file
  provisioner "local-exec" {
    command = "mv ../hold ../held; while [ -e ../held ]; do sleep 0.1; done"
  }
}
output "text" {
  value     = file("../\${var.file}")
  sensitive = true
}
`;

/**
 * A race in OpenTofu itself. After each one-second attempt, it reads the holder's `.lockinfo` key. If the holder has
 * deleted that key in between, OpenTofu gives up with an empty message. No error of the server is reported this way.
 */
const LOCK_INFO_RACE = /Error acquiring the state lock\s+Error message: *\n\n/;

function randomText(seed: number): string {
  const random = new Random(seed, 0);
  return Uint8Array.from({ length: STATE_BYTES / 4 * 3 }, () => random.below(256)).toBase64();
}

export async function openTofu(urls: readonly [string, string, string]): Promise<void> {
  await using programs = new Programs();
  const line = (copy: number, command: string) => ["tofu", `-chdir=${copy}`, ...command.split(" ")];
  const tofu = (copy: number, command: string) => programs.run(...line(copy, command));
  const apply = (file: string) => `apply -no-color -auto-approve -var file=${file}`;
  const get = async (path: string) => (await ask(urls[2], "GET", path)).json;
  const assertOutput = async (copy: number, file: string) =>
    assert(await tofu(copy, "output -raw text") === programs.read(file), `the state differs from the file ${file}`);

  const files = { hold: "", first: randomText(1), second: randomText(2), small: "small" };
  for (const [name, text] of Object.entries(files)) programs.write(name, text);
  await all([0, 1].map((copy) => {
    Deno.mkdirSync(`${programs.directory}/${copy}`);
    const backend = guideConfiguration("OpenTofu", { "127.0.0.1:8500": new URL(urls[copy]!).host });
    programs.write(`${copy}/main.tf`, backend + PROJECT);
    return tofu(copy, "init");
  }));

  const compete = async () => {
    await until("the first run holds the lock", () => programs.read("held") === "");
    const [{ Session: holder }] = await get("kv/tofu/state/.lock");
    const refused = await programs.start(line(1, apply("second")));
    assertEquals(refused.code, 1);
    assertStringIncludes(refused.output, "Error acquiring the state lock");
    assertStringIncludes(refused.output, holder);

    const earlier = new Set((await get("session/list")).map(({ ID = "" }) => ID));
    const isWaiting = async () => (await get("session/list")).some(({ ID = "" }) => !earlier.has(ID));
    const waitAndApply = async () => {
      const command = `${apply("second")} -lock-timeout=60s`;
      const { code, output } = await programs.start(line(1, command));
      if (LOCK_INFO_RACE.test(output)) return await tofu(1, command);
      assertEquals(code, 0, output);
      return output;
    };
    const [output] = await all<unknown>([
      waitAndApply(),
      until("the second run asks for the lock", isWaiting).then(() => Deno.removeSync(`${programs.directory}/held`)),
    ]);
    assertStringIncludes(output as string, '"first" -> "second"', "the second run starts from the first one's state");
  };
  await all<unknown>([tofu(0, apply("first")), compete()]);
  await assertOutput(0, "second");
  const { chunks } = await get("kv/tofu/state").then(([{ Value }]) => JSON.parse(atob(Value)));
  assertEquals(await get("kv/tofu/state/tfstate.?keys"), chunks, "only the chunks of the last state remain");

  await tofu(0, apply("small"));
  await assertOutput(1, "small");
  assertEquals(await get("kv/tofu/?keys"), ["tofu/state"]);
  await tofu(0, "workspace new other");
  assertStringIncludes(await tofu(1, "workspace list"), "other");
}
