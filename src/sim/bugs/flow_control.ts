// Planted bugs that let one large value stall or flood a cluster.
import { FlowControl } from "../../node/flow/flow_control.ts";
import { Link, type LinkHost } from "../../node/flow/link.ts";
import { RULES } from "../drills/slow_links.ts";
import { Host } from "../world/host.ts";
import { type BugDefinition, PLAIN, withChange } from "./bug.ts";

class ProposesAtOnce extends FlowControl {
  override mayPropose(): boolean {
    return true;
  }
}

/** Neither the sender nor the receiver notices a message in transit. */
class RepeatsMessages extends FlowControl {
  protected override isOnItsWay(): boolean {
    return false;
  }

  override isInTransit(): boolean {
    return false;
  }
}

class TcpOnlyLink extends Link {
  protected override giveUpTcp(): void {}
}

class NeedsTcp extends FlowControl {
  protected override createLink(host: LinkHost): Link {
    return new TcpOnlyLink(host);
  }
}

function bug(name: string, rule: string, flowClass: typeof FlowControl): BugDefinition {
  const hostClass = class extends Host {
    protected override get flowClass(): typeof FlowControl {
      return flowClass;
    }
  };
  const subjects = withChange({ hostClass }, { ...PLAIN, faults: ["links"] });
  return { name, rule, ruleRef: "A6", ...subjects, kinds: ["liveness"] };
}

export const FLOW_CONTROL_BUGS: readonly BugDefinition[] = [
  bug("large-update-proposed-at-once", RULES.blocks, ProposesAtOnce),
  bug("large-message-repeated", RULES.repeats, RepeatsMessages),
  bug("large-message-needs-tcp", RULES.arrives, NeedsTcp),
];
