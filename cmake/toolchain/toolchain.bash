# Provides ./dev with a compiler, libraries and tools, from apt or from conda-forge. packages.txt
# lists them, and docs/design/building.md describes the choice. ./dev sources this file in the root
# of the repository, and defines `die`.
# shellcheck shell=bash

toolchain_files=cmake/toolchain
conda_prefix=$PWD/build/toolchain
. cmake/toolchain/build_tools.bash

# Prints the rows of packages.txt that belong to the groups, without the first column.
package_rows() { # <group>...
  local group row
  while read -r group row; do
    if [[ " $* " == *" $group "* ]]; then echo "$row"; fi
  done <"$toolchain_files/packages.txt"
}

may_install() { [[ ${KVORUM_TOOLCHAIN:-} != system ]]; }

# ---- apt ----

has_apt() {
  local family
  # shellcheck source=/dev/null
  family=$(. "${KVORUM_OS_RELEASE:-/etc/os-release}" 2>/dev/null && echo "${ID:-} ${ID_LIKE:-}")
  [[ " $family " =~ \ (debian|ubuntu)\  ]] && command -v apt-get >/dev/null
}

# Succeeds if as_root would. sudo may prompt for a password.
can_become_root() {
  ((EUID == 0)) || sudo -n true 2>/dev/null || { : </dev/tty && sudo -v; } 2>/dev/null
}

as_root() {
  if ((EUID == 0)); then
    "$@"
  elif command -v sudo >/dev/null; then
    sudo "$@"
  else
    die "this step requires root, and sudo is not installed. Run as root: $*"
  fi
}

# Prints the rows as the dependencies of a Debian package, such as "a (>= 1.2) | b (>= 1.2)".
apt_requirements() { # <rows>
  local alternatives oldest version
  while read -r alternatives oldest _; do
    version=" (>= $oldest)"
    if [[ ${oldest:--} == - ]]; then version=''; fi
    if [[ $alternatives != - ]]; then echo "${alternatives//,/$version | }$version"; fi
  done <<<"$1"
}

simulate_apt() { LC_ALL=C apt-get satisfy --simulate --no-install-recommends "$@" 2>&1; }

# Succeeds if the installed packages meet the requirements. Without its package lists, apt can add
# nothing, and responds at once. "Conf" marks a package that is not configured yet, which matters
# only if it is required.
are_installed() { # <requirement>...
  local plan
  plan=$(simulate_apt --fix-broken -o Dir::Etc::SourceList=/dev/null -o Dir::Etc::SourceParts=/dev/null \
    -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= "$@") &&
    ! grep -qwFf <(sed -n 's/^Conf \([^ ]*\).*/\1/p' <<<"$plan") <<<"$*"
}

install_with_apt() { # <requirement>...
  echo "dev: installing the missing packages with apt"
  # Another ./dev, or the system's own upgrade, may be using apt.
  local apt=(env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600)
  as_root "${apt[@]}" satisfy -y --no-remove --no-install-recommends "$@" </dev/null
}

# Installs the missing packages of the rows. If apt cannot provide them, installs nothing, sets
# $apt_obstacle to the reason and fails. The package lists are fetched only if they lack a package,
# or if an installation with the old lists has failed.
provide_with_apt() { # <rows>
  local requirements unmet
  apt_obstacle='this system is not Debian or one of its derivatives'
  has_apt || return 1
  mapfile -t requirements < <(apt_requirements "$1")
  if are_installed "${requirements[@]}"; then return 0; fi
  apt_obstacle='packages are missing, and apt requires root or sudo'
  can_become_root || return 1
  if simulate_apt "${requirements[@]}" >/dev/null && install_with_apt "${requirements[@]}"; then return 0; fi
  as_root apt-get update || echo "dev: apt could not update all of its package lists" >&2
  if install_with_apt "${requirements[@]}"; then return 0; fi
  unmet=$(simulate_apt "${requirements[@]}" | sed -n 's/.*Depends: \(.*\) but .*/\1/p') || true
  [[ -n $unmet ]] || die "apt failed. To build without it, set KVORUM_TOOLCHAIN=conda."
  apt_obstacle="apt does not offer ${unmet//$'\n'/, }"
  return 1
}

