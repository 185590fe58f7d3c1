# shellcheck shell=bash disable=SC2154 # tests/deploy/production sets $work.
# The events of a cluster's year. Each runs in the workstation's directory, and leaves a healthy cluster.

readonly raised_quota=$((8 << 30)) json_password='correct horse battery staple'

create_hosts_and_bundles() { # <tarball>
  local n
  for n in 1 2 3; do create_host $n; done
  unpack_release "$1"
  (umask 077 && block '1. Write the bundles' 2 >credentials)
  run_block '1. Write the bundles' 3
}

await_first_write() {
  eventually eval "$(block '3. Check the status' 1)"
  expect_output OK etcdctl put greeting hello
  eventually is_healthy 3
  cat "$work/status"
}

set_up_cluster_with_packages() { # <tarball>
  local n
  create_hosts_and_bundles "$1"
  for n in 1 2 3; do on $n 'dpkg -i previous.deb'; done
  run_block '2. Install the bundles' 1 '/tar -c kvorum /d; s|kvorum/kvorum-deploy|kvorum-deploy|'
  await_first_write
}

set_up_cluster() { # <tarball>
  local lines n
  create_hosts_and_bundles "$1"

  say "a reboot interrupts the bootstrap"
  tar -c kvorum | on 1 'tar -x --no-same-owner'
  on 1 'kvorum/kvorum-deploy install --new-cluster -' <cluster/bundles/m1.tar
  expect_waiting 1 peer_unreachable
  reboot_host 1
  run_block '2. Install the bundles' 1
  await_first_write
  lines=$(for n in 1 2 3; do block '1. Write the bundles' $n; done | wc -l)
  lines=$((lines + $({ block '2. Install the bundles' 1 && block '3. Check the status' 1; } | wc -l)))
  ((lines <= 25)) || die "the page needs $lines lines up to a healthy status"
  say "healthy after $lines lines"
  run_block '3. Check the status' 2
}

wipe() { # <host number>...
  local n
  for n in "$@"; do on "$n" 'systemctl stop kvorum && rm -r /var/lib/kvorum/data'; done
  for n in "$@"; do on "$n" 'systemctl start --no-block kvorum'; done
}

wipe_a_member() {
  wipe 3
  expect_healthy 3
}

raise_the_quota() {
  expect_quota $((2 << 30)) 1 2 3
  run_block 'Change a setting' 1
  expect_quota $raised_quota 1 2 3
  expect_healthy 3
}

enable_authentication() {
  printf '%s\n' "$json_password" "$json_password" >"$work/prompts"
  run_block 'Enable authentication' 1 <"$work/prompts"
  etcdctl user add writer --no-password
  etcdctl role add writer
  etcdctl role grant-permission writer write /writer/ --prefix
  etcdctl user grant-role writer writer
  if ! grep -q ETCD_CLIENT_CERT_AUTH cluster/settings.env; then
    say "the cluster lacks ETCD_CLIENT_CERT_AUTH, so the block must stop"
    expect_block_fails 'Enable authentication' 2 ''
    expect_output 'Status: false' etcdctl auth status
    run_block 'Change a setting' 1 's/ETCD_QUOTA_BACKEND_BYTES=8GiB/ETCD_CLIENT_CERT_AUTH=true/'
    expect_healthy 3
  fi
  run_block 'Enable authentication' 2
  expect_output 'Status: true' etcdctl auth status
  expect_output OK as_client cluster/certs/clients/app etcdctl put /app/a 1
  expect_output 'permission denied' as_client cluster/certs/clients/app etcdctl get greeting
  expect_json_user "$json_password"
  expect_healthy 3
}

add_a_host() {
  local before
  before=$(server_pids 1 2 3)
  create_host 4
  if [[ -e $work/m4/root/kvorum.deb ]]; then
    on 4 'dpkg -i kvorum.deb'
    run_block 'Add a host' 1 '/^tar -c kvorum /d'
  else
    run_block 'Add a host' 1
  fi
  expect_healthy 4
  expect_quota $raised_quota 4
  expect_no_restart "$before"
  set_writer_hosts 1 2 3 4
}

renew_the_certificates() {
  local before
  before=$(server_pids 1 2 3)
  cp "$work/m3/etc/kvorum/tls/server.pem" "$work/former.pem"
  run_block 'Renew the certificates' 1
  cmp cluster/certs/members/m3/server.pem "$work/m3/etc/kvorum/tls/server.pem"
  if cmp -s "$work/former.pem" "$work/m3/etc/kvorum/tls/server.pem"; then die "m3 has its old certificate"; fi
  expect_healthy 4
  expect_no_restart "$before"
}

run_the_drill() {
  on 4 'systemctl is-active kvorum-drill.timer && systemctl start kvorum-drill.service'
  eventually prints 'Last verified restore: .* ago' kvorumctl status
}

restart_with_second_addresses() {
  local n
  for n in 1 2 3 4; do add_second_address $n; done
  run_block 'Change a setting' 1 '/^echo /d'
  expect_healthy 4
}

