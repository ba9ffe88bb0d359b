const UNITS = [["GB", 1e9], ["MB", 1e6], ["kB", 1e3]] as const;

/** Formats a size for people, with at most three digits. Examples: `999 bytes`, `67.1 MB`, `1 GB`. */
export function formatBytes(bytes: number): string {
  const rounded = Number(bytes.toPrecision(3));
  const [unit, size] = UNITS.find(([, size]) => rounded >= size) ?? ["bytes", 1];
  return `${rounded / size} ${unit}`;
}