# Installs the tools of commands for which conda-forge is no alternative. An argument may list
# alternatives, as in packages.txt. Without apt or root, the tools must be present already.
install_packages() { # <package>...
  if (($# == 0)) || ! may_install; then return 0; fi
  provide_with_apt "$(printf '%s\n' "$@")" && return
  [[ $apt_obstacle != 'apt does not offer'* ]] || die "$apt_obstacle, which this command needs"
  echo "dev: $apt_obstacle. Assuming that these tools are present: $*" >&2
}

# ---- conda-forge ----

# Installs packages in the environment $conda_prefix, whose file "installed" lists those of earlier
# calls. That file begins with the environment's path, because conda cannot update a moved one.
install_with_conda() { # <reason> <package>...
  local reason=$1 record=$conda_prefix/installed action=create installed=() program
  shift
  if [[ -e $record ]]; then mapfile -t installed <"$record"; fi
  if [[ ${installed[0]:-} == "$conda_prefix" ]]; then
    action=install
    grep -qvxFf "$record" < <(printf '%s\n' "$@") || return 0
  else
    installed=("$conda_prefix")
  fi
  program=$(type -P micromamba mamba conda | head -n 1) || true
  if [[ -z $program ]]; then
    echo "dev: $reason. conda-forge has the missing packages." >&2
    die "install micromamba, mamba or conda, put it in the PATH, and run this command again."
  fi
  echo "dev: $reason. Installing from conda-forge in $conda_prefix: $*"
  if [[ $action == create ]]; then rm -rf "$conda_prefix"; fi
  "$program" "$action" --yes --quiet --prefix "$conda_prefix" \
    --override-channels --channel conda-forge "$@" </dev/null ||
    die "${program##*/} could not install the toolchain"
  # A package's record is dropped when another version of it is installed.
  printf '%s\n' "${installed[0]}" >"$record.new"
  printf '%s\n' "$@" "${installed[@]:1}" | sort --stable --unique -t = -k 1,1 >>"$record.new"
  mv "$record.new" "$record"
}

install_console_libraries() {
  local directory=$conda_prefix/console
  cmp -s "$toolchain_files/package-lock.json" "$directory/installed" && return
  mkdir -p "$directory"
  cp "$toolchain_files"/package{,-lock}.json "$directory"
  npm ci --prefix "$directory" --ignore-scripts --no-audit --no-fund --no-update-notifier ||
    die "npm could not install the libraries of the web console"
  cp "$toolchain_files/package-lock.json" "$directory/installed"
}

add_private_programs() { [[ $PATH == "$conda_prefix/bin:"* ]] || PATH=$conda_prefix/bin:$PATH; }

provide_with_conda() { # <rows>
  local packages=() row
  while read -ra row; do
    if [[ ${row[2]} != - ]]; then packages+=("${row[@]:2}"); fi
  done <<<"$1"
  add_private_programs
  mkdir -p build
  {
    flock 9
    install_with_conda "$apt_obstacle" "${packages[@]}"
    if [[ $1 == *nodejs* ]]; then install_console_libraries; fi
  } 9>"$conda_prefix.lock"
}

# ---- The choice ----

# Installs the groups of packages.txt, and sets $toolchain to apt, conda or system. A checkout that
# has a private compiler keeps it.
use_toolchain() { # <group>...
  local rows
  rows=$(package_rows "$@")
  toolchain=${KVORUM_TOOLCHAIN:-auto} apt_obstacle='KVORUM_TOOLCHAIN is conda'
  case $toolchain in
    auto)
      toolchain=conda apt_obstacle='this checkout has a private toolchain'
      if ! grep -qs '^gxx=' "$conda_prefix/installed" && provide_with_apt "$rows"; then
        toolchain=apt
      fi
      ;;
    apt) provide_with_apt "$rows" || die "$apt_obstacle" ;;
    conda | system) ;;
    *) die "KVORUM_TOOLCHAIN must be auto, apt, conda or system, not '$toolchain'" ;;
  esac
  if [[ $toolchain == conda ]]; then provide_with_conda "$rows"; fi
  if [[ $toolchain == apt && " $* " == *' programs '* ]]; then provide_build_tools; fi
}

