// Loads the test files given as arguments into one isolate, where they share compiled and optimized code. Their tests
// still run one at a time. `deno test` attributes all of them to this file, so a skipped test marks where each begins.
for (const file of Deno.args) {
  Deno.test({ name: `file ${file}`, ignore: true, fn() {} });
  try {
    await import(file);
  } catch (error) {
    Deno.test("the file loads", () => Promise.reject(error));
  }
}
