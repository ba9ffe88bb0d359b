// Carries IP packets between hosts, each after a delay: `router.ts DELAY_MS CARD...`. The first card has the address that ends in 1, and so
// on. Many kernels lack netem, and timers of Deno count whole milliseconds, so this calls Linux itself. It ends with its standard input.
const { symbols: libc } = Deno.dlopen("libc.so.6", {
  open: { parameters: ["buffer", "i32"], result: "i32" },
  ioctl: { parameters: ["i32", "u32", "buffer"], result: "i32" },
  ppoll: { parameters: ["buffer", "u32", "buffer", "pointer"], result: "i32" },
  read: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  write: { parameters: ["i32", "buffer", "u32"], result: "i32" },
});
const [O_RDWR, POLLIN, TUNSETIFF, IFF_TUN, IFF_NO_PI] = [2, 1, 0x400454ca, 1, 0x1000];
/** Where an IPv4 header has the last byte of the destination. */
const HOST_BYTE = 19;
const encoder = new TextEncoder();

function makeCard(name: string): number {
  const card = libc.open(encoder.encode("/dev/net/tun\0"), O_RDWR);
  const request = new Uint8Array(40);
  encoder.encodeInto(name, request);
  new Uint16Array(request.buffer, 16)[0] = IFF_TUN | IFF_NO_PI;
  if (card < 0 || libc.ioctl(card, TUNSETIFF, request) < 0) throw new Error(`/dev/net/tun makes no card ${name}`);
  return card;
}

const delayMs = Number(Deno.args[0]);
const cards = Deno.args.slice(1).map(makeCard);
console.log("ready");

/** A `struct pollfd` for standard input, and one for each card. */
const polled = Int32Array.from([0, ...cards].flatMap((file) => [file, POLLIN]));
const isReady = (index: number) => polled[2 * index + 1]! >> 16 !== 0;
const buffer = new Uint8Array(2048);
const travelling: { readonly dueMs: number; readonly to: number; readonly packet: Uint8Array<ArrayBuffer> }[] = [];
while (!isReady(0)) {
  const waitMs = Math.min(Math.max((travelling[0]?.dueMs ?? Infinity) - performance.now(), 0), 999);
  libc.ppoll(polled, cards.length + 1, BigInt64Array.of(0n, BigInt(Math.ceil(waitMs * 1e6))), null);
  for (const [index, card] of cards.entries()) {
    const length = isReady(index + 1) ? libc.read(card, buffer, buffer.length) : 0;
    const to = length > HOST_BYTE && buffer[0]! >> 4 === 4 ? cards[buffer[HOST_BYTE]! - 1] : undefined;
    if (to !== undefined) travelling.push({ dueMs: performance.now() + delayMs, to, packet: buffer.slice(0, length) });
  }
  while (travelling.length > 0 && travelling[0]!.dueMs <= performance.now()) {
    const { to, packet } = travelling.shift()!;
    libc.write(to, packet, packet.length);
  }
}
