import { DeployCluster } from "../deploys/deploy_cluster.ts";
import { Post, PostCalls } from "./post.ts";

export class ClusterPost extends PostCalls {
  constructor(readonly cluster = new DeployCluster(Post)) {
    super();
  }

  do<Answer>(...call: unknown[]): Answer {
    const { outcome, code, text } = this.cluster.command(...call);
    if (outcome !== "chosen") throw new Error(`${code}: ${text}`);
    return JSON.parse(text ?? "null");
  }

  ask<Answer>(...call: unknown[]): Answer {
    return this.cluster.ask(JSON.stringify(call)) as Answer;
  }

  /** Adds the time that the nodes need to propose a timer. */
  wait(ms: number): void {
    this.cluster.run(ms + 200);
  }

  /** Leaves the store so far above its quota that commands have no reserve either. */
  fill(): void {
    this.cluster.write({ key: "ballast", value: "x".repeat(90_000) });
    this.setQuota(1000);
  }

  setQuota(quota: number): void {
    this.cluster.write({ value: null, steps: [], quota });
  }
}