# Adds a group to the chosen toolchain. Unlike use_toolchain, it keeps that toolchain if apt cannot
# install the group.
add_optional_packages() { # <group>
  local names
  if [[ $toolchain == conda ]]; then
    provide_with_conda "$(package_rows "$1")"
  else
    mapfile -t names < <(package_rows "$1" | cut -d ' ' -f 1)
    install_packages "${names[@]}"
  fi
}

# Installs etcdctl if possible. No build needs it, and conda-forge lacks it for some architectures.
add_etcdctl() {
  if (use_toolchain etcdctl) && [[ -x $conda_prefix/bin/etcdctl ]]; then add_private_programs; fi
  if ! command -v etcdctl >/dev/null; then
    echo "dev: cannot install etcdctl. For the commands that need it, put one in the PATH." >&2
  fi
}

# Runs a command of the build. Except with KVORUM_TOOLCHAIN=system, it hides other conda
# environments: their programs, and the variables that select their compilers and libraries.
in_toolchain() ( # <command>...
  local directories directory prefix name kept=''
  IFS=: read -ra directories <<<"$PATH"
  for directory in "${directories[@]}"; do
    prefix=${directory%/}
    prefix=${prefix%/*bin}
    if ! may_install || [[ ! -d $prefix/conda-meta || $toolchain:$prefix == "conda:$conda_prefix" ]]; then
      kept+=:$directory
      continue
    fi
    for name in $(compgen -e); do
      if [[ $name != PATH && ${!name}/ =~ "$prefix"[/:\ ]|-conda-linux- ]]; then unset "$name"; fi
    done
  done
  PATH=${kept#:} exec "$@"
)

# Prints the path of the program that in_toolchain would run.
toolchain_program() { # <name>
  in_toolchain bash -c "type -P $1"
}

# Prints the directory of the compiler's own headers and libraries, whose path has its version.
gcc_directory() {
  local words=("${CXX:-c++}") library
  # As in CMake, CXX may also be a command with arguments.
  [[ -x ${words[0]} ]] || read -ra words <<<"${words[0]}"
  if [[ $toolchain == conda ]]; then words=("$conda_prefix/bin/g++"); fi
  library=$(in_toolchain "${words[@]}" -print-libgcc-file-name) ||
    die "cannot run the compiler ${words[*]}"
  dirname "$library"
}

# Sets $toolchain_options to the arguments with which CMake configures a build directory. A cache
# from another toolchain or compiler is discarded, because CMake would keep using the former one.
choose_cmake_options() { # <build directory>
  local compiler='' configured
  if [[ $toolchain != system ]]; then compiler=$(gcc_directory); fi
  toolchain_options=("-DKVORUM_TOOLCHAIN=$toolchain" "-DKVORUM_GCC_DIR=$compiler")
  if [[ $toolchain == conda ]]; then
    toolchain_options+=("-DKVORUM_CONDA_PREFIX=$conda_prefix")
    toolchain_options+=(--toolchain "$PWD/$toolchain_files/conda.cmake")
  fi
  [[ -e $1/CMakeCache.txt ]] || return 0
  configured=$(sed -n 's/^KVORUM_\(GCC_DIR\|TOOLCHAIN\):[A-Z]*=//p' "$1/CMakeCache.txt")
  if [[ $(tr -d '\n' <<<"${configured:-system}") != "$compiler$toolchain" ]]; then
    echo "dev: discarding the settings of $1, which has another compiler or other libraries." \
      "KVORUM_TOOLCHAIN=system keeps a configuration that you have made with CMake."
    toolchain_options+=(--fresh)
  fi
}
