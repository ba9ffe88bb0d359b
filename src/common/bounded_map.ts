/** Maximum number of tracked peers. Without a secret, senders can invent names. */
const MAX_PEERS = 256;

/** Sets a key, or deletes it (`null`). Above `maxSize`, the key that was set longest ago is evicted. */
export function setBounded<K, T>(map: Map<K, T>, key: K, value: T | null, maxSize: number = MAX_PEERS): void {
  map.delete(key);
  if (value !== null) map.set(key, value);
  if (map.size > maxSize) map.delete(map.keys().next().value!);
}
