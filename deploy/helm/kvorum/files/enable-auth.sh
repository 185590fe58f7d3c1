#!/bin/sh
# The startup probe with auth.rbac: succeeds once authentication is enabled, and enables it if it is
# not. No pod of a new cluster is therefore ready while the cluster is open to everyone. Several pods
# may run this script at once; a pod that loses the race succeeds at its next probe.
set -eu
unset ETCDCTL_USER ETCDCTL_PASSWORD

status=$(etcdctl auth status)
case $status in
  *"Status: true"*) exit 0 ;;
  *"Status: false"*) ;;
  *) echo "The image needs etcdctl 3.7." >&2 && exit 1 ;;
esac

# A root user that exists already may have another password.
etcdctl user delete root >/dev/null 2>&1 || true
# The node's process list shows arguments, but etcdctl reads only one word from standard input.
case ${ROOT_PASSWORD:?the root password is empty} in
  *[!!-~]*) etcdctl user add root --new-user-password="$ROOT_PASSWORD" ;;
  *) printf '%s\n' "$ROOT_PASSWORD" | etcdctl user add root --interactive=false ;;
esac
# "auth enable" would create and grant the role, but fails if an earlier attempt has created it.
etcdctl role add root >/dev/null 2>&1 || true
etcdctl user grant-role root root
etcdctl auth enable
