/** Returns the first of `count` consecutive seeds. That is 0, unless the soak selects a later range with PAXOS_SEED. */
export function firstSoakSeed(count: number): number {
  const seed = Deno.env.get("PAXOS_SEED") ?? "1";
  if (!/^[1-9]\d{0,8}$/.test(seed)) throw new Error(`PAXOS_SEED is "${seed}". Use the number that .ci/soak printed.`);
  return (Number(seed) - 1) * count;
}
