// Reports how a node's file relates to the data of its state machine.
import type { StatusResult } from "../protocol/requests.ts";
import { DATA_VERSION } from "../state/chain_state.ts";
import { plainBuild } from "../state/keyed/layout.ts";
import type { ChainView } from "./chain_view.ts";
import { partsOf } from "./service_parts.ts";

/** Reports the data's version, which migrations move beyond the one that the chain has chosen. */
export function machineReport(node: ChainView): Pick<StatusResult, "machine"> {
  const { state, machines: { report } } = node;
  const data = state[DATA_VERSION];
  if (report.machine === undefined || data === null) return report;
  const { version } = data;
  const machine = { ...report.machine, version, next: null, lacking: [] };
  const chosen = report.machine.version;
  const declared = state.runner.program?.build;
  if (declared === undefined && version === chosen) return report;
  const build = declared ?? plainBuild(chosen);
  const isWaiting = data.hindrance?.kind === "newer" && build.version > version;
  return {
    machine: {
      ...machine,
      ...(isWaiting && { next: build.version, lacking: partsOf(node).rollout.lacking }),
      ...(state.rules.hasBuiltIns && { file: { ...build, steps: build.steps.map(({ id }) => ({ id })) } }),
    },
  };
}
