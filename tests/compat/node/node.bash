# shellcheck shell=bash
# Functions for scripts that run a kubelet in namespaces of its own. They require root and cgroup
# v1. Such a script calls enter_namespaces unless $KVORUM_NODE_STATE is set. It is then run again,
# and calls isolate, create_pod_network and start_runtime.
#
# The network, mount, PID and cgroup namespaces are new, so the node has no route to other networks,
# and the kernel removes all processes and mounts when the script exits.

# The directory for the node's files and logs, which is deleted on exit.
state=${KVORUM_NODE_STATE:-}
# The node's address. Its pods get addresses in the same /24 network.
address=10.244.0.1

# Starts a program in the background, with its output in the state directory.
daemon() { "$@" >"$state/$1.log" 2>&1 & }

# Repeats the command until it succeeds, for up to five minutes.
eventually() {
  local deadline=$((SECONDS + 300))
  until "$@" >/dev/null 2>&1; do
    if ((SECONDS > deadline)); then
      tail -n 15 "$state"/*.log >&2
      echo "${0##*/}: timed out: $*" >&2
      exit 1
    fi
    sleep 1
  done
}

# Prints "TYPE MOUNT-POINT OPTIONS" for each cgroup hierarchy.
hierarchies() { findmnt --raw --noheadings --types cgroup,cgroup2 --output FSTYPE,TARGET,FS-OPTIONS; }

# Prints the directories of this process's cgroups.
own_cgroups() {
  local type target options controllers path
  while read -r type target options; do
    while IFS=: read -r _ controllers path; do
      if [[ $type == cgroup2 && -z $controllers || ,$options, == *,"$controllers",* ]]; then
        echo "$target${path%/}"
      fi
    done </proc/self/cgroup
  done < <(hierarchies)
}

clean_up() {
  local cgroup
  rm -rf --one-file-system "$state"
  for cgroup in "${cgroups[@]}"; do find "$cgroup" -depth -type d -delete; done
}

# Creates a child of each of the caller's cgroups, and runs the calling script again in the
# namespaces, with the given arguments and with a new state directory in $KVORUM_NODE_STATE.
enter_namespaces() {
  local parent file
  # Under cgroup v2, a cgroup that has processes cannot give controllers to its children.
  if [[ ! -d /sys/fs/cgroup/memory ]]; then
    echo "${0##*/}: cgroup v1 is required; boot with systemd.unified_cgroup_hierarchy=0" >&2
    exit 1
  fi
  state=$(mktemp -d)
  cgroups=()
  trap clean_up EXIT
  for parent in $(own_cgroups); do
    cgroups+=("$parent/kvorum-node-$$")
    mkdir "${cgroups[-1]}"
    for file in cpuset.cpus cpuset.mems; do
      if [[ -e ${cgroups[-1]}/$file ]]; then cat "$parent/$file" >"${cgroups[-1]}/$file"; fi
    done
  done
  (
    for parent in "${cgroups[@]}"; do echo "$BASHPID" >"$parent/cgroup.procs"; done
    KVORUM_NODE_STATE=$state exec unshare --net --mount --uts --ipc --cgroup --pid --kill-child \
      --mount-proc "$0" "$@"
  )
}

# Hides the host's cgroups, state directories and kernel settings from the node.
isolate() {
  local mounts type target options directory setting
  mounts=$(hierarchies)
  umount --recursive /sys
  mount -t sysfs sysfs /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  while read -r type target options; do
    mkdir -p "$target"
    mount -t "$type" -o "$options" "$type" "$target"
  done <<<"$mounts"
  for directory in /run /var/lib /var/log; do
    mkdir -p "$state$directory"
    mount --bind "$state$directory" "$directory"
  done
  # The kubelet overwrites these settings, which no namespace covers.
  for setting in vm/{overcommit_memory,panic_on_oom} kernel/{panic,panic_on_oops} \
    kernel/keys/root_max{keys,bytes}; do
    cat "/proc/sys/$setting" >"$state/${setting##*/}"
    mount --bind "$state/${setting##*/}" "/proc/sys/$setting"
  done
  mount --make-rshared /
  ip link set lo up
}

# Creates the pods' bridge, with the node's address. The default route leads only to that bridge.
create_pod_network() {
  ip link add pods type bridge
  ip address add "$address/24" dev pods
  ip link set pods up
  ip route add default dev pods
}

# Starts containerd without any images. It must run in the state directory.
start_containerd() { # <directory of get-tools>
  local tools=$1
  mkdir cni
  cat >cni/pods.conflist <<END
{"cniVersion": "1.0.0", "name": "pods", "plugins": [{
  "type": "bridge", "bridge": "pods", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": {"type": "host-local", "subnet": "${address%.*}.0/24"}}]}
END
  cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:latest"
restrict_oom_score_adj = true
cni = {bin_dir = "$tools/debian/usr/lib/cni", conf_dir = "$state/cni"}
END
  daemon containerd --config containerd.toml
}

# Starts containerd, and imports an archive of deploy/image/make-image and a pause image. It must
# run in the state directory.
start_runtime() { # <directory of get-tools> <archive>
  local image=$2
  start_containerd "$1"
  # The pause image is kvorum's image with another command.
  skopeo --insecure-policy copy --quiet "docker-archive:$image" oci:oci:pause
  umoci config --image oci:pause --config.cmd sleep --config.cmd infinity --clear config.volume
  skopeo --insecure-policy copy --quiet oci:oci:pause docker-archive:pause.tar:pause:latest
  eventually ctr version
  ctr -n k8s.io images import pause.tar >/dev/null
  ctr -n k8s.io images import "$image" >/dev/null
}

# Starts kube-proxy and CoreDNS for the cluster in $KUBECONFIG. It must run in the state directory.
start_service_network() { # <additional line of the Corefile, or "">
  daemon kube-proxy --kubeconfig="$KUBECONFIG" --conntrack-max-per-core=0 --oom-score-adj=0 \
    --masquerade-all
  cat >Corefile <<END
cluster.local in-addr.arpa {
  bind $address
  kubernetes cluster.local in-addr.arpa {
    kubeconfig $KUBECONFIG node
    pods insecure
  }
  $1
}
END
  daemon coredns
}

# Starts a kubelet for the cluster in $KUBECONFIG, and waits until pods can be created. It must run
# in the state directory, on a host that is named "node".
start_kubelet() { # <additional line of the KubeletConfiguration>...
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDNS: [$address]
clusterDomain: cluster.local
failSwapOn: false
oomScoreAdj: 0
evictionHard: {memory.available: 100Mi}
imageGCHighThresholdPercent: 100
volumePluginDir: $state/volume-plugins
END
  printf '%s\n' "$@" >>kubelet.yaml
  daemon kubelet --config=kubelet.yaml --kubeconfig="$KUBECONFIG" --node-ip="$address"
  eventually kubectl wait --for=condition=Ready node/node
  eventually kubectl get serviceaccount default
}
