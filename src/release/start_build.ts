// The entry point of `deno task compile` and `deno task release`. It loads the build only now, because that needs JSR,
// and Deno's own error would not say what a user without it can do.
const { build } = await import("./build.ts").catch(({ message }: Error) => {
  console.error(`error: cannot load the build script: ${message.split("\n")[0]}`);
  console.error("The build needs access to JSR. Without that, install with npm (src/docs/guides/install.md).");
  Deno.exit(1);
});
await build(Deno.args);
