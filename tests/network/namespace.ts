// Lets one process have sockets in several network namespaces. Requires root.

const O_RDONLY = 0;
const CLONE_NEWNET = 0x40000000;

/** Moves this thread into the network namespace at `path`, until the result is disposed. */
export function enterNamespace(path: string): Disposable {
  using stack = new DisposableStack();
  const { symbols: libc } = stack.adopt(
    Deno.dlopen("libc.so.6", {
      open: { parameters: ["buffer", "i32"], result: "i32" },
      close: { parameters: ["i32"], result: "i32" },
      setns: { parameters: ["i32", "i32"], result: "i32" },
    }),
    (library) => library.close(),
  );
  const open = (name: string) => stack.adopt(libc.open(new TextEncoder().encode(`${name}\0`), O_RDONLY), libc.close);
  const enter = (file: number) => {
    if (libc.setns(file, CLONE_NEWNET) < 0) throw new Error(`cannot enter or leave the network namespace ${path}`);
  };
  const original = open("/proc/thread-self/ns/net");
  enter(open(path));
  stack.defer(() => enter(original));
  return stack.move();
}
