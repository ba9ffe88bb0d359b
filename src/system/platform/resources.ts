/** Releases resources in reverse order, like `AsyncDisposableStack`, which Node.js 22 lacks. */
export class Resources {
  readonly #releases: (() => unknown)[] = [];

  /** Runs `build`. If it fails, releases what it has acquired. */
  static async acquire<T>(build: (resources: Resources) => Promise<T>): Promise<T> {
    const resources = new Resources();
    try {
      return await build(resources);
    } catch (error) {
      await resources.release();
      throw error;
    }
  }

  adopt<T>(resource: T, release: (resource: T) => unknown): T {
    this.#releases.push(() => release(resource));
    return resource;
  }

  async release(): Promise<void> {
    try {
      await this.#releases.pop()?.();
    } finally {
      if (this.#releases.length > 0) await this.release();
    }
  }
}
