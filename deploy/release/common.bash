# Functions that the release scripts and their tests share. The scripts run in the top folder of the
# source tree.

say() { echo "${0##*/}: $*"; }

die() {
  say "$*" >&2
  exit 1
}

# Prints the code name of the Debian release whose libraries are in the programs and the images.
release_suite() { echo trixie; }

as_root() {
  if ((EUID == 0)); then
    "$@"
  else
    sudo env DEBIAN_MIRROR="${DEBIAN_MIRROR:-}" \
      CMAKE_BUILD_PARALLEL_LEVEL="${CMAKE_BUILD_PARALLEL_LEVEL:-}" "$@"
  fi
}

# Sets $work to a temporary directory, which is removed on exit.
make_work_directory() {
  work=$(mktemp -d)
  trap 'rm -rf --one-file-system "$work"' EXIT
}

# Unpacks a fresh Debian system into <directory>. Its archive is cached in build/roots for a day, so
# that a release gets current security updates. $DEBIAN_MIRROR replaces mmdebstrap's default
# sources; it is a URL, a sources.list line or a file.
unpack_debian() { # <directory> <cache name> <suite> <mmdebstrap option>...
  local directory=$1 archive=build/roots/$2.tar suite=$3
  shift 3
  local recipe="$suite $* ${DEBIAN_MIRROR:-}"
  mkdir -p build/roots "$directory"
  if [[ -z $(find "$archive" -mtime -1 2>/dev/null) || $(<"$archive.recipe") != "$recipe" ]]; then
    say "creating $archive"
    rm -f "$archive"
    mmdebstrap --quiet --format=tar "$@" "$suite" "$archive.new" ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"}
    echo "$recipe" >"$archive.recipe"
    mv "$archive.new" "$archive"
    chown -R --reference=build build/roots
  fi
  tar -x --numeric-owner -C "$directory" -f "$archive"
}

# Prints the kernel's name of a Debian architecture.
machine_of() { # <architecture>
  case $1 in
    amd64) echo x86_64 ;;
    arm64) echo aarch64 ;;
    *) die "unsupported architecture '$1'; use amd64 or arm64" ;;
  esac
}

# Writes a compressed archive of <directory> that does not depend on who built it, or when.
write_tarball() { # <directory> <file>
  tar -c -C "$(dirname "$1")" --sort=name --owner=0 --group=0 --numeric-owner \
    --mtime="@$(git log -1 --format=%ct)" "$(basename "$1")" | gzip -n >"$2"
}
