#!/usr/bin/env bash
# container.sh ROOT HOST_NAME [ro|rw SOURCE PATH]... -- COMMAND...: becomes COMMAND, as a container runtime would start
# it. ROOT is its read-only root, and each SOURCE is mounted at its PATH there. The caller has made new namespaces for
# mounts, processes and the host name, and the mount points.
set -euo pipefail
root=$1
mount --bind "$root" "$root"
hostname "$2"
shift 2
while [[ $1 != -- ]]; do
  mount --rbind "$2" "$root$3"
  if [[ $1 == ro ]]; then mount -o remount,bind,ro "$root$3"; fi
  shift 3
done
shift
mount -t proc proc "$root/proc"
mount -o remount,bind,ro "$root"
# A further user namespace gives the command the image's user and no capabilities, whoever runs the test.
exec unshare --user --map-user=10001 --map-group=10001 --root="$root" "$@"
