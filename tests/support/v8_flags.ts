/** A larger heap saves collections and recompilation. */
export const LARGE_HEAP = "--v8-flags=--no-flush-bytecode,--min-semi-space-size=16,--initial-old-space-size=256";
