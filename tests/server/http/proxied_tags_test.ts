import { collection, machine } from "../../../src/machine/machine.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { HttpCluster } from "./service.ts";

/** What real proxies make of the tag `"TAG"` when they compress an answer. Caddy 2.6 leaves it as it is. */
const FORMS = {
  "nginx 1.22 with gzip or brotli": 'W/"TAG"',
  "Apache 2.4 or Caddy 2.11 with gzip": '"TAG-gzip"',
  "Apache 2.4 with brotli": '"TAG-br"',
  "Caddy 2.11 with zstd": '"TAG-zstd"',
};

const Notes = machine({
  name: "notes",
  collections: { notes: collection<string, string>() },
  commands: { write: ({ notes }, text: string) => notes.set("only", text) },
  queries: { read: ({ notes }) => notes.get("only") },
});

systemTest("every route accepts an ETag that a compressing proxy has altered", async (t) => {
  await using http = await HttpCluster.start({ createMachine: () => new Notes() });
  for (const [proxy, form] of Object.entries(FORMS)) {
    await t.step(proxy, async () => {
      const tagAt = async (path: string) => form.replace("TAG", JSON.parse((await http.ask("GET", path))[1]!));
      const put = async (body: string, headers = {}) => (await http.ask("PUT", "/values/p/x", { body, ...headers }))[0];
      await put("old");
      const ofKey = await tagAt("/values/p/x");
      const ofList = await tagAt("/values?prefix=p/");
      for (const [path, tag] of [["/values/p/x", ofKey], ["/values?prefix=p/", ofList]] as const) {
        assertEquals((await http.ask("GET", path, { "if-none-match": tag }))[0], 304, path);
        assertEquals((await http.ask("GET", path, { "if-match": `"0", ${tag}` }))[0], 200, path);
      }
      assertEquals(await put("wrong", { "if-none-match": ofKey }), 412);
      assertEquals([await put("new", { "if-match": ofKey }), await put("wrong", { "if-match": ofKey })], [200, 412]);

      const ofQuery = await tagAt("/queries/read?after=");
      await http.ask("POST", "/commands/write", { body: JSON.stringify(`new for ${proxy}`) });
      const polls = [
        ["/values/p/x?", ofKey],
        ["/values?prefix=p/&", ofList],
        ["/changes?prefix=p/&", ofList],
        ["/queries/read?", ofQuery],
      ] as const;
      for (const [path, tag] of polls) {
        // Scripts often remove the quotes.
        for (const after of [tag, tag.replaceAll('"', "")]) {
          const [status, , body] = await http.ask("GET", `${path}after=${encodeURIComponent(after)}`);
          assert(status === 200 && body.includes("new"), `${path}after=${after}: ${status} ${body}`);
        }
      }
    });
  }
});
