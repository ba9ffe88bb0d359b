import { Random } from "../../machine/define/random.ts";
import { drawLinkFailures } from "../faults/connections.ts";
import { drawExtraFaults } from "../faults/extra_faults.ts";
import { drawChurn, drawPowerCuts, drawShutdowns, type Plan, type Span } from "../faults/fault_profile.ts";
import { drawHostFaults, HOST_FAULT_RATE } from "../faults/hosts.ts";
import type { Subject } from "./subject.ts";

/** Draws the faults that have random generators of their own, and bring no requests with them. */
export function drawIndependentFaults(
  subject: Subject,
  seed: number,
  nodes: readonly string[],
  span: Span,
): Plan["faults"] {
  const changes = drawChurn(new Random(seed, 75), nodes, span, subject.restless ?? false);
  const powerCuts = drawPowerCuts(new Random(seed, 77), nodes, span);
  const stops = drawShutdowns(new Random(seed, 83), nodes, span);
  const lost = drawLinkFailures(new Random(seed, 79), nodes, span);
  const extra = drawExtraFaults(subject.faults ?? [], seed, nodes, span);
  const random = new Random(seed, 92);
  const hitsHosts = subject.faults?.includes("hosts") || (!subject.bare && random.chance(HOST_FAULT_RATE));
  const hosts = hitsHosts ? drawHostFaults(random, nodes, span) : [];
  return [changes, powerCuts, stops, lost, extra, hosts].flat();
}
