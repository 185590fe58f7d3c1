# shellcheck shell=bash disable=SC2154 # tests/deploy/production sets $work.
# Rolling upgrades and rollbacks of three members, with the tarball and with the package.

# Runs a command, which must leave the same members running another program.
expect_replacement() { # <path of the server on the hosts> <file with the expected server> <command>...
  local n ids program
  ids=$(etcdctl member list)
  "${@:3}"
  expect_healthy 3
  for n in 1 2 3; do
    # A process that was not restarted has a deleted program, even if the release is the same.
    program=/proc/$(server_pids $n)/exe
    [[ $(on $n "readlink $program") == "$1" ]] || die "host $n runs its former program"
    on $n "cat $program" | cmp - "$2"
  done
  [[ $(etcdctl member list) == "$ids" ]] || die "the members have changed"
}

upgrade() { # <tarball>
  unpack_release "$1"
  run_block 'Prepare an upgrade' 1
  expect_replacement /usr/local/bin/kvorum kvorum/kvorum run_block Upgrade 1
}

roll_back_each_tarball() {
  run_block Upgrade 3
  run_block Upgrade 3 1s/10.0.0.1/10.0.0.2/
  run_block Upgrade 3 1s/10.0.0.1/10.0.0.3/
}

roll_back() { # <previous tarball>
  mkdir previous
  tar -xzf "$1" -C previous --strip-components=1
  expect_replacement /usr/local/bin/kvorum previous/kvorum roll_back_each_tarball
}

upgrade_the_package() { # <tarball>
  local n
  unpack_release "$1"
  cp "$work/root/root/kvorum.deb" kvorum_new_amd64.deb
  run_block 'Prepare an upgrade' 1
  kvorum/kvorum-deploy bundle --new-backup-key
  expect_replacement /usr/bin/kvorum kvorum/kvorum run_block Upgrade 2
  run_block 'Change a setting' 1 "1s/=.*/=''/"
  expect_healthy 3
  for n in 1 2 3; do
    on $n 'cat /etc/kvorum/backup-keys' | cmp - <(tar -xOf cluster/bundles/m$n.tar backup-keys)
  done
}

# The manual has no block for this.
roll_back_each_package() {
  local n
  for n in 1 2 3; do
    kvorumctl may-stop m$n
    on $n 'apt-get install -y --allow-downgrades -o Dpkg::Options::=--force-confold ./previous.deb'
  done
}

roll_back_the_package() {
  dpkg-deb -x "$work/root/root/previous.deb" "$work/previous"
  expect_replacement /usr/bin/kvorum "$work/previous/usr/bin/kvorum" roll_back_each_package
}
