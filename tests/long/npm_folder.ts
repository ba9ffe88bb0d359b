// A temporary folder with the npm packages, and the means to use them there.
import { fromFileUrl } from "@std/path";
import { buildPackages } from "../../src/release/packages.ts";
import { assert } from "../assert.ts";
import { GIT_CHECKOUT } from "../permissions.ts";
import { read } from "../support/documents.ts";

export const root = fromFileUrl(new URL("../../", import.meta.url));
export const needs = [GIT_CHECKOUT, "npm", "curl"];

let scratch: string | undefined;

export function removeFolder(): void {
  if (scratch !== undefined) Deno.removeSync(scratch, { recursive: true });
}

/** Returns the temporary folder of these tests. The first call builds the packages into it. */
export function folder(): string {
  if (scratch === undefined) buildPackages(scratch = Deno.makeTempDirSync({ prefix: "paxos-npm-" }));
  return scratch;
}

/** Returns the example state machine, importing the client package. */
export function stockMachine(): string {
  return read("tests/machine/examples/stock.ts").text.replace("@paxos/paxos/", "@paxos/client/");
}

/** A machine that imports the client package, and checks its types and its answers when it is loaded. */
export const BANK = `import { type Collection, collection, machine } from "@paxos/client/machine";
const open = (accounts: Collection<string, number>, name: string) => accounts.set(name, 5);
const Bank = machine({
  name: "bank",
  collections: { accounts: collection<string, number>() },
  commands: { open: ({ accounts }, name: string) => open(accounts, name) },
  queries: { balance: ({ accounts }, name: string) => accounts.get(name) ?? 0 },
  sample: () => ["open", "ann"],
});
const bank = new Bank();
bank.do("open", "ann");
// @ts-expect-error: a balance is a number
(): string => bank.ask("balance", "ann");
if (bank.ask("balance", "ann") !== 5) throw new Error("the account is lost");
export default Bank;
`;

/** Runs a command that must succeed in a temporary home, and returns its stdout. */
export async function output(cwd: string, command: string, ...args: string[]): Promise<string> {
  const env = { HOME: `${folder()}/home`, DENO_DIR: "", XDG_CACHE_HOME: "", NO_COLOR: "1" };
  const { success, stdout, stderr } = await new Deno.Command(command, { args, cwd, env, stdin: "null" }).output();
  const [printed, errors] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  assert(success, `${command} ${args.join(" ")}: ${printed}${errors}`);
  return printed!;
}
