// A project that emits declarations must be able to name each type that it infers from ours. `deno doc --lint` does not
// ensure that: it accepts a type that is tagged as internal, or that only an unrelated entry point exports.
import { fromFileUrl } from "@std/path";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { documentationOf, type Documented, entriesOf, isInternal } from "./exports.ts";

const root = fromFileUrl(new URL("../../", import.meta.url));

/** The entry points that each one loads, and whose exports the compiler therefore finds too. */
const LOADED: Readonly<Record<string, readonly string[]>> = {
  "@paxos/paxos/server": ["@paxos/paxos/client"],
  "@paxos/paxos/simulator": ["@paxos/paxos"],
};

/** Applications spread the options and outcomes of these entry points, which copies their internal fields too. */
const SPREAD: readonly string[] = ["@paxos/paxos/client", "@paxos/paxos/machine"];

/** Any object in the output of `deno doc --json`. */
interface DocNode extends Documented {
  readonly kind?: string;
  readonly declarationKind?: string;
  readonly accessibility?: string;
  readonly hasBody?: boolean;
  readonly def?: DocNode;
  readonly typeName?: string;
  readonly resolution?: { readonly kind: string; readonly name?: string };
}

/** Returns the names of the project's types in a declaration. */
function typesIn(value: unknown, withInternal: boolean): string[] {
  if (typeof value !== "object" || value === null) return [];
  const node: DocNode = value;
  if (node.accessibility === "private" || (isInternal(node) && !withInternal)) return [];
  const inner = Object.values(node).flatMap((child) => typesIn(child, withInternal));
  const { typeName, resolution } = node;
  if (typeName === undefined || !["local", "import"].includes(resolution?.kind ?? "")) return inner;
  return [typeName.split(".")[1] ?? resolution?.name ?? typeName, ...inner];
}

systemTest("each entry point exports the types that its public signatures mention", async () => {
  const exported = new Set<string>();
  const mentions: { entry: string; name: string; type: string }[] = [];
  for (const [entry, path] of await entriesOf(root)) {
    const { nodes } = await documentationOf(root, path);
    for (const { name, declarations } of Object.values(nodes).flatMap(({ symbols }) => symbols)) {
      for (const declaration of declarations as readonly DocNode[]) {
        if (declaration.declarationKind !== "private") exported.add(`${entry} ${name}`);
        const implementsOverloads = declarations.length > 1 && declaration.def?.hasBody;
        // Of an internal type, only the name is public.
        if (implementsOverloads || isInternal(declaration)) continue;
        const types = typesIn(declaration, SPREAD.includes(entry) && declaration.kind !== "class");
        mentions.push(...types.map((type) => ({ entry, name, type })));
      }
    }
  }
  assert(mentions.some(({ type }) => type === "OutcomeCode"), "has the output of deno doc changed?");
  const missing = mentions
    .filter(({ entry, type }) => ![entry, ...LOADED[entry] ?? []].some((from) => exported.has(`${from} ${type}`)))
    .map(({ entry, name, type }) => `${entry}: ${name} mentions ${type}`);
  assertEquals([...new Set(missing)], [], "add these with `export type`, and to public_api.json");
});
