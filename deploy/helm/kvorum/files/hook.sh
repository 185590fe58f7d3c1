#!/bin/sh
# Removes the members whose ordinal is TARGET_REPLICAS or higher, one at a time.
#
# With PHASE=before, it runs before Helm changes anything, and contacts the cluster only for a
# scale-down, so that an upgrade can repair a cluster that is down. With PHASE=after, it waits for a
# quorum, removes members that joined in the meantime or had no pod, and checks the root password.
#
# A function that fails leaves the reason in $problem.
set -u

deadline=$(($(date +%s) + TIMEOUT_SECONDS))
compared=false
quiet_checks=0

fail() {
  echo "Error: $1" >&2
  exit 1
}

retry() { # <function> <consequence of a timeout>
  reported=''
  until "$1"; do
    [ "$(date +%s)" -lt "$deadline" ] || fail "$problem. $2"
    [ "$problem" = "$reported" ] || echo "Waiting: $problem"
    reported=$problem
    sleep 1
  done
}

# Runs etcdctl, and sets $output to its output without the client library's JSON log lines.
ctl() { # <meaning of a failure> <endpoints> <argument>...
  meaning=$1 endpoints=$2
  shift 2
  output=$(ETCDCTL_ENDPOINTS=$endpoints etcdctl "$@" 2>&1)
  status=$?
  output=$(printf '%s\n' "$output" | while read -r line; do
    case $line in '{'*) ;; *) printf '%s\n' "$line" ;; esac
  done)
  problem="$meaning ($output)"
  return "$status"
}

# Sorts the chart's members into lists of "ID,ORDINAL,CLIENT-URL". Other members are left alone.
list_members() {
  ctl "the cluster has no quorum or rejects the request" "$ETCDCTL_ENDPOINTS" member list || return
  staying='' leaving_voters='' leaving_learners=''
  while IFS=', ' read -r id _ _ peer_url client_url is_learner; do
    ordinal=${peer_url#"${PEER_URL%%ORDINAL*}"}
    ordinal=${ordinal%"${PEER_URL#*ORDINAL}"}
    case $ordinal in '' | *[!0-9]*) continue ;; esac
    member="$id,$ordinal,$client_url"
    if [ "$ordinal" -lt "$TARGET_REPLICAS" ]; then
      [ "$is_learner" = true ] || staying="$staying $member"
    elif [ "$is_learner" = true ]; then
      leaving_learners="$leaving_learners $member"
    else
      leaving_voters="$leaving_voters $member"
    fi
  done <<END
$output
END
}

# Sets $id, $pod and $url from an element of the lists above.
select_member() {
  id=${1%%,*} url=${1##*,} pod=${1#*,}
  pod=$NAME-${pod%%,*}
}

# A healthy member has applied every committed write, and its cluster has no alarm.
is_healthy() {
  select_member "$1"
  problem="$pod has not started"
  [ -n "$url" ] && ctl "$pod is not healthy" "$url" endpoint health
}

check_staying_members() {
  count=0
  for member in $staying; do
    is_healthy "$member" || return
    count=$((count + 1))
  done
  problem="only $count of the $TARGET_REPLICAS pods that stay are voting members"
  [ "$count" -ge "$TARGET_REPLICAS" ]
}

# Has each member read all of its data, so that no damaged copy is kept in place of a good one.
compare_copies() { # <member>...
  first='' revision=0
  for member in "$@"; do
    select_member "$member"
    ctl "$pod cannot read its data" "$url" endpoint hashkv --rev="$revision" \
      --command-timeout="${TIMEOUT_SECONDS}s" || return
    if [ -z "$first" ]; then first=$pod hash=${output#*, } revision=${output##*, }; fi
    problem="$first and $pod have different data; see docs/corruption.md"
    [ "${output#*, }" = "$hash" ] || return
  done
}

# Sets $next. Learners and unhealthy members go first, because the quorum does not depend on them.
choose_member() {
  for next in $leaving_learners; do return 0; done
  check_staying_members || return
  for next in $leaving_voters; do is_healthy "$next" || return 0; done
  # shellcheck disable=SC2086 # The lists are split into members.
  $compared || compare_copies $staying $leaving_voters || return
  compared=true
  # A transfer avoids an election timeout. It fails harmlessly if the member is not the leader.
  select_member "${staying##* }"
  ctl '' "${next##*,}" move-leader "$id" || true
}

remove_members() {
  while list_members; do
    [ -n "$leaving_learners$leaving_voters" ] || return 0
    quiet_checks=0
    choose_member || return
    select_member "$next"
    ctl "$pod cannot be removed" "$ETCDCTL_ENDPOINTS" member remove "$id" || return
    echo "Removed $pod, which was member $id."
  done
  return 1
}

# A leaving pod with an empty volume may be waiting to join. If it were promoted before it stops, a
# small cluster would lose its quorum, so the members are watched for ten more seconds.
remove_members_and_joiners() {
  remove_members || return
  [ "$REPLICAS" -ge $((2 * TARGET_REPLICAS)) ] || return 0
  problem="a leaving pod may still join"
  quiet_checks=$((quiet_checks + 1))
  [ "$quiet_checks" -gt 10 ]
}

check_password() {
  export ETCDCTL_USER=root ETCDCTL_PASSWORD="$ROOT_PASSWORD"
  ctl "the root password cannot be checked" "$ETCDCTL_ENDPOINTS" auth status && return
  case $output in *"authentication failed"*)
    fail "the cluster rejects the root password in the Secret. The chart does not change the
password of a running cluster, and a restored cluster has the password of its backup. Correct the
Secret, or use 'etcdctl user passwd root'. See docs/helm.md."
    ;;
  esac
  return 1
}

if [ "$PHASE" = after ]; then
  if [ -n "${ROOT_PASSWORD:-}" ]; then retry check_password "See the logs of the pods."; fi
  retry remove_members "See the logs of the pods. If the volumes belong to a larger cluster, set
replicaCount to its size first."
elif [ "${REPLICAS:-0}" -gt "$TARGET_REPLICAS" ]; then
  retry remove_members_and_joiners "The scale-down is refused, and no pod was stopped. Repeat it
when the cluster is healthy, or run 'helm rollback' to bring back any member removed above."
fi
