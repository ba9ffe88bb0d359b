// Compares the .env parser with Node's dotenv, python-dotenv and Docker Compose. PAXOS_SEED selects the files.
import { isDeepStrictEqual } from "node:util";
import { Random } from "../../src/machine/define/random.ts";
import { assert, assertEquals } from "../assert.ts";
import { Programs } from "../server/consul/programs.ts";
import { succeeds, systemTest } from "../permissions.ts";
import { randomEnvFile, readEnv } from "../support/env_files.ts";

/** .ci/soak downloads this version. */
const DOTENV = "npm:dotenv@18.0.10";
const FILES = 300;
/** The tools agree on these, but hardly with the author. */
const LIKELY_MISTAKE = /not NAME=VALUE|only (in )?a shell|straight quotes|Windows path|ends at a #|goes on after/;
const PYTHON = `import dotenv, json, logging
logging.disable()
files = [dotenv.dotenv_values(f"{n}.env") for n in range(${FILES})]
print(json.dumps([{k: v for k, v in file.items() if v is not None} for file in files]))`;

async function readWithCompose(programs: Programs, file: string): Promise<unknown> {
  programs.write("compose.yaml", JSON.stringify({ name: "p", services: { s: { image: "i", env_file: file } } }));
  const { code, output } = await programs.start(["sh", "-c", "docker-compose config --format json 2>/dev/null"]);
  // The output is a Compose file again, so each $ is doubled.
  return code === 0 ? JSON.parse(output.replaceAll("$$", "$")).services.s.environment : null;
}

systemTest("a .env file that three tools read alike gets their values, and is rarely refused", async () => {
  const { parse } = (await import(DOTENV)).default;
  await using programs = new Programs();
  const random = new Random(Number(Deno.env.get("PAXOS_SEED") ?? 1));
  const texts = Array.from({ length: FILES }, () => randomEnvFile(random));
  texts.forEach((text, index) => programs.write(`${index}.env`, text));
  const python = JSON.parse(await programs.run("/usr/bin/python3", "-c", PYTHON));
  const refused: string[] = [];
  let agreed = 0;
  for (const [index, text] of texts.entries()) {
    if (!isDeepStrictEqual(python[index], parse(text))) continue;
    if (!isDeepStrictEqual(python[index], await readWithCompose(programs, `${index}.env`))) continue;
    agreed++;
    const { values, notes } = readEnv(text);
    if (values !== null) assertEquals(values, python[index], JSON.stringify(text));
    else if (!notes.some((note) => LIKELY_MISTAKE.test(note))) refused.push(text);
  }
  // The tools can agree by chance, as when a malformed line is replaced by a later one.
  assert(agreed > FILES / 3 && refused.length < agreed / 20, `of ${agreed} files, refused ${JSON.stringify(refused)}`);
}, { needs: ["docker-compose", succeeds("python3-dotenv", "/usr/bin/python3", "-c", "import dotenv")] });
