/** Like `Map.prototype.getOrInsertComputed`, which older browsers lack. The lab runs this code in a browser. */
export function getOrInsert<K, V>(map: Map<K, V>, key: K, create: () => V): V {
  let value = map.get(key);
  if (value === undefined) map.set(key, value = create());
  return value;
}
