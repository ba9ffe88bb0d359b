// Compares the .properties reader with Java's. PAXOS_SEED selects the files.
import { Buffer } from "node:buffer";
import { Random } from "../../src/machine/define/random.ts";
import { assert, assertEquals } from "../assert.ts";
import { Programs } from "../server/consul/programs.ts";
import { systemTest } from "../permissions.ts";
import { PROPERTIES, randomProperties, readFile } from "../support/imported_files.ts";

const RANDOM_FILES = 10_000;
const EDGE_CASES = ["a=b\\\n\nc=d", "\\\n#a\nb", "a\\\n  b=c", "a=\\u00\\\n e9", "a=\\u12", "a==b", "a :=b", "=a", "#"];

/** Prints a line for each file, with its keys and values as a JSON list of pairs, or `null`. */
const JAVA = String.raw`import java.io.*;
import java.nio.file.*;
import java.util.*;
import java.util.stream.*;

class Load {
  static String json(Object text) {
    return text.toString().chars().mapToObj(c -> String.format("\\u%04x", c)).collect(Collectors.joining("", "\"", "\""));
  }

  public static void main(String[] arguments) throws IOException {
    for (String line : Files.readAllLines(Path.of("files"))) {
      var bytes = new ByteArrayInputStream(Base64.getDecoder().decode(line));
      var properties = new Properties();
      try {
        properties.load(new InputStreamReader(bytes, "UTF-8"));
        var pairs = properties.entrySet().stream()
          .map(entry -> "[" + json(entry.getKey()) + "," + json(entry.getValue()) + "]");
        System.out.println(pairs.collect(Collectors.joining(",", "[", "]")));
      } catch (IllegalArgumentException malformed) {
        System.out.println("null");
      }
    }
  }
}`;

systemTest("a .properties file gets the values that Java reads", async () => {
  await using programs = new Programs();
  const random = new Random(Number(Deno.env.get("PAXOS_SEED") ?? 1));
  const files = [PROPERTIES, ...EDGE_CASES, ...Array.from({ length: RANDOM_FILES }, () => randomProperties(random))];
  programs.write("Load.java", JAVA);
  programs.write("files", files.map((text) => Buffer.from(text).toString("base64")).join("\n"));
  const answers = (await programs.run("java", "Load.java")).split("\n").map((line) => JSON.parse(line));
  const counts = { equal: 0, malformed: 0, emptyKey: 0 };
  for (const [index, text] of files.entries()) {
    const { values, notes } = readFile("in.properties", text);
    if (notes.some((note) => note.includes("would lose its backslashes"))) continue;
    const java = answers[index] && Object.fromEntries(answers[index]);
    const kind = java === null ? "malformed" : "" in java ? "emptyKey" : "equal";
    counts[kind]++;
    // The store has no empty key. Java also makes one of a last line that is only a backslash, which is ignored here.
    if (kind === "emptyKey" && values === null) continue;
    if (java?.[""] === "") delete java[""];
    assertEquals(values, java, JSON.stringify(text));
  }
  console.log(counts);
  assert(counts.equal > files.length / 2 && counts.malformed > 0);
}, { needs: ["java", "javac"] });
