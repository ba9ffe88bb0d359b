// A file beside the state that lists the builds of the state machine that have served on this node, so that a rollback
// is not taken for a new release that does not fit the data.
import type { Program } from "../../machine/program.ts";
import { fnv1a } from "../../common/hash.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { type Machine, writeAtomically } from "../../system/storage/atomic_file.ts";
import { REAL_HOST } from "../../system/storage/state_store.ts";
import { sourceHash } from "./source_hash.ts";

const MAX_BUILDS = 100;

/** A node works without the file, so errors are ignored. A rollback is then tried like a new build. */
export class ServedBuilds {
  ownId: string | undefined;
  readonly #path: string;
  #builds: readonly string[] = [];

  constructor(statePath: string, private readonly host: Machine = REAL_HOST) {
    this.#path = statePath.replace(/(\.json)?$/, ".builds");
  }

  /**
   * Identifies the build without its `buildId`, which a revert changes, and a hurried release may not. The hash of the
   * files misses packages and settings, so what the program says about itself counts too. The state must be locked.
   */
  open(program: Program | null, sourcePath: string): void {
    if (program === null) return;
    const { model, code, collections, describeSchemas, indexes } = program;
    const unique = indexes.filter(({ splitUnique }) => splitUnique).map(({ name }) => name);
    const declared = JSON.stringify([model.version, code, collections, unique, describeSchemas()]);
    this.ownId = `${sourceHash(sourcePath).toString(36)}-${fnv1a(declared).toString(36)}`;
    const text = ignoreErrors(() => new TextDecoder().decode(this.host.files.readFileSync(this.#path)));
    this.#builds = text?.split("\n").filter(Boolean) ?? [];
  }

  get hasOwn(): boolean {
    return this.ownId !== undefined && this.#builds.includes(this.ownId);
  }

  addOwn(): void {
    if (this.ownId === undefined) return;
    const text = [...this.#builds, this.ownId].slice(-MAX_BUILDS).join("\n");
    ignoreErrors(() => writeAtomically(this.host, this.#path, new TextEncoder().encode(`${text}\n`)));
  }
}
