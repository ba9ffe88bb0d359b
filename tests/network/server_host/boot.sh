#!/bin/sh
# Usage: boot.sh EMPTY_DIRECTORY CHECKOUT DENO NPM_CACHE, in new mount and UTS namespaces.
# Sets up a host with paxos and the user tester, who may use sudo. The host runs until standard input ends.
set -eu
layers=$1 checkout=$2 deno=$3 npm_cache=$4
umask 022
PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin

mount -t tmpfs tmpfs "$layers"
for folder in /etc /usr/local /var; do
  mkdir -p "$layers/upper$folder" "$layers/work$folder"
  mount -t overlay -o "lowerdir=$folder,upperdir=$layers/upper$folder,workdir=$layers/work$folder" overlay "$folder"
done
mount -t tmpfs -o mode=755 tmpfs /run
# sudo resolves the host's name.
hostname localhost

# Other users may be unable to read the checkout, Deno and its cache where they are.
copy=/usr/local/lib/paxos
mkdir -p $copy/cache/npm
cp -r "$checkout/main.ts" "$checkout/src" $copy
(cd "$npm_cache" && cp -r --parents ./*/deno-std ./*/js-yaml ./*/argparse $copy/cache/npm)
chmod -R a+rwX $copy
touch $copy/deno
mount --bind -o ro "$deno" $copy/deno
for program in paxos ssh systemctl; do install "$checkout/tests/network/server_host/$program.sh" /usr/local/bin/$program; done

useradd --no-log-init --home-dir /run/tester --create-home tester
printf '%s\n' "Defaults secure_path=$PATH" 'tester ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers

echo ready
exec cat
