/**
 * Runs `build`. If it fails, releases what it has acquired. This stands in for `await using`, which some users'
 * bundlers cannot parse.
 */
export async function acquire<T>(build: (resources: AsyncDisposableStack) => Promise<T>): Promise<T> {
  const resources = new AsyncDisposableStack();
  try {
    return await build(resources);
  } catch (error) {
    await resources.disposeAsync();
    throw error;
  }
}
