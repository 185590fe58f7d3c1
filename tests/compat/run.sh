#!/usr/bin/env bash
# Compares kvorum with etcd v3.7, and takes backups of 3.4 to 3.6: ./dev compat calls this. Our tests
# include the operators' scripts of tests/e2e with etcdctl v3.7. Without arguments: our tests, then
# those of etcd's own that suite/ runs. "suite" and its arguments: only these, for instance suite -list, or
# suite -run TestCtlV3Snapshot e2e. "robustness" and its arguments: etcd's robustness suite, for instance
# robustness -full. "kubernetes": Kubernetes' own tests of its storage, and a
# kube-apiserver over kvorum and etcd; both are built, which takes a while. Other arguments: only ours,
# and they go to `go test`, for instance -run TestHistory. The binary under test is $KVORUM_BIN, default
# build/release/kvorum.
# "-core": the fixed list of our tests that CI runs, in their short form.
# "kubernetes side-by-side" and its flags: Kubernetes' own tests on kvorum and on etcd.
# A leading "-package DIR[,DIR...]" runs only the tests of those folders.
# "control-plane" and its flags: a Kubernetes control plane under faults, for instance control-plane -nodes 50.
# "accidents" and its flags: the full form of the accident suite, or for instance accidents -first 17 -trials 1.
# "backup-accidents" and the same flags: the full form of the accidents of the continuous backup.
# "procedures": the runbooks of etcd's operators on etcd and on kvorum, or for instance procedures -run Procedures/restore.
# "faults" and its flags: the matrix of faults and clients on etcd and on kvorum, or for instance faults -run Faults/full-disk.
# "helm": all tests of the Helm chart, with the image $KVORUM_IMAGE on a one-node Kubernetes.
# "kubeadm": the procedures of docs/kubeadm.md on real nodes, with the image $KVORUM_KUBEADM_IMAGE.
# Tests of etcd's that set failpoints run if $KVORUM_FAILPOINT_BIN names a server that has them.
# With COMPAT_SHORT=1 clusters are of kvorum alone, not mixed with the original as well, and etcd's tests
# do not run once more with --auto-tls.
# Ends in a line "N passed, N failed, N retried" and with status 1 if anything failed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
root=$(cd ../.. && pwd)

fail() {
  echo "compat: $*" >&2
  echo "0 passed, 1 failed, 0 retried"
  exit 1
}

[[ -x "$(command -v go)" ]] || PATH=$PATH:/usr/local/go/bin
[[ -x "$(command -v go)" ]] || fail "Go 1.27 or newer is required to build etcd and its tools," \
  "but go is not in PATH. See https://go.dev/doc/install"
export GOTOOLCHAIN=local
version=$(go env GOVERSION)  # go1.27.5
IFS=. read -r major minor _ <<<"${version#go}."
minor=${minor%%[!0-9]*}
if ((major < 1 || (major == 1 && minor < 27))); then
  fail "Go 1.27 or newer is required, but found $version. See https://go.dev/doc/install"
fi
[[ " $* " != *" -share "* ]] || fail "-share was removed; use -core, or -package DIR for one folder"
[[ -x "$(command -v protoc)" ]] || fail "protoc is not in PATH; install protobuf-compiler"

