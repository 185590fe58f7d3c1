#!/bin/sh
# Runs before an adoption replaces the first pod. Succeeds if the etcd cluster is healthy, consists
# of exactly the release's pods, and accepts the chart's credentials. It changes nothing.
set -eu
if [ -n "${ROOT_PASSWORD:-}" ]; then export ETCDCTL_USER=root ETCDCTL_PASSWORD="$ROOT_PASSWORD"; fi

# These must be flags, because `auth status` starts its timer before it reads the environment.
etcdctl() { command etcdctl --dial-timeout=30s --command-timeout=30s "$@"; }

fail() {
  echo "Error: $1 No pod was replaced. See docs/helm-bitnami.md." >&2
  exit 1
}

# The members' startup probe would enable authentication, and lock out the clients.
status=$(etcdctl auth status) ||
  fail "The cluster is unreachable, or rejects the credentials. Check auth.rbac and auth.client."
case ${ROOT_PASSWORD:+password}/$status in
  password/*"Status: false"*) fail "Authentication is disabled. Set auth.rbac.create=false." ;;
  /*"Status: true"*) fail "Authentication is enabled. Set auth.rbac.existingSecret." ;;
esac

members=$(etcdctl member list) || fail "The cluster has no quorum."
count=0
while IFS=', ' read -r id state name url rest; do
  ordinal=${name#"$NAME"-}
  expected="started ${PEER_URL%%ORDINAL*}$ordinal${PEER_URL#*ORDINAL} false"
  if [ "$state $url ${rest##* }" != "$expected" ] || ! [ "$ordinal" -lt "$TARGET_REPLICAS" ]; then
    fail "The member $id ($name, $url) is not a voting member in one of the pods."
  fi
  count=$((count + 1))
done <<END
$members
END
[ "$count" = "$TARGET_REPLICAS" ] || fail "The cluster has $count members, but $TARGET_REPLICAS pods."

for endpoint in $(echo "$ETCDCTL_ENDPOINTS" | tr , ' '); do
  export ETCDCTL_ENDPOINTS="$endpoint"
  etcdctl endpoint health || fail "$endpoint is not healthy."
  [ "$(etcdctl member list)" = "$members" ] || fail "$endpoint reports other members."
  status=$(etcdctl endpoint status) || fail "$endpoint is not healthy."
  version=$(echo "$status" | cut -d, -f3)
  case $version in
    " 3."[567].*) ;;
    *) fail "$endpoint runs etcd$version, but only 3.5 to 3.7 can be adopted." ;;
  esac
done
