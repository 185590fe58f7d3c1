# shellcheck shell=bash disable=SC2154 # tests/deploy/production sets $work.
# A client that writes numbered keys in the background. It repeats no write, and keeps the default
# timeouts of etcdctl. Its files are in $work/writer, so they survive a loss of the cluster's directory.

# Gives the writer a new certificate for the user `writer`, with the current CAs.
issue_writer_certificate() {
  local files
  kvorum-certs --dir cluster/certs client writer
  files=$(mktemp -d "$work/writer/files.XXXXXX")
  cp -L cluster/certs/clients/writer/*.pem "$files/"
  ln -sfn "$files" "$work/writer/next"
  mv -T "$work/writer/next" "$work/writer/files"
}

# Returns once a write has used the new endpoints, and the latest certificate.
set_writer_hosts() { # <host number>...
  printf 'https://10.0.0.%s:2379\n' "$@" | paste -sd , >"$work/writer/next"
  mv "$work/writer/next" "$work/writer/endpoints"
  if [[ -v writer_pid ]]; then expect_writes; fi
}

write_until_stopped() {
  local n=0 output
  cd "$work/writer" || exit
  until [[ -e stop ]]; do
    n=$((n + 1))
    if output=$(ETCDCTL_ENDPOINTS=$(<endpoints) as_client "$(readlink files)" \
      ./etcdctl put "/writer/$n" "value-$n" 2>&1); then
      printf '/writer/%s\tvalue-%s\n' $n $n >>acknowledged
    else
      echo "$(date +%T) write $n: $output" >>failed
    fi
    sleep 0.1
  done
}

start_writer() {
  mkdir "$work/writer"
  cp kvorum/etcdctl "$work/writer/"
  touch "$work/writer"/{acknowledged,failed}
  issue_writer_certificate
  set_writer_hosts 1 2 3
  write_until_stopped </dev/null &
  writer_pid=$!
  expect_writes
}

count_writes() { wc -l <"$work/writer/acknowledged"; }

has_written() { [[ -s $work/writer/failed ]] || (($(count_writes) >= $1)); } # <number of writes>

expect_no_failed_write() {
  [[ ! -s $work/writer/failed ]] || die "writes have failed: $(head "$work/writer/failed")"
}

# Waits for further writes, and checks that none has ever failed.
expect_writes() {
  eventually has_written $(($(count_writes) + 5))
  expect_no_failed_write
}

stop_writer() {
  touch "$work/writer/stop"
  wait "$writer_pid"
  expect_no_failed_write
}

# Checks that each of three members has exactly the acknowledged writes.
expect_all_writes() {
  local n
  for n in 1 2 3; do
    ETCDCTL_ENDPOINTS=https://10.0.0.$n:2379 etcdctl get --prefix /writer/ | paste - - | sort |
      diff - <(sort "$work/writer/acknowledged") || die "host $n does not have the acknowledged writes"
  done
  say "all members have the $(count_writes) acknowledged writes"
}
