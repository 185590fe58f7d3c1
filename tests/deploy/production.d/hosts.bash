# shellcheck shell=bash disable=SC2154 # tests/deploy/production sets $work.
# Debian hosts that run their own systemd, on a private network with an S3 server. The caller must be
# in new mount, network and PID namespaces. Host N is 10.0.0.N, and the caller is 10.0.0.9.

minio=$PWD/build/minio/bin/minio
nspawn=$PWD/build/nspawn/usr/bin/systemd-nspawn
[[ -x $nspawn ]] || nspawn=systemd-nspawn

# Each systemd needs a cgroup of its own, under the one that this script runs in.
cgroups() {
  local unified=/sys/fs/cgroup
  if [[ -d /sys/fs/cgroup/systemd ]]; then
    echo "/sys/fs/cgroup/systemd$(sed -n 's/^[0-9]*:name=systemd://p' /proc/self/cgroup)"
    unified+=/unified
  fi
  echo "$unified$(sed -n 's/^0:://p' /proc/self/cgroup)"
}

# Unpacks the system that all hosts start from. It runs outside the namespaces, as remove_hosts does.
prepare_hosts() {
  ((EUID == 0)) || die "run this test as root"
  [[ -x $minio ]] || die "$minio is missing; ./dev release installs it"
  unpack_test_system "$work/root" bookworm
  echo '127.0.0.1 localhost' >"$work/root/etc/hosts"
}

remove_hosts() {
  local cgroup
  for cgroup in $(cgroups); do
    if [[ -d $cgroup/${work##*/} ]]; then eventually find "$cgroup/${work##*/}" -depth -type d -delete; fi
  done
  rm -rf --one-file-system "$work"
}

create_network() {
  mount -t tmpfs run /run
  ip link set lo up
  ip link add lan up type bridge
  ip address add 10.0.0.9/24 dev lan
  mkdir -p "$work/s3/bucket"
  HOME=$work MINIO_ROOT_USER=ACCESS_KEY MINIO_ROOT_PASSWORD=SECRET_KEY MINIO_UPDATE=off \
    MINIO_BROWSER=off MINIO_CALLHOME_ENABLE=off MINIO_CI_CD=on \
    "$minio" server --address 10.0.0.9:9000 "$work/s3" >"$work/minio.log" 2>&1 &
}

on() { # <host number> <command>
  nsenter --target "$(pgrep -P "$(<"$work/m$1.pid")" -x systemd)" --all -- \
    env -i --chdir=/root PATH=/usr/local/bin:/usr/bin:/usr/sbin bash -c "$2"
}

# Replaces SSH in the page's commands.
ssh() { on "${1##*.}" "${*:2}"; }

boot() { # <host number>
  (
    for cgroup in $(cgroups); do
      mkdir -p "$cgroup/${work##*/}/$1-$BASHPID"
      echo 0 >"$cgroup/${work##*/}/$1-$BASHPID/cgroup.procs"
    done
    exec "$nspawn" --quiet --directory="$work/m$1" --boot --network-namespace-path="/run/netns/m$1" \
      --register=no --keep-unit --link-journal=no --console=pipe
  ) </dev/null >"$work/m$1.console" 2>&1 &
  echo $! >"$work/m$1.pid"
  # A member that waits for a quorum delays multi-user.target.
  eventually on "$1" 'systemctl is-active systemd-logind'
}

reboot_host() { # <host number>
  on "$1" 'systemctl poweroff' || true # The command may be killed before it exits.
  wait "$(<"$work/m$1.pid")"
  boot "$1"
}

# The host's files are visible in $work/mN.
create_host() { # <host number>
  mkdir "$work/m$1"{,.upper,.work}
  mount -t overlay overlay -o "lowerdir=$work/root,upperdir=$work/m$1.upper,workdir=$work/m$1.work" \
    "$work/m$1"
  echo "m$1" >"$work/m$1/etc/hostname"
  ip netns add "m$1"
  ip link add "m$1" master lan up type veth peer name eth0 netns "m$1"
  ip -n "m$1" address add "10.0.0.$1/24" dev eth0
  ip -n "m$1" link set eth0 up
  ip -n "m$1" link set lo up
  boot "$1"
}

# Adds 10.0.0.10N, and makes it the source of new connections, as a floating IP or SLAAC can.
add_second_address() { # <host number>
  ip -n "m$1" address add "10.0.0.10$1/24" dev eth0
  ip -n "m$1" route replace 10.0.0.0/24 dev eth0 src "10.0.0.10$1"
  expect_output "src 10.0.0.10$1 " ip -n "m$1" route get 10.0.0.9
}

print_host_logs() {
  local file host
  for file in "$work"/m?.pid; do
    host=${file%.pid}
    echo "---- ${host##*/} ----"
    cat "$host.console"
    on "${host: -1}" 'journalctl -u kvorum -u kvorum-drill -n 15' || true
  done
}
