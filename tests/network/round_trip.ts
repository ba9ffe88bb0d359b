import { median } from "../bench/table.ts";
import { Hosts } from "./hosts.ts";

const ECHOES = 50;
/** A larger excess comes from a busy host, and will not last. */
const MAX_OVERHEAD_MS = 0.4;

/** Returns the median time of a TCP echo from the first host to `host`, in milliseconds. */
async function echoMs(hosts: Hosts, host: number): Promise<number> {
  using listener = await hosts.openOn(host, () => Deno.listen({ hostname: `10.77.0.${host}`, port: 0 }));
  using near = await hosts.openOn(1, () => Deno.connect({ ...listener.addr, transport: "tcp" }));
  using far = await listener.accept();
  const byte = new Uint8Array(1);
  const timesMs = [] as number[];
  while (timesMs.length < ECHOES) {
    const sentMs = performance.now();
    for (const [from, to] of [[near, far], [far, near]] as const) {
      await from.write(byte);
      await to.read(byte);
    }
    timesMs.push(performance.now() - sentMs);
  }
  return median(timesMs);
}

/**
 * Returns the round trip between the first two hosts in milliseconds, without the time that this process needs for an
 * echo.
 */
export async function measureRoundTrip(hosts: Hosts): Promise<number> {
  return await echoMs(hosts, 2) - await echoMs(hosts, 1);
}

/**
 * Returns the delay to give `Hosts.create` for a real round trip of `wantedMs`. The router needs time to wake up and
 * forward.
 */
export async function calibrateDelay(wantedMs: number): Promise<number> {
  await using hosts = await Hosts.create(2, wantedMs);
  await hosts.prioritizeRouter();
  return wantedMs - Math.min(await measureRoundTrip(hosts) - wantedMs, MAX_OVERHEAD_MS);
}
