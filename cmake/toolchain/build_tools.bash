# Provides the GCC and the CMake that build with Debian's libraries. Debian's own are too old, so
# they come from the PATH or from conda-forge. toolchain.bash sources this file.
#
# Each tool gets a directory with its own conda environment, of which only the programs in bin/ are
# exposed. The environment's other libraries would replace Debian's. The directory can be moved.
# shellcheck shell=bash

# Prints the version of a package of conda-forge in packages.txt.
pinned_version() { # <package>
  package_rows programs | sed -n "s/.* $1=\([0-9.]*\).*/\1/p"
}

is_at_least() { # <version> <oldest version>
  [[ $1 == [0-9]* ]] && printf '%s\n' "$2" "$1" | sort --version-sort --check=quiet
}

# Installs a GCC that compiles for the machine with Debian's C library, as bin/MACHINE-linux-gnu-g++.
install_gcc() { # <directory> <machine> <reason>
  local conda_prefix=$1/conda triplet=$2-linux-gnu version program wrapper
  version=$(pinned_version gxx)
  if [[ $2 == aarch64 && $HOSTTYPE != aarch64 ]]; then version=15.2; fi # The newest cross compiler.
  install_with_conda "$3" "gxx_impl_linux-${2/x86_64/64}=$version"
  wrapper=$1/bin/$triplet-g++
  if [[ $wrapper -nt $conda_prefix/installed && $wrapper -nt ${BASH_SOURCE[0]} ]]; then return; fi
  mkdir -p "$1"/{bin,lib}
  # The package's specs add the whole environment to the RPATH, even in a static PIE, which then
  # crashes. Ours add only the C++ library and the sanitizers. Programs therefore load Debian's older
  # libgcc_s, whose unwinder takes no lock, and get its other functions from the static libgcc.
  rm -f "$conda_prefix"/lib/gcc/*/*/specs
  printf '%s\n' '%rename libgcc default_libgcc' '' '*libgcc:' '-lgcc %(default_libgcc)' '' \
    '*link:' '+ %{!static:%{!static-pie:-rpath %:getenv(KVORUM_GCC /lib)}}' >"$1/specs"
  ln --symbolic --relative --force -t "$1/lib" "$conda_prefix"/lib/lib{stdc++,asan,tsan,ubsan}.so.?
  for program in gcc g++; do
    cat >"$wrapper.new" <<END
#!/bin/sh
KVORUM_GCC=\$(CDPATH= cd "\${0%/*}/.." && pwd) && export KVORUM_GCC
exec "\$KVORUM_GCC/conda/bin/$2-conda-linux-gnu-$program" -specs="\$KVORUM_GCC/specs" --sysroot=/ \\
  -idirafter /usr/include/$triplet -B/usr/lib/$triplet "\$@"
END
    chmod +x "$wrapper.new"
    mv "$wrapper.new" "$1/bin/$triplet-$program"
  done
}

install_cmake() { # <directory> <reason>
  local conda_prefix=$1/conda
  install_with_conda "$2" "cmake=$(pinned_version cmake)"
  mkdir -p "$1/bin"
  [[ -e $1/bin/ctest ]] || ln --symbolic --force -t "$1/bin" ../conda/bin/{cmake,ctest}
}

# Prints the path of the first sufficient GCC in the PATH, and fails if there is none.
find_gcc() {
  local name oldest
  oldest=$(pinned_version gxx)
  for name in c++ g++ "g++-$oldest"; do
    if is_at_least "$(in_toolchain "$name" -dumpfullversion 2>/dev/null)" "$oldest"; then
      toolchain_program "$name"
      return
    fi
  done
  return 1
}

has_cmake() {
  [[ $(in_toolchain cmake --version 2>/dev/null) =~ ^cmake\ version\ ([0-9.]+) ]] &&
    is_at_least "${BASH_REMATCH[1]}" "$(pinned_version cmake)"
}

# Exports CC and CXX unless the user has named a compiler, and adds CMake to the PATH if necessary.
provide_build_tools() {
  local compiler name reason gcc=$PWD/build/gcc-$HOSTTYPE
  reason="the build requires GCC $(pinned_version gxx) and CMake $(pinned_version cmake)"
  mkdir -p build
  {
    flock 9
    if ! in_toolchain printenv CXX | grep -q .; then
      if ! compiler=$(find_gcc); then
        install_gcc "$gcc" "$HOSTTYPE" "$reason, but the PATH has no such GCC"
        compiler=$gcc/bin/$HOSTTYPE-linux-gnu-g++
      fi
      name=${compiler##*/}
      name=${name/g++/gcc}
      export CXX=$compiler
      in_toolchain printenv CC | grep -q . || export CC=${compiler%/*}/${name/c++/cc}
    fi
    if ! has_cmake; then
      install_cmake "$PWD/build/cmake" "$reason, but the PATH has no such CMake"
      PATH=$PWD/build/cmake/bin:$PATH
    fi
  } 9>build/tools.lock
}
