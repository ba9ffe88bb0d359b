// Loads the test files given as arguments into one isolate, where they share compiled and optimized code. Their tests
// still run one at a time. `deno test` attributes all of them to this file, so a skipped test marks where each begins.

// A plain `deno test` has no permissions, so a test that does not ask for them through `systemTest` gets none here
// either.
Object.assign(Deno, {
  test: new Proxy(Deno.test, {
    apply: (test, _, args) =>
      typeof args[1] === "function" ? test(args[0], { permissions: "none" }, args[1]) : Reflect.apply(test, Deno, args),
  }),
});

for (const file of Deno.args) {
  Deno.test({ name: `file ${file}`, ignore: true, fn() {} });
  try {
    await import(file);
  } catch (error) {
    Deno.test("the file loads", () => Promise.reject(error));
  }
}
