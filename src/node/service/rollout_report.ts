// Reports how a node's file relates to the data of its state machine.
import type { StatusResult } from "../protocol/requests.ts";
import { DATA_VERSION } from "../state/chain_state.ts";
import type { ChainView } from "./chain_view.ts";
import { partsOf } from "./service_parts.ts";

/** Reports the data's version, which migrations move beyond the one that the chain has chosen. */
export function machineReport(node: ChainView): Pick<StatusResult, "machine"> {
  const { state, machines: { report } } = node;
  const data = state[DATA_VERSION];
  if (report.machine === undefined || data === null) return report;
  const { version } = data;
  const machine = { ...report.machine, version, next: null, lacking: [] };
  const build = state.runner.program?.build;
  if (build === undefined) return version === report.machine.version ? report : { machine };
  const isWaiting = data.hindrance?.kind === "newer" && build.version > version;
  return {
    machine: {
      ...machine,
      ...(isWaiting && { next: build.version, lacking: partsOf(node).rollout.lacking }),
      ...(state.rules.hasBuiltIns && { file: { version: build.version, oldest: build.oldest } }),
    },
  };
}
