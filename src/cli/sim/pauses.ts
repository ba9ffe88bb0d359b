/** Steps that advance a machine's clock, in ms. They are round, so that some commands hit a deadline exactly. */
export const PAUSES: ReadonlyMap<string, number> = new Map<string, number>(
  Object.entries({ ms: 1, s: 1_000, min: 60_000, h: 3_600_000, d: 86_400_000 })
    .flatMap(([unit, ms]) => [1, 5, 50].map((count) => [`(${count} ${unit} later)`, count * ms] as const)),
);

export const LONGEST_PAUSE: string = [...PAUSES.keys()].at(-1)!;
