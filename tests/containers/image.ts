// Builds the Dockerfile with Buildah, which needs no daemon. No image is pulled: a minimal Debian stands in for each
// base.
import { fromFileUrl } from "@std/path";
import { runOrThrow } from "../network/hosts.ts";
import { read } from "../support/documents.ts";

const ROOT = fromFileUrl(new URL("../../", import.meta.url));
export const FILES = `${ROOT}src/containers`;

export interface Image {
  /** The directory with the image's files. */
  readonly root: string;
  readonly User: string;
  readonly Env: readonly string[];
  readonly Entrypoint: readonly string[];
  readonly Cmd: readonly string[];
}

/** The base of the build stage also gets this host's Node.js, and the registry and certificates of its npm. */
const BUILD = `
  folder=$1 node=$2 debian=$3 release=$4; cd "$5"
  buildah() { command buildah --root "$folder/store" --runroot "$folder/run" --storage-driver vfs "$@"; }
  {
    base=$(buildah from scratch); files=$(buildah mount "$base")
    mmdebstrap --quiet --variant=apt "$release" "$files" --include=passwd --dpkgopt=force-unsafe-io
    buildah config --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$base"
    buildah commit --quiet "$base" "$debian"
    cp "$(command -v node)" "$files/usr/local/bin/"
    ldd "$(command -v node)" | grep -o '/[^ ]*libatomic[^ ]*' | xargs -r cp -Lt "$files/usr/lib/"
    cp -rL "$(dirname "$(realpath "$(command -v npm)")")/.." "$files/usr/local/lib/npm"
    ln -s ../lib/npm/bin/npm-cli.js "$files/usr/local/bin/npm"
    cp /etc/ssl/certs/ca-certificates.crt "$files/ca.crt"
    buildah config --env npm_config_cafile=/ca.crt --env "npm_config_registry=$(npm config get registry)" "$base"
    buildah commit --quiet --rm "$base" "$node"
    buildah build --isolation chroot --pull-never --file src/containers/Dockerfile --tag paxos:local .
  } >&2
  buildah mount "$(buildah from --pull-never paxos:local)"
  buildah inspect --type image paxos:local`;

export async function buildImage(folder: string): Promise<Image> {
  const [node, debian] = read("src/containers/Dockerfile").text.match(/(?<=^FROM )\S+/gm)!;
  const release = /:(\w+)/.exec(debian!)![1]!;
  // The mounts of an interrupted build end with their namespace.
  const output = await runOrThrow("unshare", "--mount", "sh", "-ec", BUILD, "sh", folder, node, debian!, release, ROOT);
  const [root, ...json] = output.split("\n");
  return { root, ...JSON.parse(json.join("\n")).OCIv1.config };
}
