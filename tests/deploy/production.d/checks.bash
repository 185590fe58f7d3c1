# shellcheck shell=bash disable=SC2154 # tests/deploy/production sets $work.
# Checks of the cluster, from the workstation's directory and with the settings of admin.env.

prints() { [[ $("${@:2}" 2>&1) =~ $1 ]]; } # <regular expression> <command>...

is_healthy() { # <number of voters>
  kvorumctl status >"$work/status" && grep -q '^Backup: .* revision [1-9]' "$work/status" &&
    [[ $(etcdctl member list | grep -c ', started, .*, false$') == "$1" ]] &&
    etcdctl endpoint health --cluster
}

# Checks that every member has the key, and that the cluster accepts writes.
expect_healthy() { # <number of voters>
  local n
  eventually is_healthy "$1"
  for ((n = 1; n <= $1; n++)); do
    ETCDCTL_ENDPOINTS=https://10.0.0.$n:2379 expect_output hello etcdctl get greeting
  done
  expect_output OK etcdctl put recovered yes
}

expect_waiting() { # <host number> <reason>
  eventually prints "$2" curl -sS --noproxy '*' "http://10.0.0.$1:2381/readyz?verbose"
}

expect_quota() { # <bytes> <host number>...
  local n quota
  for n in "${@:2}"; do
    quota=$(curl -sS --noproxy '*' "http://10.0.0.$n:2381/metrics" |
      awk '$1 == "etcd_server_quota_backend_bytes" { printf "%.0f", $2 }')
    [[ $quota == "$1" ]] || die "the quota of host $n is $quota instead of $1"
  done
}

server_pids() { # <host number>...
  local n
  for n in "$@"; do on "$n" 'systemctl show -P MainPID kvorum'; done
}

expect_no_restart() { # <earlier output of `server_pids 1 2 3`>
  [[ $(server_pids 1 2 3) == "$1" ]] || die "a member was restarted"
}

print_installed_files() { (cd "$work" && find m[123]/etc/{kvorum,default/kvorum} -type f -exec sha256sum {} +); }

# Runs a command with the files of a directory of kvorum-certs/clients.
as_client() { # <directory> <command>...
  ETCDCTL_CACERT=$1/ca.pem ETCDCTL_CERT=$1/client.pem ETCDCTL_KEY=$1/client-key.pem "${@:2}"
}

# Returns true if the port accepts the certificate. The server's own certificate is not verified.
# The peer port compares the certificate with the source address, so a host can be named as the source.
accepts() { # <host:port> <certificate, without .pem> [<host number>]
  local curl=(curl)
  if (($# == 3)); then curl=(ip netns exec "m$3" curl --interface "10.0.0.$3"); fi
  "${curl[@]}" -fsSk --noproxy '*' --max-time 10 --cert "$2.pem" --key "$2-key.pem" "https://$1/version"
}

expect_accepted() { # <port> <certificate, without .pem> [<host number>]
  local n
  for n in 1 2 3; do eventually accepts "10.0.0.$n:$1" "${@:2}"; done
}

# curl exits with these codes if the server ends the connection, and with others if it is down or if a
# file is missing.
rejects() { # <argument of accepts>...
  local status=0
  accepts "$@" || status=$?
  [[ $status =~ ^(16|35|52|55|56)$ ]]
}

expect_rejected() { # <port> <certificate, without .pem> [<host number>]
  local n
  for n in 1 2 3; do eventually rejects "10.0.0.$n:$1" "${@:2}"; done
}

# Sends a request to the JSON gateway, with the certificate of the client patroni.
post_json() { # <path under /v3> <body> [<option of curl>...]
  local files=cluster/certs/clients/patroni
  curl -sS --noproxy '*' --cacert $files/ca.pem --cert $files/client.pem --key $files/client-key.pem \
    "https://10.0.0.2:2379/v3/$1" -d "$2" "${@:3}"
}

expect_json_user() { # <password of patroni>
  local login header
  login=$(post_json auth/authenticate "{\"name\":\"patroni\",\"password\":\"$1\"}")
  [[ $login =~ \"token\":\"([^\"]+) ]] || die "patroni cannot log in: $login"
  header="Authorization: ${BASH_REMATCH[1]}"
  expect_output '"revision"' post_json kv/put "{\"key\":\"$(printf /patroni/leader | base64)\"}" -H "$header"
  expect_output 'permission denied' post_json kv/put "{\"key\":\"$(printf /app/a | base64)\"}" -H "$header"
}

backup_has() { # <revision>
  [[ $(kvorumctl status) =~ Backup:\ [^$'\n']*\ revision\ ([0-9]+) ]] && ((BASH_REMATCH[1] >= $1))
}

# Writes a key, waits until the backup has it, and prints its revision.
put_and_back_up() { # <key>
  local revision
  revision=$(etcdctl put "$1" written -w fields | sed -n 's/^"Revision" : //p')
  eventually backup_has "$revision"
  echo "$revision"
}

restore_backup() { # <key file> <revision>
  rm -f "$work/restored.db"
  AWS_SHARED_CREDENTIALS_FILE=credentials kvorumutl backup restore \
    "$(block '1. Write the bundles' 3 | grep -o "s3://[^']*")" \
    --key-file "$1" --to-revision "$2" --output "$work/restored.db"
}
