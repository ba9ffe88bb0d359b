import { partOf } from "../../../src/learn/exercises/answer.ts";
import type { Answers, PartName } from "../../../src/learn/exercises/parts.ts";

export async function load(name: PartName, source: string): Promise<Answers> {
  return { [name]: partOf(name, await import(`data:text/typescript,${encodeURIComponent(source)}`)) };
}
