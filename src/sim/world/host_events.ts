import { decodeState } from "../../node/node_state.ts";
import { LEAVE } from "../../node/strategies/lease/leadership_transfer.ts";
import type { WorldEvent } from "./events.ts";
import { BUILD, type Host } from "./host.ts";

/** Applies an event that affects only this host. Returns `false` if it is not possible now. */
export function applyToHost(host: Host, event: WorldEvent): boolean {
  switch (event.kind) {
    case "restart":
      if (host.up || host.retired || host.refusal !== null) return false;
      host.start();
      return true;
    case "deploy":
      if (host.up) return false;
      host[BUILD] = event.build;
      applyToHost(host, { kind: "restart", node: event.node });
      return true;
    case "leave":
      if (!host.up) return false;
      host.push({ kind: "timer", name: LEAVE });
      return true;
    case "configure":
      if (host.up || host.retired || host.refusal !== null) return false;
      host.founders = new Map(event.founders.map((name) => [name, name]));
      host.start();
      return true;
    case "wipe":
      host.wipe();
      return true;
    case "join":
      if (!host.retired) return false;
      host.wipe();
      host.retired = false;
      host.joins = true;
      host.start();
      return true;
    case "unmount":
      if (host.up || host.volume !== null || host.disk.rotten) return false;
      host.volume = { durable: host.copyOfDisk, joins: host.joins };
      host.wipe();
      host.joins = true;
      return true;
    case "mount":
      if (host.up || host.volume === null) return false;
      host.wipe();
      host.disk.durable = host.volume.durable;
      host.joins = host.volume.joins;
      host.volume = null;
      return true;
    case "move":
      if (!host.up) host.address += "'";
      return !host.up;
    case "end_clone":
      if (!host.isCloned) return false;
      host.wipe();
      Object.assign(host, { isCloned: false, retired: false, joins: true });
      host.start();
      return true;
    case "pause":
      if (!host.up || host.paused) return false;
      host.pause();
      return true;
    case "suspend":
      if (!host.up || host.paused) return false;
      host.suspend();
      return true;
    case "rot":
      rot(host);
      return true;
    case "spoil":
      return !host.up && !host.disk.rotten && host.files.spoil(host.random);
    case "back_up":
      host.disk.backup = host.disk.rotten ? null : host.copyOfDisk;
      return host.disk.backup !== null;
    case "put_back":
      if (host.up || host.retired || host.disk.backup === null) return false;
      host.disk.putBack();
      host.disk.forgetfulMemory = decodeState(host.disk.backup, host.owner).memory;
      return true;
    case "skew":
      host.skew(event.rate);
      return true;
    case "set_clock":
      // Setting the clock back would hide the suspension from both clocks, which safety rule L4 assumes cannot happen.
      if (host.isSuspended && event.byMs < 0) return false;
      host.setWallClock(event.byMs);
      return true;
    case "saved":
      if (!host.isWriting || host.disk.hung || host.paused) return false;
      host.completeWrite();
      return true;
    default:
      return false;
  }
}

/** Damages a record of the journal if there is one, and otherwise the state file. */
function rot({ disk, files, owner, random }: Host): void {
  if (disk.rotten || disk.durable === null) return;
  disk.hasRottenJournal = files.rot(decodeState(disk.durable, owner), random);
  if (!disk.hasRottenJournal) disk.rot(random);
}
