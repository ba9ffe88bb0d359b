import { type ClusterConfiguration, defaultStateDir } from "../../system/config/configuration.ts";
import type { Terminal } from "./terminal.ts";

export function stateDirectory(
  option: string | undefined,
  { stateDir }: ClusterConfiguration,
  terminal: Terminal,
): string {
  return option ?? stateDir ?? defaultStateDir(Deno.build.os, (name) => terminal.env(name));
}
