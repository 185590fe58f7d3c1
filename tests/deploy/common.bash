# Functions that the tests of the release artifacts share.
. deploy/release/common.bash

# Fails unless the output of the command contains <text>.
expect_output() { # <text> <command>...
  local output
  output=$("${@:2}" 2>&1) || true
  [[ $output == *"$1"* ]] || die "${*:2}: expected '$1', got '$output'"
}

# Repeats the command until it succeeds, for up to two minutes.
eventually() { # <command>...
  local deadline=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < deadline)) || die "timed out: $*"
    sleep 0.2
  done
}

# Unpacks a bootable Debian system with the NSS modules of systemd.
unpack_test_system() { # <directory> <suite>
  unpack_debian "$1" "$2" "$2" --variant=minbase \
    --include=systemd-sysv,adduser,etcd-client,iproute2,openssl,procps,libnss-myhostname,libnss-resolve
}

# Prints the path of the emulator for a foreign architecture, and nothing for the host's.
emulator_for() { # <architecture>
  if [[ $1 != "$(dpkg --print-architecture)" ]]; then
    command -v "qemu-$(machine_of "$1")-static" || die "qemu-user-static is not installed"
  fi
}

# Prints the directory to which build-previous-release writes the files of the last release.
previous_release() { echo "build/previous/$(awk 'END { print $1 }' .ci/released-commits)"; }
