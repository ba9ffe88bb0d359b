import { jsonBytes } from "../../src/store/limits.ts";
import {
  ATTRIBUTE_NAMES,
  attributeBytes,
  ATTRIBUTES,
  createRow,
  isSameRow,
  keyValueOf,
  pickAttributes,
  pickContent,
  rowBytes,
  rowHash,
} from "../../src/store/rows/row.ts";
import type { KeyAttributes, Row } from "../../src/store/steps.ts";
import { row as rowShape } from "../../src/protocol/wire/store_shapes.ts";
import { assert, assertEquals } from "../assert.ts";

const STORED: readonly (readonly [Row, bytes: number, hash: number])[] = [
  [["k", "v", 1], 12, 625012332],
  [["k", "é", 1, 2], 13, -38513280],
  [["k", "v", 1, 0, 2048], 12, -1101250422],
  [["k", "AA==", 1, 0, 4096, { binary: true }], 31, -53979086],
  [["k", "AA==", 1, 0, 4096, { flags: "7" }], 47, 412501811],
  [["k", "AA==", 1, 0, 4096, { lease: "l" }], 95, 1747765740],
  [["k", "AA==", 1, 0, 4096, { lockIndex: 2 }], 95, 1213119366],
  [["k", "AA==", 1, 0, 4096, { binary: true, flags: "7", lease: "l", lockIndex: 2 }], 143, -558244789],
];

const LARGEST: Required<KeyAttributes> = {
  binary: true,
  flags: String(2n ** 64n - 1n),
  lease: "l".repeat(40),
  lockIndex: 2 ** 52,
};

Deno.test("rows keep the layout, size and hash that stored digests depend on", () => {
  for (const [row, bytes, hash] of STORED) {
    const { key, value, revision, createRevision, ...rest } = keyValueOf(row);
    const built = createRow(key, value, revision, createRevision, pickAttributes(rest));
    assertEquals([JSON.stringify(built), rowBytes(built), rowHash(built)], [JSON.stringify(row), bytes, hash]);
  }
});

Deno.test("every attribute is validated, compared, hashed and counted", () => {
  const rowWith = (attributes: KeyAttributes) => createRow("k", "", 2048, 2048, attributes);
  for (const name of ATTRIBUTE_NAMES) {
    const attributes = { [name]: LARGEST[name] };
    const row = rowWith(attributes);
    const bare = rowWith({});
    assert(rowShape(row) === null && rowShape(rowWith({ [name]: [] })) !== null, name);
    assert(isSameRow(row, structuredClone(row)) && !isSameRow(row, bare) && rowHash(row) !== rowHash(bare), name);
    assert(attributeBytes(attributes) >= jsonBytes(attributes) - 1, name);
    assertEquals(pickContent(attributes), ATTRIBUTES[name].isContent ? attributes : undefined);
  }
});
