// The type check of this file is the test: each line below `@ts-expect-error` must fail to compile.
import {
  flag,
  listOf,
  oneOf,
  openRecord,
  orNull,
  type Shape,
  text,
  tuple,
  whole,
} from "../../src/protocol/wire/shapes.ts";
import { assertEquals } from "../assert.ts";

interface Inner {
  readonly count: number | null;
  readonly isOn?: boolean;
}
type Outer = { readonly list: readonly Inner[] };
type Pair = readonly [name: string, count?: number];

const count = orNull(whole());

export const disagreeing: readonly [Shape<Outer>[], Shape<Pair>[], Shape<"a" | "b">[]] = [[
  // @ts-expect-error: a nested field has another type.
  openRecord({ list: listOf(openRecord({ count: orNull(text()) }, { isOn: flag })) }),
  // @ts-expect-error: the shape is narrower than the field.
  openRecord({ list: listOf(openRecord({ count: whole() }, { isOn: flag })) }),
  // @ts-expect-error: the shape is wider than the field.
  openRecord({ list: listOf(openRecord({ count }, { isOn: orNull(flag) })) }),
  // @ts-expect-error: an optional field has no shape.
  openRecord({ list: listOf(openRecord({ count })) }),
  // @ts-expect-error: an optional field is required.
  openRecord({ list: listOf(openRecord({ count, isOn: flag }, { isOn: flag })) }),
], [
  // @ts-expect-error: an element has another type.
  tuple([text(), text()], 1),
  // @ts-expect-error: an element has no shape.
  tuple([text()]),
], [
  // @ts-expect-error: a value is missing.
  oneOf("a"),
]];

Deno.test("shapes that agree with their types compile, and accept values of those types", () => {
  const outer: Shape<Outer> = openRecord({ list: listOf(openRecord({ count }, { isOn: flag })) });
  const pair: Shape<Pair> = tuple([text(), whole()], 1);
  assertEquals([outer({ list: [{ count: null }] } satisfies Outer), pair(["a"] satisfies Pair)], [null, null]);
});