export KVORUM_BIN=${KVORUM_BIN:-$root/build/release/kvorum}
# go test runs elsewhere than the caller stands.
[[ $KVORUM_BIN == /* ]] || KVORUM_BIN=${OLDPWD:-$root}/$KVORUM_BIN
[[ -x $KVORUM_BIN ]] || fail "no server binary at $KVORUM_BIN; build it with ./dev build"
if [[ -n ${KVORUM_FAILPOINT_BIN:-} ]]; then
  [[ $KVORUM_FAILPOINT_BIN == /* ]] || KVORUM_FAILPOINT_BIN=${OLDPWD:-$root}/$KVORUM_FAILPOINT_BIN
  [[ -x $KVORUM_FAILPOINT_BIN ]] || fail "no failpoint binary at $KVORUM_FAILPOINT_BIN;" \
    "build it with ./dev build --preset failpoints --target kvorum"
fi

echo "compat: $version, testing $KVORUM_BIN"
if [[ ${1:-} == -core ]]; then
  (($# == 1)) || fail "-core accepts no other arguments"
  export COMPAT_CORE=1 COMPAT_SHORT=1
  echo "compat: building etcd, etcdctl and etcdutl"
else
  echo "compat: building etcd, etcdctl, etcdutl, benchmark, etcd-dump-logs; etcd 3.5 and 3.6"
fi
go run ./peers/build || fail "cannot build etcd and its tools"

log=$(mktemp)
trap 'rm -f "$log"' EXIT
passed=0 failed=0 retried=0

# add_counts <passed> <failed> <status>: a step that failed counts at least one failure.
add_counts() {
  local f=$2
  if (($3 != 0 && f == 0)); then f=1; fi
  passed=$((passed + $1)) failed=$((failed + f))
}

# go_tests <argument of go test>...: runs and counts them.
go_tests() {
  local status=0
  # One package at a time: they start servers, and what two of these take of a machine shows.
  # Tests that call themselves parallel mostly wait.
  go test -p 1 -parallel "$((2 * $(nproc)))" -count=1 -timeout 40m ${COMPAT_SHORT:+-short} -v "$@" 2>&1 | tee "$log" |
    grep -a --line-buffered -E '^ *--- |^(ok|FAIL|panic:)|: missing: ' || status=1
  # A package that does not compile, or panics, fails without naming a test.
  if grep -aqE '^FAIL' "$log"; then status=1; fi
  if ((status != 0)); then
    echo "---- full output ----"
    cat "$log"
  fi
  add_counts "$(grep -acE '^ *--- PASS' "$log")" "$(grep -acE '^ *--- FAIL' "$log")" "$status"
}

# Runs the tests of CI. They may need only kvorum, kvorumutl, Go, protoc, ip and nsenter, and the tools
# that peers/tools.go builds for the core. A listed test that is skipped or no longer exists fails.
core_tests() {
  local name packages=(. ./{audit,auth,cluster,damage,differential,healing,locks,tls,utl})
  local names=(
    # .
    ProtoFilesDescribeTheOriginalsWire FlagsAreTakenAsTheOriginalTakesThem BadFlagsAreRefusedAlike
    EtcdctlPutAndGet EtcdctlGetSorted EtcdctlDel EtcdctlTxn EtcdctlLease EtcdctlCompaction
    EtcdctlEndpointAndMembers EtcdctlWithUsers EtcdctlWatchHistory EtcdctlWatchSurvivesARestart
    WatchStreamsAnswerAlike RangeStreamAnswersAlike LocksAnswerAlike ElectionsAnswerAlike
    GatewayServesPathsAndMethodsAlike GatewayReadsFieldsAlike GatewayWatchesAlike HTTPAnswers
    MetricsAreNamedAlike ConcurrentStreamsAreLimitedAlike TheOriginalReadsOurLog
    EtcdGoesOnFromASnapshotSavedUnderLoad
    # audit
    RecordsOfEachKindOfRequest
    # auth
    EveryCallOfEverybody PermissionsInsideNestedTransactions LeasesArePermittedByTheirKeys
    AWatchOfOneKeyTellsOfNoOther ForgedJSONWebTokens MalformedTokens
    # cluster
    LeaderKilled LeaderCutFromTheRest FollowerCatchesUpBySnapshot RollingMigration Storm
    AFollowersResponseHoldsAtEveryMember AFollowerNeedsOneRoundTrip
    # damage
    Damage
    # differential
    RandomRequestsAreAnsweredAlike RequestsAtBoundariesAreAnsweredAlike
    # healing
    ClusterHealsAndGrowsUnderLoad
    # locks
    AbandonedAttemptsNeverReleaseAHeldLock WaiterFailsAsSoonAsItsKeyIsGone
    # tls
    WalkThrough
    # utl
    WhatKvorumSavedTheOriginalServes EtcdGoesOnWithWhatKvorumLeft SalvageAfterACrash
    CopiesOfSnapDBAreWholeDuringRefreshes
  )
  go_tests -run "$(IFS='|' && echo "^Test(${names[*]})\$")" "${packages[@]}"
  for name in "${names[@]}"; do
    if ! grep -aqE "^--- (PASS|FAIL): Test$name " "$log"; then
      echo "compat: the core test Test$name was skipped or did not run"
      failed=$((failed + 1))
    fi
  done
}

etcds_tests() {
  echo "compat: running etcd's own tests"
  local status=0 p=0 f=0 counts='^suite: [0-9]+ run: ([0-9]+) passed, .* ([0-9]+) failed, ([0-9]+) retried$'
  go run ./suite "$@" 2>&1 | tee "$log" || status=1
  if [[ $(grep '^suite: .* run:' "$log") =~ $counts ]]; then
    p=${BASH_REMATCH[1]} f=${BASH_REMATCH[2]} retried=${BASH_REMATCH[3]}
  fi
  add_counts "$p" "$f" "$status"
}

# The packages whose tests start an etcd get a copy of their module that starts $KVORUM_BIN instead.
kubernetes_tests() {
  local pins=$PWD/kubernetes/upstream build=$root/build/kubernetes
  echo "compat: building kube-apiserver"
  # The other suites compile Kubernetes with the same settings, so they share Go's build cache.
  local no_dwarf=-gcflags=all=-dwarf=false
  CGO_ENABLED=0 go -C "$pins" build "$no_dwarf" -ldflags=-s -o "$build/" k8s.io/kubernetes/cmd/kube-apiserver ||
    fail "cannot build kube-apiserver"
  # The storage tests run inside the copy, with the dependencies of its go.mod.
  local apiserver=k8s.io/apiserver@v0.38.0
  go -C / mod download $apiserver || fail "cannot download $apiserver"
  rm -rf "$build/apiserver"
  cp -r --no-preserve=mode "$(go env GOMODCACHE)/$apiserver" "$build/apiserver"
  rm "$build"/apiserver/pkg/storage/etcd3/testserver/*.go
  cp "$pins"/testserver/*.go "$build/apiserver/pkg/storage/etcd3/testserver/"
  echo "compat: running the storage tests of $apiserver"
  cd "$build/apiserver"
  CGO_ENABLED=0 go_tests "$no_dwarf" ./pkg/storage/{etcd3,cacher,storagebackend}/... ./pkg/registry/generic/registry
  cd "$OLDPWD"
  export KUBE_APISERVER_BIN=$build/kube-apiserver
  go_tests -run TestKubeAPIServer ./kubernetes
}

# ./dev has built the last release's files, from which the tests on nodes upgrade.
find_previous_release() {
  KVORUM_PREVIOUS_RELEASE=$(cd "$root" && . tests/deploy/common.bash && realpath -e "$(previous_release)") ||
    fail "the last release's files are missing; build them with tests/deploy/build-previous-release"
  export KVORUM_PREVIOUS_RELEASE
}

# The tests that need a node run inside its namespaces, which have no network to download from.
helm_tests() {
  local tools=$root/build/helm image=${KVORUM_IMAGE:-$root/build/release/packages/kvorum-image.tar}
  find_previous_release
  helm/get-tools "$tools" node || fail "cannot get Helm and Kubernetes"
  go_tests -skip TestOnNode ./helm
  go_tests -timeout 2h -run TestOnNode -exec "$PWD/helm/with-node $tools $image" ./helm
}

kubeadm_tests() {
  ((EUID == 0)) || fail "the tests with kubeadm require root"
  local image=${KVORUM_KUBEADM_IMAGE:-build/release/packages/kvorum-kubeadm.tar}
  image=$(cd "$root" && realpath -e "$image") || fail "no image for kubeadm; build it with ./dev image"
  find_previous_release
  helm/get-tools "$root/build/helm" kubeadm || fail "cannot get Kubernetes"
  KVORUM_KUBEADM_IMAGE=$image go_tests -timeout 2h "$@" ./kubeadm
}

# The control plane runs in a network namespace, so its programs are fetched and built first.
control_plane_tests() {
  local out=$root/build/control-plane
  helm/get-tools "$root/build/helm" || fail "cannot get Kubernetes"
  echo "compat: building kwok and the observer"
  controlplane/programs/build "$out/bin" || fail "cannot build kwok and the observer"
  rm -f "$out/report.md"
  go_tests -timeout 0 ./controlplane -full "$@"
  if [[ -f $out/report.md ]]; then cat "$out/report.md"; fi
}

if [[ ${1:-} == suite ]]; then
  etcds_tests "${@:2}"
elif [[ ${1:-} == robustness ]]; then
  etcds_tests "${@:2}" robustness
elif [[ ${1:-} == kubernetes && ${2:-} == side-by-side ]]; then
  go build -o bin/sidebyside ./kubernetes/sidebyside || fail "cannot build the runner"
  rm -f "$log"
  cd "$root"
  exec tests/compat/bin/sidebyside "${@:3}"
elif [[ ${1:-} == kubernetes ]]; then
  kubernetes_tests
elif [[ ${1:-} == control-plane ]]; then
  control_plane_tests "${@:2}"
elif [[ ${1:-} == accidents ]]; then
  ((EUID == 0)) || fail "the accident suite requires root"
  go_tests -timeout 0 -run TestAccidents ./accidents -trials 300 "${@:2}"
elif [[ ${1:-} == backup-accidents ]]; then
  ((EUID == 0)) || fail "the accident suite requires root"
  go_tests -timeout 0 -run TestBackupAccidents ./accidents -trials 120 "${@:2}"
elif [[ ${1:-} == procedures ]]; then
  ((EUID == 0)) || fail "the procedure suite requires root"
  go_tests -run TestProcedures ./accidents "${@:2}"
elif [[ ${1:-} == faults ]]; then
  ((EUID == 0)) || fail "the matrix of faults and clients requires root"
  report=$root/build/faults/report.md
  rm -f "$report"
  go_tests -timeout 0 -run TestFaults ./accidents -matrix -at-once 2 "${@:2}"
  if [[ -f $report ]]; then cat "$report"; fi
elif [[ ${1:-} == helm ]]; then
  helm_tests
elif [[ ${1:-} == kubeadm ]]; then
  kubeadm_tests "${@:2}"
elif [[ ${1:-} == -package ]]; then
  IFS=, read -ra folders <<<"${2:-}"
  for folder in "${folders[@]:-}"; do
    [[ -d $folder ]] || fail "-package expects folders of tests/compat, such as cluster or auth,tls"
  done
  go_tests "${@:3}" "${folders[@]/#/./}"
elif [[ ${1:-} == -core ]]; then
  core_tests
else
  go_tests "$@" ./...
  if (($# == 0)); then etcds_tests; fi
fi
if ((passed == 0 && failed == 0)) && [[ " $* " != *" -list "* ]]; then
  echo "compat: no test ran"
  failed=1
fi
echo "$passed passed, $failed failed, $retried retried"
((failed == 0))
