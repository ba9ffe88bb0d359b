// Forwards IP packets between TUN devices after a delay: `router.ts DELAY_MS DEVICE...`. The Nth device has the address
// ending in N. Uses libc because many kernels lack netem and Deno's timers have millisecond resolution. Exits when
// standard input closes.
const { symbols: libc } = Deno.dlopen("libc.so.6", {
  open: { parameters: ["buffer", "i32"], result: "i32" },
  ioctl: { parameters: ["i32", "u32", "buffer"], result: "i32" },
  ppoll: { parameters: ["buffer", "u32", "buffer", "pointer"], result: "i32" },
  read: { parameters: ["i32", "buffer", "u32"], result: "i32" },
  write: { parameters: ["i32", "buffer", "u32"], result: "i32" },
});
const O_RDWR = 2;
const POLLIN = 1;
const TUNSETIFF = 0x400454ca;
const IFF_TUN = 1;
const IFF_NO_PI = 0x1000;
/** Offset of the destination address's last byte in an IPv4 header. */
const HOST_BYTE = 19;
const encoder = new TextEncoder();

function createTun(name: string): number {
  const device = libc.open(encoder.encode("/dev/net/tun\0"), O_RDWR);
  const request = new Uint8Array(40);
  encoder.encodeInto(name, request);
  new Uint16Array(request.buffer, 16)[0] = IFF_TUN | IFF_NO_PI;
  if (device < 0 || libc.ioctl(device, TUNSETIFF, request) < 0) throw new Error(`cannot create TUN device ${name}`);
  return device;
}

const delayMs = Number(Deno.args[0]);
const devices = Deno.args.slice(1).map(createTun);
console.log("ready");

/** One `struct pollfd` for standard input and one per device. */
const polled = Int32Array.from([0, ...devices].flatMap((file) => [file, POLLIN]));
const isReady = (index: number) => polled[2 * index + 1]! >> 16 !== 0;
const buffer = new Uint8Array(2048);
const inFlight: { readonly dueMs: number; readonly to: number; readonly packet: Uint8Array<ArrayBuffer> }[] = [];
while (!isReady(0)) {
  const waitMs = Math.min(Math.max((inFlight[0]?.dueMs ?? Infinity) - performance.now(), 0), 999);
  libc.ppoll(polled, devices.length + 1, BigInt64Array.of(0n, BigInt(Math.ceil(waitMs * 1e6))), null);
  for (const [index, device] of devices.entries()) {
    const length = isReady(index + 1) ? libc.read(device, buffer, buffer.length) : 0;
    const to = length > HOST_BYTE && buffer[0]! >> 4 === 4 ? devices[buffer[HOST_BYTE]! - 1] : undefined;
    if (to !== undefined) inFlight.push({ dueMs: performance.now() + delayMs, to, packet: buffer.slice(0, length) });
  }
  while (inFlight.length > 0 && inFlight[0]!.dueMs <= performance.now()) {
    const { to, packet } = inFlight.shift()!;
    libc.write(to, packet, packet.length);
  }
}
