/** Makes the real nodes of this process draw only this number, from the next refill of their pool. */
export function fixSecureRandom(number: number): Disposable {
  const real = crypto.getRandomValues;
  const bits = number * 2 ** 53;
  const words = [(bits % 2 ** 21) * 2 ** 11, Math.floor(bits / 2 ** 21)];
  crypto.getRandomValues = ((list: Uint8Array<ArrayBuffer> | Uint32Array) => {
    // Keys and nonces are bytes, and stay random.
    if (!(list instanceof Uint32Array)) return real.call(crypto, list);
    list.forEach((_, at) => list[at] = words[at % 2]!);
    return list;
  }) as typeof real;
  return { [Symbol.dispose]: () => void (crypto.getRandomValues = real) };
}
