// The earlier releases, for the tests and benchmarks that run them.
import { toFileUrl } from "@std/path";

/** Commits by version, as in the table of upgrading.md. */
export const RELEASES: Readonly<Record<string, string>> = {
  "0.1": "ed101d4",
  "0.2": "cc7f528",
  "0.3": "e2bfcbf",
  "0.4": "2c51f14",
  "0.5": "3cee87ed",
  "0.6": "1e6e2dd6",
  "0.7": "11fbe914",
  "0.8": "cce799d8",
  "0.9": "6a850886",
};

/** The version of the newest release. */
const PREVIOUS_RELEASE: string = Object.keys(RELEASES).at(-1)!;

/** Writes the files of a release, or of any commit, to a directory. "previous" names the newest release. */
export async function checkOut(version: string, directory: string): Promise<URL> {
  const args = ["archive", "--format=tar", RELEASES[version === "previous" ? PREVIOUS_RELEASE : version] ?? version];
  const archive = new Deno.Command("git", { args, stdout: "piped" }).spawn();
  const tar = new Deno.Command("tar", { args: ["-x", "-C", directory], stdin: "piped" }).spawn();
  await archive.stdout.pipeTo(tar.stdin);
  const codes = [(await archive.status).code, (await tar.status).code];
  if (codes.some((code) => code !== 0)) {
    throw new Error(
      `Git cannot read ${version}: see above. Give a commit, "previous", or one of ${Object.keys(RELEASES).join(", ")}`,
    );
  }
  return toFileUrl(`${directory}/`);
}