# Leaves a copy of the directory in $work/earlier, which misses the retirement and a revocation.
retire_a_host() {
  local before revision retired=$work/m4/etc/kvorum
  before=$(server_pids 1 2 3)
  kvorum-certs --dir cluster/certs client revoked
  cp -a cluster "$work/earlier"
  expect_accepted 2379 "$work/earlier/certs/clients/revoked/client"
  expect_accepted 2379 "$retired/tls/server"
  expect_accepted 2380 "$retired/tls/peer" 4
  kvorum-certs --dir cluster/certs revoke clients/revoked/client
  revision=$(put_and_back_up before-retirement)
  set_writer_hosts 1 2 3

  run_block 'Retire a host' 1
  # shellcheck source=/dev/null
  . cluster/admin.env
  expect_healthy 3
  expect_no_restart "$before"
  expect_rejected 2379 "$work/earlier/certs/clients/revoked/client"
  expect_rejected 2379 "$retired/tls/server"
  expect_rejected 2380 "$retired/tls/peer" 4
  restore_backup "$retired/backup-keys" "$revision"

  revision=$(put_and_back_up after-retirement)
  restore_backup "$work/earlier/keys" "$revision"
  if restore_backup "$retired/backup-keys" "$revision"; then die "the retired host reads later backups"; fi
}

renew_from_a_stale_copy() {
  local files
  files=$(print_installed_files)
  mv cluster "$work/current"
  cp -a "$work/earlier" cluster
  expect_block_fails 'Renew the certificates' 1 'would undo a revocation'
  rm -r cluster
  mv "$work/current" cluster
  [[ $(print_installed_files) == "$files" ]] || die "the stale copy has changed a host's files"
  expect_rejected 2379 "$work/earlier/certs/clients/revoked/client"
  expect_healthy 3
}

lose_the_directory() {
  local before revision heading='Replace a lost or outdated directory'
  before=$(server_pids 1 2 3)
  mv cluster "$work/lost"
  run_block "$heading" 1
  cmp <(grep ^TOKEN= cluster/cluster.env) <(grep ^TOKEN= "$work/lost/cluster.env")
  expect_accepted 2379 cluster/certs/clients/root/client
  expect_accepted 2379 "$work/lost/certs/clients/root/client"
  expect_rejected 2379 "$work/earlier/certs/clients/revoked/client"

  issue_writer_certificate
  kvorum-certs --dir cluster/certs client --no-common-name patroni
  expect_writes
  run_block 'Renew the certificates' 1
  expect_healthy 3
  run_block 'Rotate the CA' 2
  expect_rejected 2379 "$work/lost/certs/clients/root/client"
  expect_healthy 3
  expect_json_user "$json_password"
  expect_no_restart "$before"
  grep -qx ETCD_QUOTA_BACKEND_BYTES=8GiB "$work/m1/etc/default/kvorum" || die "the recovery has lost the quota"
  revision=$(put_and_back_up after-recovery)
  restore_backup cluster/keys "$revision"
  restore_backup "$work/lost/keys" "$revision"
}

# Sets $yesterday to a time at which only the first of two keys exists.
end_a_day() {
  put_and_back_up yesterday >/dev/null
  expect_writes
  yesterday=$(date -u +%FT%T.%NZ)
  expect_writes
  put_and_back_up today >/dev/null
}

has_three_voters() { [[ $(etcdctl member list | grep -c ', started, r[123], .*, false$') == 3 ]]; }

restore_into_a_second_cluster() {
  local n
  for n in 6 7 8; do create_host $n; done
  run_block 'Restore into a second cluster' 1 "1s/time=24h/time=$yesterday/"
  (
    # shellcheck source=/dev/null
    . second/admin.env
    eventually has_three_voters
    eventually kvorumctl status
    kvorumctl status
    expect_output written etcdctl get yesterday
    expect_output '"Count" : 0' etcdctl get today --count-only -w fields
    expect_output 'Status: true' etcdctl auth status
    expect_output OK etcdctl put second written
  )
  expect_quota $raised_quota 6 7 8
  expect_output '"Count" : 0' etcdctl get second --count-only -w fields
  put_and_back_up after-restore >/dev/null
  expect_healthy 3
}

lose_all_data() {
  local n
  put_and_back_up last >/dev/null
  wipe 1 2 3
  for n in 1 2 3; do reboot_host $n; done
  run_block '2. Install the bundles' 1
  for n in 1 2 3; do expect_waiting $n cluster_exists; done
  on 1 'kvorumutl recover-from-backup --data-dir /var/lib/kvorum/data --yes'
  expect_healthy 3
  expect_output written etcdctl get last
}

lose_the_quorum() {
  wipe 1 3
  expect_waiting 1 quorum_lost
  on 2 'kvorumutl recover-quorum --data-dir /var/lib/kvorum/data --yes'
  expect_healthy 3
}
