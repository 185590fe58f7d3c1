#!/bin/sh
# Prepares the volume and runs the server. The pod's variables describe the cluster as it is at each
# start of the container, so a change of its size needs no new pod.
set -eu

data=$ETCD_DATA_DIR
volume=${data%/*}

stay_out() {
  echo "This member was removed from the cluster. $1" >&2
  exit 1
}

# An operator wants to inspect the volume. The shell is process 1, which needs a trap to stop.
if [ -n "${DIAGNOSTIC_MODE:-}" ]; then
  echo "diagnosticMode is enabled, so this pod does not run the server."
  trap 'exit 0' TERM
  while true; do sleep 1; done
fi

# An operator has restored a backup into this directory.
if [ -d "$volume/restored" ]; then
  if [ -e "$data" ]; then mv -T "$data" "$volume/before-restore-$(date +%s)"; fi
  mv -T "$volume/restored" "$data"
  sync "$volume"
fi

# An operator has requested recovery from quorum loss. The request is valid for one start, even if that
# start fails. A request that stayed could remove the other members after they have returned.
if [ -e "$volume/force-new-cluster" ]; then
  rm "$volume/force-new-cluster"
  sync "$volume"
  echo "This start uses up the request for --force-new-cluster. If it fails, fix the cause, run" \
    "'touch $volume/force-new-cluster' in this pod, and delete the pod."
  export ETCD_FORCE_NEW_CLUSTER=true
  export ETCD_FORCE_NEW_CLUSTER_BUMP_REVISION="${ETCD_FORCE_NEW_CLUSTER_BUMP_REVISION:-1000000000}"
fi

# The volume is left from a scale-down. TARGET_REPLICAS changes before the hook removes a member, and
# REPLICAS only afterwards. The old data is superseded only if a cluster is serving now.
if [ -e "$data/member/REMOVED" ]; then
  [ "${ETCD_NAME##*-}" -lt "${TARGET_REPLICAS:-$REPLICAS}" ] ||
    stay_out "It joins again when replicaCount includes it."
  # etcdctl 3.4 lacks this command, but succeeds.
  case $(ETCDCTL_ENDPOINTS=$SERVICE_URL etcdctl auth status) in
    *"Status: "*) ;;
    *) stay_out "It keeps its data until etcdctl 3.7 finds a quorum at $SERVICE_URL." ;;
  esac
  echo "Moving the data of the removed member to $volume/removed, to join as a new member."
  rm -rf "$volume/removed"
  mv -T "$data" "$volume/removed"
  sync "$volume"
fi

# Pods on empty volumes cannot know that their cluster has served, so a hook records it. After that,
# only a restore of the backup may create the cluster again.
if [ "$INSTALLATION" = "${BOOTSTRAPPED:-}" ]; then
  if [ "${ETCD_BACKUP_BOOTSTRAP:-}" = restore ]; then
    export ETCD_INITIAL_CLUSTER_STATE=existing # The pod waits if the target has no backup.
  else
    export ETCD_CLUSTER_EXISTS="${ETCD_CLUSTER_EXISTS:-true}"
  fi
  [ -d "$data/member/wal" ] || echo "This pod has no data, and creates no empty cluster. If all" \
    "volumes are lost, restore a backup as in docs/helm.md. To start empty instead, unset" \
    "clusterExists, and delete the ConfigMap ${ETCD_NAME%-*}-bootstrapped and then the pods."
fi
if [ "$REPLICAS" = 1 ] && [ "${ETCD_CLUSTER_EXISTS:-}" != true ]; then
  export ETCD_AUTO_JOIN_BOOTSTRAP="${ETCD_AUTO_JOIN_BOOTSTRAP:-true}"
fi

export ETCD_MEMORY_LIMIT_BYTES="${ETCD_MEMORY_LIMIT_BYTES:-$((MEMORY_BYTES * MEMORY_PERCENT / 100))}"
exec kvorum
